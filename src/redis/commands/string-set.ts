// SET, with its conditions.
import { type Steps, stringOf, type Text } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Command, errors, ok, onTexts, type Refusal } from './command.ts'
import { type Comparison, compare, compareAt, holdsFor } from './comparisons.ts'
import { firstKey, type KeyEvent, type Outcome, setAndExpire } from './event-rules.ts'
import { type Args, hasOption, type KeyFlags, type MergeClass } from './facts.ts'
import type { Keyspace } from './keyspace.ts'
import { presets } from './presets.ts'
import { expiryIn, readSetOptions, type SetOptions } from './string-options.ts'

interface ComparedWrite {
  readonly key: string
  readonly value: Text
  readonly expiry: number | 'keep'
  readonly comparison: Comparison
  readonly returnsOld: boolean
}

export const setCommand: Command = {
  ...presets({ group: 'string' }).overwrite,
  arity: -3,
  flags: ['quick'],
  keyFlags: keyFlagsOf,
  merge: mergeOf,
  isBlind: isPlain,
  lockStep: (args) => (hasOption(args, 3, /^(nx|ifd?(eq|ne))$/i) ? 'conditional' : 'set'),
  events: {
    sources: (args: Args) => (optionsOf(args)?.returnsOld ? firstKey(args) : []),
    probes: probesOf,
    events: eventsOf,
  },
  ...onTexts(set),
}

function set(keyspace: Keyspace, args: readonly Text[]): Reply | Steps<Reply> {
  const key = args[0] as Text
  const value = args[1] as Text
  if (args.length === 2) {
    keyspace.setString(key, value)
    return ok
  }
  const type = keyspace.typeOf(key)
  const options = readSetOptions(args, 2)
  if ('error' in options) return options
  const expiry = expiryIn(options, keyspace, 'set')
  if (typeof expiry === 'object') return expiry
  const { condition, comparison, returnsOld } = options
  if ((returnsOld || comparison !== undefined) && (type ?? 'string') !== 'string') return errors.wrongType
  if (comparison !== undefined)
    return compareAndSet(keyspace, { key: stringOf(key), value, expiry, comparison, returnsOld })
  const before = returnsOld ? (keyspace.string(key) ?? null) : undefined
  if (condition === 'NX' && keyspace.isTaken(key)) return returnsOld ? keyspace.takenString(key) : null
  if (condition === 'XX' && type === undefined) return null
  keyspace.setString(key, value, expiry)
  return before === undefined ? ok : before
}

function* compareAndSet(keyspace: Keyspace, write: ComparedWrite): Steps<Reply> {
  const { key, value, expiry, comparison, returnsOld } = write
  const { isNegated } = comparison
  const exists = keyspace.peekType(key) !== undefined
  // Within the clock-skew margin, an expired lock is lost for its owner, and not yet free for others.
  const taken = !exists && isNegated && keyspace.isTaken(key) ? keyspace.takenString(key) : null
  const before = exists && returnsOld ? (keyspace.string(key) ?? null) : taken
  let holds: boolean | Refusal = isNegated
  if (before !== null) holds = yield* compare(comparison, before)
  else if (exists) holds = yield* compareAt(keyspace, key, comparison)
  if (typeof holds === 'object') return holds
  if (holds) keyspace.setString(key, value, expiry)
  if (returnsOld) return before
  return holds ? ok : null
}

/** Whether the request has no option that tests or returns the old value. */
function isPlain(args: Args): boolean {
  return args.length <= 3 || !hasOption(args, 3, /^(nx|xx|get|ifd?(eq|ne))$/i)
}

function mergeOf(args: Args): MergeClass {
  if (isPlain(args)) return 'merged'
  return hasOption(args, 3, /^(nx|xx|ifd?(eq|ne))$/i) ? 'decided' : 'inexact'
}

/**
 * Parses the options of a whole request. A search for a word would not do: the operand of a comparison can look like an option.
 */
function optionsOf(args: Args): SetOptions | undefined {
  const options = readSetOptions(args, 3)
  return 'error' in options ? undefined : options
}

function keyFlagsOf(args: Args): KeyFlags {
  const options = optionsOf(args)
  if (options?.returnsOld) return ['RW access update']
  return options?.comparison === undefined ? ['OW update'] : ['RW update']
}

function probesOf(args: Args): readonly Args[] {
  const options = optionsOf(args)
  return options?.returnsOld && options.comparison?.isOfDigest ? [['DIGEST', ...firstKey(args)]] : []
}

function eventsOf(outcome: Outcome): readonly KeyEvent[] {
  const options = optionsOf(outcome.args)
  if (options === undefined || !hasWritten(options, outcome)) return []
  return setAndExpire(outcome, options.time !== undefined)
}

/**
 * Whether SET has written. With GET, the reply is the old value whether or not the condition held, so that is evaluated again.
 */
function hasWritten({ condition, comparison, returnsOld }: SetOptions, { reply, before }: Outcome): boolean {
  if (!returnsOld) return reply !== null
  if (comparison === undefined) return condition !== (reply === null ? 'XX' : 'NX')
  const found = comparison.isOfDigest ? before[0] : reply
  return typeof found === 'string' ? holdsFor(comparison, found) : comparison.isNegated
}
