import { type ByteReader, type ByteWriter, latin1FromBytes, QuorateError } from '../../base/util/index.ts'
import { type DottedValue, dottedValuesOf, LoneValue, type Seen } from '../clocks/index.ts'
import type { PartName } from './crdt-key.ts'
import type { Update } from './crdt-map.ts'
import { type Amount, LoneSum, type Sum, withSums } from './register.ts'

/** A part is encoded as its index here plus one. */
const parts: readonly PartName[] = ['string', 'set', 'hash', 'sortedSet', 'expiry', 'list', 'stream']

const float = new DataView(new ArrayBuffer(8))
const floatBytes = new Uint8Array(float.buffer)

type Content = 'string' | 'presence' | 'number'

const contentOf: Record<PartName, Content> = {
  string: 'string',
  set: 'presence',
  hash: 'string',
  sortedSet: 'number',
  expiry: 'number',
  list: 'string',
  stream: 'string',
}

/**
 * Shape: `u8 part | sized key | sized field | list of seen | list of values | list of sums`. A list begins with its length, a
 * varint.
 * - seen: `varint actor | varint through`, sorted by actor
 * - value: `varint index of its actor in the first list | varint through minus timestamp | content`. The content is `sized` bytes
 *   for strings and fields, `f64` for scores and the expiry, and nothing for set members.
 * - sum: `varint actor | varint since | varint timestamp | amount total | varint replacedThrough | amount replaced`. An amount is
 *   `sized` decimal digits for strings and fields, and `f64` for scores.
 */
export function writeUpdate(writer: ByteWriter, { key, part, field, register }: Update): void {
  writer.u8(parts.indexOf(part) + 1)
  writer.sizedLatin1(key)
  writer.sizedLatin1(field)
  if (register instanceof LoneValue || register instanceof LoneSum) {
    writeLoneRegister(writer, register)
    return
  }
  const { seen, values, sums = [] } = register
  writer.varint(seen.length)
  for (const { actor, through } of seen) {
    writer.varint(actor)
    writer.varint(through)
  }
  writer.varint(values.length)
  for (const { actor, timestamp, value } of values) {
    const index = seen.findIndex((one) => one.actor === actor)
    writer.varint(index)
    writer.varint((seen[index] as Seen).through - timestamp)
    writeContent(writer, value)
  }
  writer.varint(sums.length)
  for (const { actor, since, timestamp, total, replacedThrough, replaced } of sums) {
    writer.varint(actor)
    writer.varint(since)
    writer.varint(timestamp)
    writeContent(writer, typeof total === 'bigint' ? `${total}` : total)
    writer.varint(replacedThrough)
    writeContent(writer, typeof replaced === 'bigint' ? `${replaced}` : replaced)
  }
}

/** Writes the same bytes as the general code in `writeUpdate`, without creating the register's lists. */
function writeLoneRegister(writer: ByteWriter, register: LoneValue<unknown> | LoneSum<Amount>): void {
  const { actor, timestamp } = register
  writer.varint(1)
  writer.varint(actor)
  writer.varint(timestamp)
  if (register instanceof LoneValue) {
    writer.varint(1)
    writer.varint(0)
    writer.varint(0)
    writeContent(writer, register.value)
    writer.varint(0)
    return
  }
  const { since, total } = register
  writer.varint(0)
  writer.varint(1)
  writer.varint(actor)
  writer.varint(since)
  writer.varint(timestamp)
  writeContent(writer, typeof total === 'bigint' ? `${total}` : total)
  writer.varint(0)
  writeContent(writer, typeof total === 'bigint' ? '0' : 0)
}

/** Reads an update that `writeUpdate` has written. Errors: `frame-malformed`. */
export function readUpdate(reader: ByteReader): Update {
  const part = parts[reader.u8() - 1]
  if (part === undefined) throw new QuorateError('frame-malformed', 'an update has an unknown part')
  const key = latin1FromBytes(reader.sized())
  const field = latin1FromBytes(reader.sized())
  if (field !== '' && (part === 'string' || part === 'expiry')) {
    throw new QuorateError('frame-malformed', 'an update has a field in a part without fields')
  }
  if (part === 'list' && (field !== `${Number(field)}` || !Number.isFinite(Number(field)))) {
    throw new QuorateError('frame-malformed', 'an element of a list has a position that is no number')
  }
  const seen: Seen[] = []
  for (let left = reader.varint(); left > 0; left--) {
    const one = { actor: reader.varint(), through: reader.varint() }
    if (one.actor <= (seen.at(-1)?.actor ?? -1)) {
      throw new QuorateError('frame-malformed', 'the actors of an update are not in order')
    }
    seen.push(one)
  }
  const values: DottedValue<unknown>[] = []
  for (let left = reader.varint(); left > 0; left--) {
    const one = seen[reader.varint()]
    const timestamp = (one?.through ?? -1) - reader.varint()
    if (one === undefined || timestamp < 0) {
      throw new QuorateError('frame-malformed', 'an update has a value that it has not seen')
    }
    const last = values.at(-1)
    if (last !== undefined && (timestamp - last.timestamp || one.actor - last.actor) <= 0) {
      throw new QuorateError('frame-malformed', 'the values of an update are not in order')
    }
    values.push({ actor: one.actor, timestamp, value: readContent(reader, contentOf[part]) })
  }
  const register = dottedValuesOf(seen, values)
  const sums = readSums(reader, contentOf[part])
  if (sums.length > 0 && part === 'expiry') {
    throw new QuorateError('frame-malformed', 'an update increments an expiry')
  }
  return { key, part, field, register: sums.length === 0 ? register : withSums(register, sums) } as Update
}

function readSums(reader: ByteReader, content: Content): Sum[] {
  const sums: Sum[] = []
  for (let left = reader.varint(); left > 0; left--) {
    const sum = {
      actor: reader.varint(),
      since: reader.varint(),
      timestamp: reader.varint(),
      total: readAmount(reader, content),
      replacedThrough: reader.varint(),
      replaced: readAmount(reader, content),
    }
    if (sum.actor <= (sums.at(-1)?.actor ?? -1) || sum.timestamp < sum.since) {
      throw new QuorateError('frame-malformed', 'the sums of an update are not in order')
    }
    if (sum.replacedThrough > sum.timestamp) {
      throw new QuorateError('frame-malformed', 'an update resets increments that it does not have')
    }
    sums.push(sum)
  }
  return sums
}

function readAmount(reader: ByteReader, content: Content): Amount {
  const amount = readContent(reader, content)
  if (typeof amount === 'number') return amount
  if (typeof amount !== 'string' || !/^-?[0-9]{1,40}$/.test(amount)) {
    throw new QuorateError('frame-malformed', 'an update has a sum that is no number')
  }
  return BigInt(amount)
}

function writeContent(writer: ByteWriter, content: unknown): void {
  if (typeof content === 'string') writer.sizedLatin1(content)
  else if (typeof content === 'number') writer.raw(bytesOf(content))
}

function readContent(reader: ByteReader, content: Content): string | number | true {
  if (content === 'string') return latin1FromBytes(reader.sized())
  return content === 'number' ? readNumber(reader) : true
}

/** Returns the eight bytes of a double, in a buffer that the next call overwrites. */
function bytesOf(number: number): Uint8Array {
  float.setFloat64(0, number, true)
  return floatBytes
}

function readNumber(reader: ByteReader): number {
  const bytes = reader.raw(8)
  const number = new DataView(bytes.buffer, bytes.byteOffset, 8).getFloat64(0, true)
  if (Number.isNaN(number)) throw new QuorateError('frame-malformed', 'an update has a number that is none')
  return number
}
