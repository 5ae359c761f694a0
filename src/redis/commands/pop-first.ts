import type { Steps } from '../../base/util/index.ts'
import { errors, type Refusal } from './command.ts'
import type { Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'

interface PopFirst<End> {
  readonly keys: readonly string[]
  readonly from: End
  readonly count: number
}

/** The arguments of LMPOP and ZMPOP: how many keys, the keys, an end, and perhaps COUNT. */
export function readPopFirst<End extends string>(
  [keyCount = '', ...args]: readonly string[],
  ends: readonly End[],
): PopFirst<End> | Refusal {
  const number = parseIndex(keyCount)
  if (number === undefined || number < 1) return { error: 'ERR numkeys should be greater than 0' }
  const from = ends.find((end) => end === args[number]?.toUpperCase())
  const [option, amount, ...rest] = args.slice(number + 1)
  if (from === undefined || rest.length > 0) return errors.syntax
  if (option !== undefined && (option.toUpperCase() !== 'COUNT' || amount === undefined)) return errors.syntax
  const count = amount === undefined ? 1 : parseIndex(amount)
  if (count === undefined || count < 1) return { error: 'ERR count should be greater than 0' }
  return { keys: args.slice(0, number), from, count }
}

export function* firstExisting(keyspace: Keyspace, keys: readonly string[]): Steps<string | undefined> {
  for (const key of keys) {
    if (keyspace.typeOf(key) !== undefined) return key
    yield
  }
  return undefined
}
