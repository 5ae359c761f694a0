// The rules that the `events` of a write can name. `redis/notifications` applies them.
import { StringSet } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Args, hasOption } from './facts.ts'

/**
 * The letter of a class in the setting `notify-keyspace-events`: generic, string, list, set, hash, sorted set, expired, evicted,
 * stream, module, key miss, new key, overwritten key and changed type.
 */
export type EventClass = 'g' | '$' | 'l' | 's' | 'h' | 'z' | 'x' | 'e' | 't' | 'd' | 'm' | 'n' | 'o' | 'c'

export interface KeyEvent {
  readonly class: EventClass
  readonly name: string
  readonly key: string
  /** The database of the key. The default is that of the command. */
  readonly database?: number
  /** The fields of a hash that the event is about. They are right only if the setting asks for fields. */
  readonly fields?: Args
}

/** What is known about a write that has not failed. */
export interface Outcome {
  readonly args: Args
  readonly reply: Reply
  /** The `keys` of the rule, and the first of them. */
  readonly keys: Args
  readonly key: string
  existed(key: string): boolean
  exists(key: string): boolean
  hasChangedType(key: string): boolean
  /** The replies to the rule's `probes`, before and after the command. */
  readonly before: readonly Reply[]
  readonly after: readonly Reply[]
}

export interface EventRule {
  /** The keys that the command may change. Default: its first argument. `named` are all keys of the request. */
  readonly keys?: (args: Args, named: Args) => Args
  /** The database of those keys, if the request names one. */
  readonly database?: (args: Args) => string | undefined
  /** The keys that the command reads like a read-only command, so that a missing one raises a `keymiss`. */
  readonly sources?: (args: Args, named: Args) => Args
  /** Reads that run before and after the command, where its reply does not tell what has happened. */
  readonly probes?: (args: Args, needsFields: boolean) => readonly Args[]
  readonly events: (outcome: Outcome) => Iterable<KeyEvent>
}

type Condition = (outcome: Outcome) => boolean

const always: Condition = () => true
/** Whether the reply is a positive number, a string, a status, or a list that is not empty. */
export const hasResult: Condition = ({ reply }) => sizeOf(reply) > 0
export const hasExisted: Condition = ({ key, existed }) => existed(key)
export const firstKey = (args: Args): Args => args.slice(1, 2)
const firstTwo = (args: Args): Args => args.slice(1, 3)
export const allKeys = (_: Args, named: Args): Args => named

export const noEvents: EventRule = { keys: () => [], events: () => [] }
export const deletesKeys: EventRule = { keys: allKeys, events: deletions }
export const expiresKey: EventRule = { events: (outcome) => (hasResult(outcome) ? expiry(outcome) : []) }
export const renamesKey: EventRule = { keys: firstTwo, events: rename }
export const copiesKey: EventRule = {
  keys: (args) => args.slice(2, 3),
  database: databaseOfCopy,
  sources: firstKey,
  events: copy,
}
export const movesKey: EventRule = { events: move }
export const restoresKey: EventRule = { events: restore }
export const swapsString: EventRule = { sources: firstKey, events: (outcome) => setAndExpire(outcome, false) }
export const setsWithTtl: EventRule = { events: (outcome) => setAndExpire(outcome, true) }
export const setsVersion: EventRule = { events: (outcome) => setAndExpire(outcome, outcome.args.length > 4) }
export const setsStrings: EventRule = { keys: allKeys, events: setMany }
export const getsAndExpires: EventRule = {
  sources: firstKey,
  probes: ([, key = '']) => [['PEXPIRETIME', key]],
  events: getAndExpire,
}
export const setsBitFields: EventRule = setsBits(writtenFields)
export const movesElement: EventRule = { keys: firstTwo, events: moveElement }
export const movesMember: EventRule = {
  keys: firstTwo,
  probes: ([, , to = '']) => [['SCARD', to]],
  events: moveMember,
}
export const addsEntry: EventRule = { probes: countsOfStream, events: addEntry }
export const managesGroup: EventRule = { keys: allKeys, probes: consumersOfGroup, events: manageGroup }

