import { isSteps, type Steps } from '../../base/util/index.ts'

/**
 * A plain string is a bulk string, a number an integer, null the null reply, and a list an array. The other replies have a field
 * that names their type. RESP2 lacks some types: `writeReply` sends the closest one, as Redis does.
 */
export type Reply =
  | string
  | number
  | bigint
  | null
  | readonly Reply[]
  | { readonly status: string }
  /** Begins with a code in capital letters, such as "ERR". */
  | { readonly error: string }
  | { readonly double: number }
  | { readonly boolean: boolean }
  /** Alternating keys and values. */
  | { readonly map: readonly Reply[] }
  | { readonly set: readonly Reply[] }
  /** Flattened pairs. RESP3 has an array for each pair, RESP2 one flat array. */
  | { readonly pairs: readonly Reply[] }
  /** Alternating names and values. RESP3 has a map, RESP2 an array for each pair. */
  | { readonly named: readonly Reply[] }
  /** An out-of-band message. */
  | { readonly push: readonly Reply[] }
  /** Text for people. Its format has three characters; the default is `txt`. */
  | { readonly verbatim: string; readonly format?: string }
  /** The digits of an integer of any size. */
  | { readonly bigNumber: string }
  /** The null array, which RESP2 distinguishes from the null bulk string. */
  | { readonly noList: true }
  | Encoded
  /** The bytes of one long reply, in parts that are sent one by one. */
  | { readonly chunks: readonly Encoded[] }

/** A reply that is already encoded, in the protocol version of the client that sent the request. */
export interface Encoded {
  readonly encoded: string
}

export const ok: Reply = { status: 'OK' }
/** A placeholder for a reply whose bytes are at the front of a later reply of the same pipeline. See `ReplyWriter`. */
export const joinedWithNext: Reply = { encoded: '' }

/**
 * Whether a command has returned steps to run instead of a reply, like `isSteps`. The usual replies are first ruled out by
 * identity: replies have so many object shapes that V8 is slow to read a property of them.
 */
export function isLong(work: Reply | Steps<Reply>): work is Steps<Reply> {
  return typeof work === 'object' && work !== ok && work !== joinedWithNext && isSteps(work)
}

/** The length prefixes of short bulk strings, by length. Building a prefix would cost more than the rest of such a reply. */
const shortHeads: readonly string[] = Array.from({ length: 257 }, (_, size) => bulkHead(size))

/** The bytes of a reply. `version` is that of the protocol: 2, or 3 after HELLO 3. */
export function writeReply(reply: Reply, version: 2 | 3): string {
  if (reply === ok) return '+OK\r\n'
  if (typeof reply === 'string') return `${shortHeads[reply.length] ?? bulkHead(reply.length)}${reply}\r\n`
  if (typeof reply === 'number' || typeof reply === 'bigint') return `:${reply}\r\n`
  if (reply === null) return version === 2 ? '$-1\r\n' : '_\r\n'
  if (isList(reply)) return writeList('*', reply, version)
  if ('status' in reply) return `+${oneLine(reply.status)}\r\n`
  if ('encoded' in reply) return reply.encoded
  if ('error' in reply) return `-${oneLine(reply.error)}\r\n`
  if ('double' in reply) return writeDouble(reply.double, version)
  if ('boolean' in reply)
    return version === 2 ? `:${Number(reply.boolean)}\r\n` : `#${reply.boolean ? 't' : 'f'}\r\n`
  if ('noList' in reply) return version === 2 ? '*-1\r\n' : '_\r\n'
  if (!('verbatim' in reply || 'bigNumber' in reply)) return writeList(...listIn(reply, version), version)
  if ('bigNumber' in reply)
    return version === 2 ? writeReply(oneLine(reply.bigNumber), 2) : `(${oneLine(reply.bigNumber)}\r\n`
  const { verbatim: text, format = 'txt' } = reply
  if (version === 2) return writeReply(text, 2)
  return `=${text.length + 4}\r\n${format.slice(0, 3).padEnd(3)}:${text}\r\n`
}

/** A reply that consists of other replies. */
export type Aggregate = Extract<
  Reply,
  | readonly Reply[]
  | { map: unknown }
  | { set: unknown }
  | { pairs: unknown }
  | { named: unknown }
  | { push: unknown }
  | { chunks: unknown }
>

/** Returns the first byte of an aggregate on the wire, and its items. Chunks have no such byte. */
export function listIn(reply: Aggregate, version: 2 | 3): [type: string, items: readonly Reply[]] {
  if (isList(reply)) return ['*', reply]
  if ('chunks' in reply) return ['', reply.chunks]
  if ('map' in reply) return [version === 2 ? '*' : '%', reply.map]
  if ('set' in reply) return [version === 2 ? '*' : '~', reply.set]
  if ('pairs' in reply) return ['*', version === 2 ? reply.pairs : inPairs(reply.pairs)]
  if ('named' in reply) return version === 2 ? ['*', inPairs(reply.named)] : ['%', reply.named]
  return [version === 2 ? '*' : '>', reply.push]
}

function bulkHead(size: number): string {
  return `$${size}\r\n`
}

export function headOf(type: string, items: readonly Reply[]): string {
  if (type === '') return ''
  return `${type}${type === '%' ? items.length / 2 : items.length}\r\n`
}

export function isList(reply: Reply): reply is readonly Reply[] {
  return Array.isArray(reply)
}

function inPairs(items: readonly Reply[]): readonly Reply[] {
  const pairs: Reply[] = []
  for (let at = 0; at < items.length; at += 2) pairs.push([items[at] as Reply, items[at + 1] as Reply])
  return pairs
}

function writeList(type: string, items: readonly Reply[], version: 2 | 3): string {
  let text = headOf(type, items)
  for (const item of items) text += writeReply(item, version)
  return text
}

/** The fewest digits that identify the number. Redis chooses the notation in `d2string` and in `emit_digits` of fpconv. */
export function formatDouble(number: number): string {
  if (Number.isSafeInteger(number)) return Object.is(number, -0) ? '-0' : `${number}`
  if (!Number.isFinite(number)) return Number.isNaN(number) ? 'nan' : number > 0 ? 'inf' : '-inf'
  if (Number.isInteger(number)) return formatLargeInteger(number)
  const text = `${number}`
  const size = Math.abs(number)
  const hasFewPlaces = size >= 1e-6 && text.length - text.indexOf('.') - 1 < 7
  return hasFewPlaces || (size >= 1e-3 && size < 1e4) ? text : number.toExponential()
}

function formatLargeInteger(number: number): string {
  // Integers up to 2^62 are written with all their digits, so that commands can parse them as integers again.
  if (Math.abs(number) <= 2 ** 62) return `${BigInt(number)}`
  const scientific = number.toExponential()
  const [mantissa = '', exponent] = scientific.split('e')
  const zeroCount = Number(exponent) + 1 - mantissa.replace(/[-.]/g, '').length
  return zeroCount <= 7 ? mantissa.replace('.', '') + '0'.repeat(zeroCount) : scientific
}

function writeDouble(number: number, version: 2 | 3): string {
  const text = formatDouble(number)
  return version === 2 ? writeReply(text, 2) : `,${text}\r\n`
}

/** A line end within a status or an error would begin a new reply. */
function oneLine(text: string): string {
  return text.includes('\r') || text.includes('\n') ? text.replace(/[\r\n]/g, ' ') : text
}
