import {
  eachInSteps,
  filterInSteps,
  mapInSteps,
  type Steps,
  StringMap,
  StringSet,
  someInSteps,
  stepsOf,
} from '../../base/util/index.ts'
import type { Reply, ReplySink } from '../codec/index.ts'
import { type Command, errors } from './command.ts'
import { adds, hasResult, movesMember, removes, stores } from './event-rules.ts'
import { inIntegerOrder, mayBeIntegerSet } from './integer-sets.ts'
import { fitsName, type Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { collectForReply, countAmong } from './pages.ts'
import { countedKeys, presets } from './presets.ts'
import { pickRandom, randomFields } from './random-members.ts'
import { listOf } from './reply-list.ts'
import { showAllFields, showEach } from './shown-items.ts'

type Combine = (keyspace: Keyspace, keys: readonly string[]) => Steps<readonly string[]>

const lookupsPerStep = 16
/** Up to this many members, Redis keeps a set in the order of insertion. A program cannot rely on the order of a larger one. */
const orderedCountMax = 128
/** Looking a member up takes as long as passing over this many in a merge of two sets. */
const passesPerLookup = 16

const { read, fastRead, insertion, storing, removal, extraction, transfer } = presets({
  group: 'set',
  type: 'set',
})
const readMany = { ...read, keys: [1, -1, 1] } as const

export const setCommands: Readonly<Record<string, Command>> = {
  SADD: {
    ...insertion,
    arity: -3,
    flags: ['fast'],
    merge: 'merged',
    isBlind: true,
    events: adds('s', 'sadd', hasResult),
    run: (keyspace, args) => countAmong(args, 1, (member) => keyspace.addMember(args[0] as string, member)),
  },
  SREM: {
    ...removal,
    arity: -3,
    flags: ['fast'],
    merge: 'merged',
    events: removes('s', 'srem'),
    run: (keyspace, args) =>
      countAmong(args, 1, (member) => keyspace.removeField(args[0] as string, 'set', member)),
  },
  SMEMBERS: {
    ...read,
    arity: 2,
    flags: ['quick'],
    run: (keyspace, args, out) => {
      const key = args[0] as string
      return mayBeIntegerSet(keyspace, key)
        ? showSorted(keyspace, key)
        : showAllFields(keyspace, key, 'members', out)
    },
  },
  SCARD: {
    ...fastRead,
    arity: 2,
    keyFlags: ['RO'],
    run: (keyspace, { 0: key = '' }) => keyspace.count(key, 'set'),
  },
  SISMEMBER: {
    ...read,
    arity: 3,
    flags: ['fast'],
    keyFlags: ['RO'],
    run: (keyspace, { 0: key = '', 1: member = '' }) => Number(keyspace.has(key, 'set', member)),
  },
  SMISMEMBER: {
    ...fastRead,
    arity: -3,
    run: (keyspace, [key = '', ...members]) =>
      listOf(members, (member) => Number(keyspace.has(key, 'set', member))),
  },
  SMOVE: { ...transfer, arity: 4, flags: ['fast'], merge: 'inexact', events: movesMember, run: move },
  SPOP: {
    ...extraction,
    arity: -2,
    flags: ['fast'],
    merge: 'inexact',
    events: removes('s', 'spop'),
    run: pop,
  },
  SRANDMEMBER: {
    ...read,
    arity: -2,
    flags: ['quick'],
    run: (keyspace, [key = '', ...rest]) => pickRandom(keyspace, key, 'set', rest),
  },
  SUNION: { ...readMany, arity: -2, run: (keyspace, keys, out) => asSet(union(keyspace, keys), out) },
  SINTER: { ...readMany, arity: -2, run: (keyspace, keys, out) => asSet(intersection(keyspace, keys), out) },
  SDIFF: { ...readMany, arity: -2, run: (keyspace, keys, out) => asSet(difference(keyspace, keys), out) },
  SUNIONSTORE: storeWith('sunionstore', union),
  SINTERSTORE: storeWith('sinterstore', intersection),
  SDIFFSTORE: storeWith('sdiffstore', difference),
  SINTERCARD: { ...read, ...countedKeys(1), arity: -3, run: intersectionCount },
}

function* showSorted(keyspace: Keyspace, key: string): Steps<Reply> {
  const set = yield* collectForReply(keyspace.fields(key, 'set'), ({ length }) => length)
  return 'error' in set ? set : { set: inIntegerOrder(set) }
}

function move(keyspace: Keyspace, { 0: from = '', 1: to = '', 2: member = '' }: readonly string[]): Reply {
  if (keyspace.typeOf(from) === undefined) return 0
  if ([from, to].some((key) => (keyspace.typeOf(key) ?? 'set') !== 'set')) return errors.wrongType
  if (!keyspace.has(from, 'set', member)) return 0
  if (from === to) return 1
  keyspace.removeField(from, 'set', member)
  keyspace.addMember(to, member)
  return 1
}

function* pop(keyspace: Keyspace, [key = '', count, ...rest]: readonly string[]): Steps<Reply> {
  if (rest.length > 0) return errors.syntax
  const number = count === undefined ? 1 : parseIndex(count)
  if (number === undefined || number < 0) return errors.notPositive
  const popped = yield* randomFields(keyspace, key, 'set', number)
  yield* eachInSteps(popped, (member) => keyspace.removeField(key, 'set', member))
  return count === undefined ? (popped[0] ?? null) : { set: popped }
}

/** Returns the record of a command that stores its result. The destination may have any type, because it is replaced. */
function storeWith(event: string, combine: Combine): Command {
  return {
    ...storing,
    arity: -3,
    // The destination may have any type, so `keys` leaves it out.
    keys: [2, -1, 1],
    type: 'set',
    findKeys: (args) => args.slice(1),
    shownKeys: [1, -1, 1],
    merge: 'inexact',
    events: stores('s', event),
    *run(keyspace, [to = '', ...keys]) {
      const members = yield* combine(keyspace, keys)
      if (!fitsName(to, members.length)) return errors.keyTooLong
      yield* keyspace.remove(to)
      yield* eachInSteps(members, (member) => keyspace.addMember(to, member))
      return members.length
    },
  }
}

function* asSet(steps: Steps<readonly string[]>, out: ReplySink): Steps<Reply> {
  const members = inIntegerOrder(yield* steps)
  return yield* stepsOf(showEach(members, 0, out, (member) => out.text(member), 'set'))
}

function membersOf(keyspace: Keyspace, key: string): Steps<readonly string[]> {
  return mapInSteps(keyspace.fields(key, 'set'), String)
}

function* union(keyspace: Keyspace, keys: readonly string[]): Steps<readonly string[]> {
  const all = new StringSet()
  for (const key of yield* distinct(keys)) {
    yield* eachInSteps(keyspace.fields(key, 'set'), (member) => all.add(member))
    yield
  }
  return yield* mapInSteps(all, String)
}

/** Returns the common members. It starts from the smallest set and only filters, so the work is at most the size of all sets. */
function* intersection(keyspace: Keyspace, keys: readonly string[]): Steps<readonly string[]> {
  const sets = yield* mapInSteps(
    keys.length === 2 && keys[0] !== keys[1] ? keys : yield* distinct(keys),
    (key) => ({ key, count: keyspace.count(key, 'set') }),
  )
  const smallest = sets.reduce((one, other) => (other.count < one.count ? other : one))
  const partner =
    smallest.count > orderedCountMax
      ? sets.find((set) => set !== smallest && set.count <= passesPerLookup * smallest.count)
      : undefined
  const merging = partner && keyspace.commonMembers?.(smallest.key, partner.key)
  let left = yield* merging ?? membersOf(keyspace, smallest.key)
  for (const [at, set] of sets.entries()) {
    if (set !== smallest && (set !== partner || merging === undefined))
      left = yield* filterInSteps(left, (member) => keyspace.has(set.key, 'set', member))
    if (at > 1) yield
  }
  return left
}

function* difference(
  keyspace: Keyspace,
  [first = '', ...others]: readonly string[],
): Steps<readonly string[]> {
  const left = new StringMap<number>()
  yield* eachInSteps(keyspace.fields(first, 'set'), (member) => left.set(member, 1))
  for (const key of yield* distinct(others)) yield* subtract(keyspace, left, key)
  return yield* mapInSteps(left.keys(), String)
}

/** Removes the members of a set or sorted set from `left`. It walks the smaller of the two. */
export function* subtract(keyspace: Keyspace, left: StringMap<number>, key: string): Steps<void> {
  const type = keyspace.typeOf(key) === 'sortedSet' ? 'sortedSet' : 'set'
  const members = keyspace.count(key, type) < left.size ? keyspace.fields(key, type) : left.keys()
  yield* eachInSteps(members, (member) => keyspace.has(key, type, member) && left.delete(member))
  yield
}

export function* distinct(keys: readonly string[]): Steps<StringSet> {
  const all = new StringSet()
  yield* eachInSteps(keys, (key) => all.add(key))
  return all
}

function* intersectionCount(keyspace: Keyspace, [count = '', ...args]: readonly string[]): Steps<Reply> {
  const number = parseIndex(count)
  if (number === undefined || number < 1) return { error: 'ERR numkeys should be greater than 0' }
  if (number > args.length) return { error: "ERR Number of keys can't be greater than number of args" }
  const keys = args.slice(0, number)
  const [option, limit, ...rest] = args.slice(number)
  if (option !== undefined && (option.toUpperCase() !== 'LIMIT' || limit === undefined || rest.length > 0))
    return errors.syntax
  const most = limit === undefined ? 0 : parseIndex(limit)
  if (most === undefined || most < 0) return { error: "ERR LIMIT can't be negative" }
  if (yield* someInSteps(keys, (key) => (keyspace.typeOf(key) ?? 'set') !== 'set')) return errors.wrongType
  return yield* countCommon(keyspace, keys, most)
}

/** How many members all of these sets and sorted sets have. It stops at `limit`, unless that is 0. */
export function* countCommon(keyspace: Keyspace, keys: readonly string[], limit: number): Steps<number> {
  const sets = yield* mapInSteps(yield* distinct(keys), (key) => {
    const type = keyspace.peekType(key) === 'sortedSet' ? 'sortedSet' : 'set'
    return { key, type, count: keyspace.count(key, type) } as const
  })
  const smallest = sets.reduce((one, other) => (other.count < one.count ? other : one))
  const others = sets.filter((set) => set !== smallest)
  let [count, lookupCount] = [0, 0]
  for (const member of keyspace.fields(smallest.key, smallest.type)) {
    let isCommon = true
    for (const { key, type } of others) {
      if (++lookupCount % lookupsPerStep === 0) yield
      isCommon = keyspace.has(key, type, member)
      if (!isCommon) break
    }
    if (isCommon && ++count === limit) break
    if (++lookupCount % lookupsPerStep === 0) yield
  }
  return count
}