/** Returns the rule for a command that may create its key. */
export function adds(letter: EventClass, name: string, hasChanged: Condition = always): EventRule {
  return { events: (outcome) => (hasChanged(outcome) ? added(outcome, letter, name) : []) }
}

/** Returns the rule for a command that may leave its key empty, and so delete it. */
export function removes(letter: EventClass, name: string, hasChanged: Condition = hasResult): EventRule {
  return { events: (outcome) => (hasChanged(outcome) ? removed(outcome, letter, name) : []) }
}

/** Returns the rule for a command that replaces its target by a result, or deletes the target if the result is empty. */
export function stores(
  letter: EventClass,
  name: string,
  keys: (args: Args) => Args = firstKey,
  sources = (_: Args, named: Args): Args => named.slice(1),
): EventRule {
  return {
    keys,
    sources,
    events: (outcome) => (outcome.exists(outcome.key) ? replaced(outcome, letter, name) : deletions(outcome)),
  }
}

/** Returns the rule for LMPOP or ZMPOP. The reply names the key, and the argument after the keys is the side. */
export function popsFirst(letter: EventClass, nameOf: (side: string) => string): EventRule {
  return {
    keys: allKeys,
    events: (outcome) => {
      const [key] = itemsOf(outcome.reply)
      const side = (outcome.args[2 + outcome.keys.length] ?? '').toLowerCase()
      return typeof key === 'string' ? removed(outcome, letter, nameOf(side), key) : []
    },
  }
}

/**
 * Returns the rule for a command that sets bits.
 * The string has changed if it has grown, or if the bits that `readBits` reads differ.
 */
export function setsBits(readBits: (args: Args) => Args): EventRule {
  return {
    ...adds('$', 'setbit', ({ before, after }) => `${before}` !== `${after}`),
    probes: (args) => [['STRLEN', ...firstKey(args)], readBits(args)],
  }
}

function writtenFields(args: Args): Args {
  const reads = args.flatMap((arg, at) =>
    at > 1 && /^(set|incrby)$/i.test(arg) ? ['GET', ...args.slice(at + 1, at + 3)] : [],
  )
  return ['BITFIELD_RO', ...firstKey(args)].concat(reads)
}

/** Returns the rule for a command that sets scores. After the options, each group of `step` arguments ends with a member. */
export function setsScores(step: number, name: 'zadd' | 'zincr'): EventRule {
  const optionsEnd = (args: Args): number =>
    args.findIndex((arg, at) => at > 1 && !/^(nx|xx|gt|lt|ch|incr)$/i.test(arg))
  return {
    probes: (args) => {
      const members = args.slice(optionsEnd(args)).filter((_, at) => at % step === step - 1)
      return [['ZMSCORE', ...firstKey(args)].concat(members)]
    },
    events: (outcome) => {
      const { args, before, after } = outcome
      const scores = itemsOf(before[0])
      if (itemsOf(after[0]).every((score, at) => scoreIn(score) === scoreIn(scores[at]))) return []
      const isIncrement = hasOption(args.slice(0, optionsEnd(args)), 2, /^incr$/i)
      return added(outcome, 'z', isIncrement ? 'zincr' : name)
    },
  }
}

export function added(
  { existed, key: own }: Outcome,
  letter: EventClass,
  name: string,
  key: string = own,
): KeyEvent[] {
  const event = { class: letter, name, key }
  return existed(key) ? [event] : [created(key), event]
}

export function removed(
  { exists, key: own }: Outcome,
  letter: EventClass,
  name: string,
  key: string = own,
): KeyEvent[] {
  const event = { class: letter, name, key }
  return exists(key) ? [event] : [event, generic('del', key)]
}

