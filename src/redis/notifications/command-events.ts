import { type Steps, StringMap, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Command, databaseCount, type KeyEvent, requestKeys } from '../commands/index.ts'
import type { EventClasses } from './event-classes.ts'

type Work = Reply | Steps<Reply>

/** A data command that is about to run. */
interface ObservedCommand {
  readonly record: Command
  readonly args: readonly string[]
  run(): Work
  /** Runs a read command, by default on the database of the observed command. */
  probe(args: readonly string[], database?: number): Work
  raise(event: KeyEvent): Steps<void>
}

/**
 * Runs the command, raises its events in order, and returns its reply. It may raise events of classes that are not in `classes`.
 */
export function* runWithEvents(command: ObservedCommand, classes: EventClasses): Steps<Reply> {
  const { record, args } = command
  const rule = record.events
  const named = requestKeys(args, record) ?? []
  const sources = classes.has('m') ? sourcesOf(command, named) : []
  const keys = rule === undefined ? [] : (rule.keys?.(args, named) ?? args.slice(1, 2))
  const probes = rule?.probes?.(args, classes.needsFields) ?? []
  const database = databaseIn(rule?.database?.(args))
  const found = yield* typesOf(command, sources)
  const typesBefore = yield* typesOf(command, keys, database)
  const before = yield* repliesTo(command, probes)
  const reply = yield* stepsOf(command.run())
  if (typeof reply === 'object' && reply !== null && 'error' in reply) return reply
  for (const key of sources) if (!found.has(key)) yield* command.raise({ class: 'm', name: 'keymiss', key })
  if (rule === undefined || keys[0] === undefined) return reply
  const types = yield* typesOf(command, keys, database)
  const after = yield* repliesTo(command, probes)
  const outcome = { args, reply, keys, key: keys[0], before, after }
  const events = rule.events({
    ...outcome,
    existed: (key) => typesBefore.has(key),
    exists: (key) => types.has(key),
    hasChangedType: (key) => types.get(key) !== typesBefore.get(key),
  })
  for (const event of events) yield* command.raise(event)
  return reply
}

/** The keys that raise a `keymiss` if they are missing. */
function sourcesOf({ record, args }: ObservedCommand, named: readonly string[]): readonly string[] {
  if (record.isWrite) return record.events.sources?.(args, named) ?? []
  return record.flags?.includes('noKeyMiss') ? [] : named
}

/** Parses the number of a database. Undefined if there is none, or if it is invalid, which the command itself then refuses. */
function databaseIn(text: string | undefined): number | undefined {
  return /^[0-9]+$/.test(text ?? '') && Number(text) < databaseCount ? Number(text) : undefined
}

/** Returns the type of each of the keys that exists. It uses TYPE, which leaves the idle time of a key as it is. */
function* typesOf(
  { probe }: ObservedCommand,
  keys: readonly string[],
  database?: number,
): Steps<StringMap<string>> {
  const found = new StringMap<string>()
  for (const key of keys) {
    const type = yield* stepsOf(probe(['TYPE', key], database))
    if (typeof type === 'object' && type !== null && 'status' in type && type.status !== 'none')
      found.set(key, type.status)
    yield
  }
  return found
}

function* repliesTo({ probe }: ObservedCommand, requests: readonly (readonly string[])[]): Steps<Reply[]> {
  const replies: Reply[] = []
  for (const request of requests) {
    replies.push(yield* stepsOf(probe(request)))
    yield
  }
  return replies
}
