import { errors, type Refusal } from './command.ts'
import { parseIndex } from './numbers.ts'

/** A parsed XREAD or XREADGROUP. */
export interface StreamsRequest {
  /** The COUNT for each stream, or 0 for all entries. */
  readonly countMax: number
  /** The timeout of BLOCK, where 0 is for ever. Undefined if the request does not block. */
  readonly blockMs: number | undefined
  /** The group and consumer of XREADGROUP. Undefined for XREAD. */
  readonly reader: { readonly group: string; readonly consumer: string } | undefined
  /** With CLAIM, the request first takes the pending entries that have been idle for this long. */
  readonly claimIdleMs: number | undefined
  /** NOACK: the entries count as acknowledged at once, and do not become pending. */
  readonly isAcknowledged: boolean
  readonly streams: readonly { readonly key: string; readonly after: string }[]
}

type Options = Omit<StreamsRequest, 'streams'>

/** The longest name of a group or consumer. Each delivery is stored with both names, and one request can make very many. */
const nameSizeMax = 1_024
const longName: Refusal = {
  error: `ERR The names of groups and consumers have at most ${nameSizeMax} bytes`,
}

export function nameProblem(...names: readonly string[]): Refusal | undefined {
  return names.some(({ length }) => length > nameSizeMax) ? longName : undefined
}

/** Parses XREAD or XREADGROUP. The errors are those of Redis, except the one about long names. */
export function readStreamsRequest([command = '', ...args]: readonly string[]): StreamsRequest | Refusal {
  const name = command.toUpperCase()
  let options: Options = {
    countMax: 0,
    blockMs: undefined,
    reader: undefined,
    claimIdleMs: undefined,
    isAcknowledged: false,
  }
  let at = 0
  while (!/^streams$/i.test(args[at] ?? '')) {
    const [option = '', ...values] = args.slice(at, at + 3)
    const read = readOption(name, option.toUpperCase(), values)
    if ('error' in read) return read
    const { size, ...changed } = read
    options = { ...options, ...changed }
    at += size
  }
  const named = args.slice(at + 1)
  const count = named.length / 2
  if (count === 0) return errors.syntax
  if (!Number.isInteger(count)) {
    const mark = name === 'XREAD' ? '$' : '>'
    return {
      error: `ERR Unbalanced '${name.toLowerCase()}' list of streams: for each stream key an ID or '${mark}' must be specified.`,
    }
  }
  if (name === 'XREADGROUP' && options.reader === undefined) {
    return { error: 'ERR Missing GROUP option for XREADGROUP' }
  }
  return {
    ...options,
    streams: named.slice(0, count).map((key, i) => ({ key, after: named[count + i] as string })),
  }
}

/** Parses one option. `size` in the result is the number of its arguments, including its name. */
function readOption(
  command: string,
  option: string,
  [value, second]: readonly string[],
): (Partial<Options> & { readonly size: number }) | Refusal {
  if (/^(GROUP|NOACK|CLAIM)$/.test(option) && command === 'XREAD') {
    return { error: `ERR The ${option} option is only supported by XREADGROUP. You called XREAD instead.` }
  }
  if (option === 'NOACK') return { isAcknowledged: true, size: 1 }
  if (value === undefined) return errors.syntax
  if (option === 'GROUP' && second !== undefined)
    return nameProblem(value, second) ?? { reader: { group: value, consumer: second }, size: 3 }
  const number = parseIndex(value)
  if (option === 'COUNT')
    return number === undefined ? errors.notInteger : { countMax: Math.max(0, number), size: 2 }
  if (option === 'CLAIM') {
    if (number === undefined) return { error: 'ERR min-idle-time is not an integer or out of range' }
    return number < 0
      ? { error: 'ERR min-idle-time must be a positive integer' }
      : { claimIdleMs: number, size: 2 }
  }
  if (option !== 'BLOCK') return errors.syntax
  if (number === undefined) return { error: 'ERR timeout is not an integer or out of range' }
  return number < 0 ? { error: 'ERR timeout is negative' } : { blockMs: number, size: 2 }
}