/** Returns the events of a write that gives its key a whole new value. */
function replaced(outcome: Outcome, letter: EventClass, name: string): KeyEvent[] {
  return [...overwritten(outcome, outcome.key), ...added(outcome, letter, name)]
}

function overwritten({ existed, exists, hasChangedType }: Outcome, key: string): KeyEvent[] {
  if (!existed(key) || !exists(key)) return []
  const event = { class: 'o', name: 'overwritten', key } as const
  return hasChangedType(key) ? [event, { class: 'c', name: 'type_changed', key }] : [event]
}

function created(key: string): KeyEvent {
  return { class: 'n', name: 'new', key }
}

export function generic(name: string, key: string): KeyEvent {
  return { class: 'g', name, key }
}

function* deletions({ keys, existed, exists }: Outcome): Iterable<KeyEvent> {
  const seen = new StringSet()
  for (const key of keys) {
    if (!existed(key) || exists(key) || seen.has(key)) continue
    seen.add(key)
    yield generic('del', key)
  }
}

/** Returns the event of setting a TTL: `expire`, or `del` if a time in the past has deleted the key. */
function expiry({ key, exists }: Outcome): KeyEvent[] {
  return [generic(exists(key) ? 'expire' : 'del', key)]
}

/** Returns the events of a rename. The target counts as new even if it replaces a key, as it does for COPY and RESTORE. */
function rename(outcome: Outcome): KeyEvent[] {
  const [from = '', to = ''] = outcome.keys
  if (from === to || !hasResult(outcome)) return []
  return [created(to), generic('rename_from', from), generic('rename_to', to), ...overwritten(outcome, to)]
}

function databaseOfCopy(args: Args): string | undefined {
  return targetOf(args, 3, /^db$/i)[0]
}

function copy(outcome: Outcome): KeyEvent[] {
  if (!hasResult(outcome)) return []
  const [to, database] = [outcome.key, databaseOfCopy(outcome.args)]
  const events = [created(to), generic('copy_to', to), ...overwritten(outcome, to)]
  return database === undefined ? events : events.map((event) => ({ ...event, database: Number(database) }))
}

function move(outcome: Outcome): KeyEvent[] {
  if (!hasResult(outcome)) return []
  const [key, database] = [outcome.key, Number(outcome.args[2])]
  return [{ ...created(key), database }, generic('move_from', key), { ...generic('move_to', key), database }]
}

function restore(outcome: Outcome): Iterable<KeyEvent> {
  const { key, exists } = outcome
  return exists(key)
    ? [created(key), generic('restore', key), ...overwritten(outcome, key)]
    : deletions(outcome)
}

export function setAndExpire(outcome: Outcome, hasExpiry: boolean): KeyEvent[] {
  const events = replaced(outcome, '$', 'set')
  return hasExpiry ? [...events, generic('expire', outcome.key)] : events
}

export function* setMany(outcome: Outcome, hasExpiry = false): Iterable<KeyEvent> {
  const { keys, reply, existed } = outcome
  if (reply === 0) return
  const seen = new StringSet()
  for (const key of keys) {
    if (seen.has(key)) yield { class: 'o', name: 'overwritten', key }
    else yield* existed(key) ? overwritten(outcome, key) : [created(key)]
    seen.add(key)
    if (hasExpiry) yield generic('expire', key)
    yield { class: '$', name: 'set', key }
  }
}

function getAndExpire(outcome: Outcome): KeyEvent[] {
  const { args, key, before } = outcome
  if (args.length === 2 || !hasExisted(outcome)) return []
  if (args.length > 3) return expiry(outcome)
  return Number(before[0]) > 0 ? [generic('persist', key)] : []
}

function moveElement(outcome: Outcome): KeyEvent[] {
  if (outcome.reply === null) return []
  const [, , to, fromSide = 'right', toSide = 'left'] = outcome.args
  const [pop, push] = [fromSide, toSide].map((side) => side[0]?.toLowerCase())
  return [...added(outcome, 'l', `${push}push`, to), ...removed(outcome, 'l', `${pop}pop`)]
}

