// MSETEX numkeys (key value)... [NX | XX] [expiry]
import { type Steps, someInSteps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Command, errors, type Refusal } from './command.ts'
import { allKeys, type Outcome, setMany } from './event-rules.ts'
import { type Args, hasOption, keysIn } from './facts.ts'
import type { Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { presets } from './presets.ts'
import { expiryIn, readSetOptions } from './string-options.ts'

const keyCountMax = 2 ** 31 - 1

export const setManyCommand: Command = {
  ...presets({ group: 'string' }).overwrite,
  arity: -4,
  keys: undefined,
  hasMovableKeys: true,
  findKeys: (args) => {
    const end = endOfPairs(args)
    return typeof end === 'number' ? keysIn([2, end - 1, 2], args) : undefined
  },
  merge: (args) => (hasCondition(args) ? 'decided' : 'merged'),
  isBlind: (args) => !hasCondition(args),
  lockStep: (args) => (hasCondition(args) ? 'conditional' : 'set'),
  events: {
    keys: allKeys,
    events: (outcome: Outcome) => setMany(outcome, hasOptionAfterPairs(outcome.args, /^[ep]x(at)?$/i)),
  },
  run: (keyspace, args) => setAll(keyspace, ['MSETEX', ...args]),
}

function* setAll(keyspace: Keyspace, args: Args): Steps<Reply> {
  const end = endOfPairs(args)
  if (typeof end === 'object') return end
  const options = readSetOptions(args.slice(end))
  if ('error' in options || options.returnsOld || options.comparison !== undefined) return errors.syntax
  const expiry = expiryIn(options, keyspace, 'msetex')
  if (typeof expiry === 'object') return expiry
  const keys = keysIn([2, end - 1, 2], args)
  const fails = (key: string): boolean =>
    options.condition === 'NX' ? keyspace.isTaken(key) : keyspace.typeOf(key) === undefined
  if (options.condition !== undefined && (yield* someInSteps(keys, fails))) return 0
  for (const [index, key] of keys.entries()) {
    if (keyspace.isLargeAndExpired(key)) yield* keyspace.remove(key)
    keyspace.setString(key, args[2 * index + 3] as string, expiry)
    yield
  }
  yield* keyspace.removeReplaced()
  return 1
}

/** The position of the first option. */
function endOfPairs(args: Args): number | Refusal {
  const count = parseIndex(args[1] ?? '') ?? 0
  if (count < 1 || count > keyCountMax) return { error: 'ERR invalid numkeys value' }
  const end = 2 + 2 * count
  return end > args.length ? { error: 'ERR wrong number of key-value pairs' } : end
}

function hasCondition(args: Args): boolean {
  return hasOptionAfterPairs(args, /^(nx|xx)$/i)
}

function hasOptionAfterPairs(args: Args, option: RegExp): boolean {
  const end = endOfPairs(args)
  return typeof end === 'number' && hasOption(args, end, option)
}
