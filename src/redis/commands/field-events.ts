// The rules for the events of hashes, which also name their fields.
import { StringSet } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { added, type EventRule, itemsOf, type KeyEvent, type Outcome, removed } from './event-rules.ts'
import type { Args } from './facts.ts'

export const setsFields: EventRule = {
  events: (outcome) => changed(outcome, 'hset', fieldsOfPairs(outcome.args.slice(2))),
}
export const setsNewField: EventRule = {
  events: (outcome) => changed(outcome, 'hset', outcome.reply === 1 ? outcome.args.slice(2, 3) : []),
}
export const deletesFields: EventRule = {
  probes: ([, key = '', ...fields], needsFields) =>
    needsFields ? fields.map((field) => ['HEXISTS', key, field]) : [],
  events: (outcome) => {
    const { args, reply, before } = outcome
    return reply === 0 ? [] : deleted(outcome, distinct(args.slice(2).filter((_, at) => before[at] !== 0)))
  },
}
export const takesFields: EventRule = {
  events: (outcome) =>
    deleted(
      outcome,
      namedFields(outcome, (value) => value !== null),
    ),
}
/** The reply has 1 for a field with a new TTL, and 2 for one that was deleted. */
export const expiresFields: EventRule = {
  events: (outcome) => [
    ...changed(
      outcome,
      'hexpire',
      namedFields(outcome, (code) => code === 1),
    ),
    ...deleted(
      outcome,
      namedFields(outcome, (code) => code === 2),
    ),
  ],
}
export const persistsFields: EventRule = {
  events: (outcome) =>
    changed(
      outcome,
      'hpersist',
      namedFields(outcome, (code) => code === 1),
    ),
}

export function changesField(name: string): EventRule {
  return { events: (outcome) => changed(outcome, name, outcome.args.slice(2, 3)) }
}

/** Returns the events of a change to these fields, and none if there are no fields. */
export function changed(outcome: Outcome, name: string, fields: Args): KeyEvent[] {
  return about(fields, added(outcome, 'h', name))
}

export function deleted(outcome: Outcome, fields: Args): KeyEvent[] {
  return about(fields, removed(outcome, 'h', 'hdel'))
}

export function fieldsOfPairs(pairs: Args): Args {
  return pairs.filter((_, at) => at % 2 === 0)
}

export function distinct(fields: Args): Args {
  return [...new StringSet(fields)]
}

function about(fields: Args, events: readonly KeyEvent[]): KeyEvent[] {
  return fields.length === 0
    ? []
    : events.map((event) => (event.class === 'h' ? { ...event, fields } : event))
}

/** Returns the fields of a request with `FIELDS count field...` whose item in the reply satisfies `counts`. */
function namedFields({ args, reply }: Outcome, counts: (item: Reply) => boolean): Args {
  const items = itemsOf(reply)
  const first = args.findIndex((arg, at) => at > 1 && /^fields$/i.test(arg)) + 2
  return args.slice(first, first + items.length).filter((_, at) => counts(items[at] as Reply))
}
