// Compare-and-delete, and the digest that a comparison can use instead of a long value.
import type { Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Command, wrongCount } from './command.ts'
import { compareAt, readComparison } from './comparisons.ts'
import { deletesKeys, firstKey } from './event-rules.ts'
import type { Args } from './facts.ts'
import type { Keyspace } from './keyspace.ts'
import { presets } from './presets.ts'
import { xxh3 } from './xxh3.ts'

const { fastRead, removal } = presets({ group: 'string', type: 'string' })

export const comparisonCommands: Readonly<Record<string, Command>> = {
  DELEX: {
    ...removal,
    type: undefined,
    arity: -2,
    flags: ['fast'],
    keyFlags: (args) => (isPlain(args) ? ['RM delete'] : ['RW delete']),
    merge: (args) => (isPlain(args) ? 'merged' : 'decided'),
    lockStep: (args) => (isPlain(args) ? undefined : 'conditional'),
    events: { ...deletesKeys, sources: (args: Args) => (isPlain(args) ? [] : firstKey(args)) },
    run: removeIf,
  },
  DELIFEQ: {
    ...removal,
    arity: 3,
    flags: ['fast'],
    keyFlags: ['RM delete'],
    merge: 'decided',
    lockStep: 'conditional',
    events: deletesKeys,
    run: (keyspace, [key = '', value = '']) => removeIf(keyspace, [key, 'IFEQ', value]),
  },
  DIGEST: {
    ...fastRead,
    arity: 2,
    lockStep: 'get',
    run: (keyspace, [key = '']) => {
      const value = keyspace.string(key)
      return value === undefined ? null : xxh3(value)
    },
  },
}

/** DELEX without a condition is DEL. */
function isPlain(args: Args): boolean {
  return args.length === 2
}

function* removeIf(keyspace: Keyspace, args: readonly string[]): Steps<Reply> {
  const [key = '', option, operand] = args
  if (option === undefined) return Number(yield* keyspace.remove(key))
  if (args.length !== 3) return wrongCount('delex')
  const type = keyspace.typeOf(key)
  if (type === undefined) return 0
  if (type !== 'string') return { error: 'ERR Key should be of string type if conditions are specified' }
  const comparison = readComparison(option.toUpperCase(), operand)
  if (comparison === undefined) return { error: 'ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE' }
  const holds = yield* compareAt(keyspace, key, comparison)
  if (typeof holds === 'object') return holds
  return holds ? Number(yield* keyspace.remove(key)) : 0
}
