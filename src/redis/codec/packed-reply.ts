// The encoding of replies that one node sends to another. Unlike RESP, it is the same for both versions of the protocol.
import { type ByteReader, type ByteWriter, QuorateError } from '../../base/util/index.ts'
import type { Reply } from './reply.ts'

/** The types of reply that are an object around a string or a list. Their type numbers in the encoding begin at 7. */
const wrappers = ['status', 'error', 'verbatim', 'map', 'set', 'pairs', 'named', 'push', 'encoded'] as const
const wrapperFirst = 7
/**
 * The type number of `{ encoded }`. Nearly every forwarded reply has this type, so `packReply` does not search `wrappers` for it.
 */
const encodedType = wrapperFirst + wrappers.indexOf('encoded')
/** The deepest nesting that `unpackReply` accepts. It exceeds the depth that the reply of a script can have. */
const depthMax = 2_000
const number = new DataView(new ArrayBuffer(8))

/**
 * Shape: `u8 type | content`: 0 null, 1 `sized string`, 2 an integer as `sized` digits, 3 a list of replies, 4 `f64`, 5 `u8
 * boolean`, 6 a null array; from 7 on one of `wrappers`, followed by its content.
 */
export function packReply(writer: ByteWriter, reply: Reply): void {
  if (reply === null) writer.u8(0)
  else if (typeof reply !== 'object') {
    writer.u8(typeof reply === 'string' ? 1 : 2)
    writer.sizedLatin1(`${reply}`)
  } else if (isList(reply)) {
    writer.u8(3)
    writeList(writer, reply, (item) => packReply(writer, item))
  } else if ('encoded' in reply) {
    writer.u8(encodedType)
    packReply(writer, reply.encoded)
  } else if ('double' in reply) {
    writer.u8(4)
    number.setFloat64(0, reply.double, true)
    writer.raw(new Uint8Array(number.buffer))
  } else if ('boolean' in reply) {
    writer.u8(5)
    writer.u8(Number(reply.boolean))
  } else if ('noList' in reply) writer.u8(6)
  else if ('bigNumber' in reply) packReply(writer, reply.bigNumber)
  else {
    const index = wrappers.findIndex((name) => name in reply)
    writer.u8(wrapperFirst + index)
    packReply(writer, Reflect.get(reply, wrappers[index] ?? ''))
  }
}

/** Reads a reply that `packReply` has written. Errors: `frame-malformed`. */
export function unpackReply(reader: ByteReader, depth = 0): Reply {
  if (depth > depthMax) throw new QuorateError('frame-malformed', 'a reply is nested too deeply')
  const type = reader.u8()
  switch (type) {
    case 0:
      return null
    case 1:
      return reader.sizedLatin1()
    case 2:
      return integerOf(reader.sizedLatin1())
    case 3:
      return readList(reader, () => unpackReply(reader, depth + 1))
    case 4:
      new Uint8Array(number.buffer).set(reader.raw(8))
      return { double: number.getFloat64(0, true) }
    case 5:
      return { boolean: reader.u8() === 1 }
    case 6:
      return { noList: true }
  }
  const name = wrappers[type - wrapperFirst]
  const content = unpackReply(reader, depth + 1)
  const isString = name === 'status' || name === 'error' || name === 'verbatim' || name === 'encoded'
  if (name === undefined || (isString ? typeof content !== 'string' : !isList(content))) {
    throw new QuorateError('frame-malformed', 'a reply has an unknown type')
  }
  return (type === encodedType ? { encoded: content } : { [name]: content }) as Reply
}

function integerOf(digits: string): number | bigint {
  if (!/^-?[0-9]{1,40}$/.test(digits))
    throw new QuorateError('frame-malformed', 'a reply has a malformed integer')
  return Number.isSafeInteger(Number(digits)) ? Number(digits) : BigInt(digits)
}

function isList(reply: Reply): reply is readonly Reply[] {
  return Array.isArray(reply)
}

/** A list begins with its length, a varint. */
export function writeList<Item>(
  writer: ByteWriter,
  items: readonly Item[],
  write: (item: Item) => void,
): void {
  writer.varint(items.length)
  for (const item of items) write(item)
}

export function readList<Item>(reader: ByteReader, read: () => Item): Item[] {
  const items: Item[] = []
  for (let left = reader.varint(); left > 0; left--) items.push(read())
  return items
}
