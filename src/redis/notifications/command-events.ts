import { type Steps, StringSet, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Command, type KeyEvent, requestKeys } from '../commands/index.ts'
import type { EventClasses } from './event-classes.ts'

type Work = Reply | Steps<Reply>

/** A data command that is about to run. */
interface ObservedCommand {
  readonly record: Command
  readonly args: readonly string[]
  run(): Work
  /** Runs a read on the same database. */
  probe(args: readonly string[]): Work
  raise(event: KeyEvent): Steps<void>
}

/** Runs the command, raises its events in order, and returns its reply. It may raise some that `classes` lacks. */
export function* runWithEvents(command: ObservedCommand, classes: EventClasses): Steps<Reply> {
  const { record, args } = command
  const rule = record.events
  const named = requestKeys(args, record) ?? []
  const sources = classes.has('m') ? sourcesOf(command, named) : []
  const keys = rule === undefined ? [] : (rule.keys?.(args, named) ?? args.slice(1, 2))
  const probes = rule?.probes?.(args) ?? []
  const existed = yield* existing(command, sources.concat(keys))
  const before = yield* repliesTo(command, probes)
  const reply = yield* stepsOf(command.run())
  if (typeof reply === 'object' && reply !== null && 'error' in reply) return reply
  for (const key of sources) if (!existed.has(key)) yield* command.raise({ class: 'm', name: 'keymiss', key })
  if (rule === undefined || keys[0] === undefined) return reply
  const exists = yield* existing(command, keys)
  const after = yield* repliesTo(command, probes)
  const outcome = { args, reply, keys, key: keys[0], before, after }
  const events = rule.events({
    ...outcome,
    existed: (key) => existed.has(key),
    exists: (key) => exists.has(key),
  })
  for (const event of events) yield* command.raise(event)
  return reply
}

/** The keys that raise a `keymiss` if they are missing. */
function sourcesOf({ record, args }: ObservedCommand, named: readonly string[]): readonly string[] {
  if (record.isWrite) return record.events.sources?.(args, named) ?? []
  return record.flags?.includes('noKeyMiss') ? [] : named
}

/** TYPE leaves the idle time of a key as it is. */
function* existing({ probe }: ObservedCommand, keys: readonly string[]): Steps<StringSet> {
  const found = new StringSet()
  for (const key of keys) {
    const type = yield* stepsOf(probe(['TYPE', key]))
    if (typeof type === 'object' && type !== null && 'status' in type && type.status !== 'none')
      found.add(key)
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