function moveMember(outcome: Outcome): KeyEvent[] {
  const [from, to] = outcome.keys
  if (from === to || !hasResult(outcome)) return []
  const isAdded = outcome.before[0] !== outcome.after[0]
  return [...removed(outcome, 's', 'srem'), ...(isAdded ? added(outcome, 's', 'sadd', to) : [])]
}

/**
 * Returns the probes of XADD. The length alone does not show a duplicate, because a new entry with a trim leaves it the same too.
 */
function countsOfStream([, key = '', ...args]: Args): readonly Args[] {
  const options = args.slice(0, args.indexOf('*') + 1)
  const mayBeDuplicate = options.some((option) => /^idmp(auto)?$/i.test(option))
  return [['XLEN', key], ...(mayBeDuplicate ? [['XINFO', 'STREAM', key]] : [])]
}

function addedCountIn(information: Reply | undefined): Reply | undefined {
  if (typeof information !== 'object' || information === null || !('map' in information)) return undefined
  const items = information.map as readonly Reply[]
  return items[items.indexOf('entries-added') + 1]
}

function addEntry(outcome: Outcome): KeyEvent[] {
  const { reply, key, before, after } = outcome
  const isDuplicate = after.length > 1 && addedCountIn(before[1]) === addedCountIn(after[1])
  if (reply === null || isDuplicate) return []
  const events = added(outcome, 't', 'xadd')
  return Number(after[0]) > Number(before[0]) ? events : [...events, { class: 't', name: 'xtrim', key }]
}

function consumersOfGroup([, , key = '', group = '']: Args): readonly Args[] {
  return [['XINFO', 'CONSUMERS', key, group]]
}

function manageGroup(outcome: Outcome): KeyEvent[] {
  const { args, keys, before, after } = outcome
  const action = (args[1] ?? '').toLowerCase()
  // The reply of DELCONSUMER is the number of pending entries, so the probes must tell whether a consumer was deleted.
  const isDone = action === 'delconsumer' ? sizeOf(after[0]) < sizeOf(before[0]) : hasResult(outcome)
  return isDone && keys.length > 0 ? added(outcome, 't', `xgroup-${action}`) : []
}

export function newConsumers({ keys, before, after }: Outcome): KeyEvent[] {
  // The keys go through a set, because a read can name a stream twice.
  const grown = new Set(keys.filter((_, at) => sizeOf(after[at]) > sizeOf(before[at])))
  return Array.from(grown, (key) => ({ class: 't', name: 'xgroup-createconsumer', key }))
}

/** Returns the last value of an option such as STORE, from position `from` on, as a list of zero or one argument. */
export function targetOf(args: Args, from: number, option: RegExp): Args {
  let found: Args = []
  for (let at = from; at < args.length - 1; at++) {
    const arg = args[at] as string
    if (option.test(arg)) found = [args[++at] as string]
    else if (/^(by|get)$/i.test(arg)) at++
  }
  return found
}

export function itemsOf(reply: Reply | undefined): readonly Reply[] {
  if (typeof reply !== 'object' || reply === null) return []
  if (Array.isArray(reply)) return reply
  return 'set' in reply ? reply.set : 'pairs' in reply ? reply.pairs : []
}

/** Returns a reply as a number: an integer itself, the length of a list, 1 for a string or a status, and 0 for null. */
function sizeOf(reply: Reply | undefined): number {
  if (typeof reply === 'number' || typeof reply === 'bigint') return Number(reply)
  const isOne =
    typeof reply === 'string' || (typeof reply === 'object' && reply !== null && 'status' in reply)
  return isOne ? 1 : itemsOf(reply).length
}

function scoreIn(reply: Reply | undefined): number | undefined {
  return typeof reply === 'object' && reply !== null && 'double' in reply ? reply.double : undefined
}
