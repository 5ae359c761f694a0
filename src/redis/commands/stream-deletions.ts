// The commands that delete stream entries by their ids.
import { filterInSteps, mapInSteps, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { deliveryField } from '../structures/index.ts'
import { type Command, errors, type Refusal } from './command.ts'
import { adds, type EventRule, hasResult } from './event-rules.ts'
import type { Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { presets } from './presets.ts'
import { removeEntries, saveState, stateOf } from './stream.ts'
import { findGroup } from './stream-groups.ts'
import { noId, readId } from './stream-ids.ts'
import {
  isPending,
  isReferencePolicy,
  type ReferencePolicy,
  readByAllThrough,
  removeReferences,
} from './stream-references.ts'

interface Deletion {
  readonly policy: ReferencePolicy
  /** The ids as the client has sent them. */
  readonly ids: readonly string[]
}

/** The replies for one id. */
const [notFound, deleted, stillNeeded] = [-1, 1, 2]
/** The most lookups of one request. With DELREF and ACKED, each id is looked up in each group. */
const lookupCountMax = 10_000_000

const { removal } = presets({ group: 'stream', type: 'stream' })
const deleting = { ...removal, flags: ['fast'], merge: 'none' } as const
const shortens: EventRule = {
  ...adds('t', 'xdel', ({ before, after }) => before[0] !== after[0]),
  probes: ([, key = '']) => [['XLEN', key]],
}

export const streamDeletions: Readonly<Record<string, Command>> = {
  XDEL: { ...deleting, arity: -3, events: adds('t', 'xdel', hasResult), run: remove },
  XDELEX: {
    ...deleting,
    arity: -5,
    events: shortens,
    run: (keyspace, [key = '', ...args]) => removeByPolicy(keyspace, key, args),
  },
  XACKDEL: {
    ...deleting,
    arity: -6,
    keyFlags: ['RW update delete'],
    events: shortens,
    run: (keyspace, [key = '', group = '', ...args]) => removeByPolicy(keyspace, key, args, group),
  },
}

function* remove(keyspace: Keyspace, [key = '', ...args]: readonly string[]): Steps<Reply> {
  if (keyspace.typeOf(key) === undefined) return 0
  const ids = yield* mapInSteps(args, (arg) => readId(arg))
  if (!ids.every((id) => id !== undefined)) return noId
  return yield* deleteEntries(keyspace, key, new Set(ids))
}

/** XDELEX, or with a group XACKDEL, which acknowledges each id first and skips those that are not pending in that group. */
function* removeByPolicy(
  keyspace: Keyspace,
  key: string,
  args: readonly string[],
  group?: string,
): Steps<Reply> {
  const deletion = readDeletion(args)
  if ('error' in deletion) return deletion
  const target = group === undefined ? keyspace.typeOf(key) : findGroup(keyspace, { key, group })
  if (target === undefined) return deletion.ids.map(() => notFound)
  const ids = yield* mapInSteps(deletion.ids, (arg) => readId(arg))
  if (!ids.every((id) => id !== undefined)) return noId
  const { policy } = deletion
  if (policy !== 'KEEPREF' && ids.length * keyspace.groups(key).size > lookupCountMax)
    return errors.tooMuchWork
  const readThrough = policy === 'ACKED' ? yield* readByAllThrough(keyspace, key) : undefined
  const chosen = new Set<string>()
  const codes: number[] = []
  for (const id of ids) {
    if (group !== undefined && !keyspace.removeField(key, 'stream', deliveryField(group, id))) {
      codes.push(notFound)
    } else if (readThrough !== undefined && (id > readThrough || (yield* isPending(keyspace, key, id)))) {
      codes.push(stillNeeded)
    } else {
      if (policy === 'DELREF') yield* removeReferences(keyspace, key, id)
      const isFound = group !== undefined || (!chosen.has(id) && keyspace.has(key, 'stream', id))
      codes.push(isFound ? deleted : notFound)
      chosen.add(id)
    }
    yield
  }
  yield* deleteEntries(keyspace, key, chosen)
  return codes
}

/** Deletes the entries with these ids, and returns how many existed. */
function* deleteEntries(keyspace: Keyspace, key: string, ids: ReadonlySet<string>): Steps<number> {
  const removed = yield* filterInSteps(ids, (id) => keyspace.has(key, 'stream', id))
  if (removed.length === 0) return 0
  const state = stateOf(keyspace, key)
  let { deletedId } = state
  for (const id of removed) if (id > deletedId) deletedId = id
  saveState(keyspace, key, { ...state, deletedId })
  yield* removeEntries(keyspace, key, removed)
  return removed.length
}

/** Parses `[policy] IDS count id...`. The policy may also follow the ids. */
function readDeletion(args: readonly string[]): Deletion | Refusal {
  let policy: ReferencePolicy | undefined
  let ids: readonly string[] | undefined
  for (let at = 0; at < args.length; at++) {
    const option = (args[at] as string).toUpperCase()
    if (isReferencePolicy(option) && policy === undefined) {
      policy = option
    } else if (option === 'IDS' && at + 1 < args.length) {
      const count = parseIndex(args[++at] as string) ?? 0
      if (count < 1) return { error: 'ERR Number of IDs must be a positive integer' }
      ids = args.slice(at + 1, at + 1 + count)
      if (ids.length < count)
        return { error: 'ERR The `numids` parameter must match the number of arguments' }
      at += count
    } else {
      return errors.syntax
    }
  }
  return ids === undefined ? errors.syntax : { policy: policy ?? 'KEEPREF', ids }
}
