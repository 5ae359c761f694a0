/**
 * Headers and trailers of requests: joins their frames to blocks, decodes these and checks the fields.
 *
 * Source: RFC 9113, sections 4.3 (blocks), 8.1 to 8.3 (fields).
 */
import { ConnectionError, http2Error } from './frame.ts'
import { fieldOf, type HeaderList, HpackDecoder, HpackError } from './hpack.ts'

/**
 * A request with a header list above the limit is refused, and the connection continues. Only a block that exceeds the limit
 * this many times ends the connection.
 */
const blockBytesPerListByte = 32
/** Frames allowed for one block: this many, and one more for each 4 KiB received. */
const frameCountBase = 17
const bytesPerFrame = 4_096

export interface HeaderBlock {
  readonly streamId: number
  readonly headers: HeaderList
  /** The first frame had END_STREAM. */
  readonly isEnd: boolean
}

/** A block that continues in the next frame. */
interface OpenBlock {
  readonly streamId: number
  readonly isEnd: boolean
  bytes: number
  frameCount: number
}

/** Joins HEADERS and CONTINUATION frames to header blocks and decodes them, frame by frame (section 4.3). */
export class HeaderBlocks {
  readonly #decoder: HpackDecoder
  readonly #blockBytesMax: number
  #open: OpenBlock | undefined

  constructor(listBytesMax: number) {
    this.#blockBytesMax = blockBytesPerListByte * listBytesMax
    this.#decoder = new HpackDecoder({ tableBytesMax: 4096, listBytesMax })
  }

  /** A block is incomplete: the next frame must be its CONTINUATION. */
  get isOpen(): boolean {
    return this.#open !== undefined
  }

  /** See `HpackDecoder.takeDroppedCount`. */
  takeDroppedCount(): number {
    return this.#decoder.takeDroppedCount()
  }

  /**
   * Handles a HEADERS frame. Returns undefined if the block continues in the next frame. `isWhole`: the frame has
   * END_HEADERS.
   */
  begin(streamId: number, part: Uint8Array, isEnd: boolean, isWhole: boolean): HeaderBlock | undefined {
    if (isWhole) return { streamId, headers: decodeOrEnd(() => this.#decoder.decode(part)), isEnd }
    this.#open = { streamId, isEnd, bytes: part.length, frameCount: 1 }
    decodeOrEnd(() => this.#decoder.decodePart(part, false))
    return undefined
  }

  continue(streamId: number, part: Uint8Array, isLast: boolean): HeaderBlock | undefined {
    const open = this.#open
    if (open === undefined || open.streamId !== streamId) {
      throw new ConnectionError(http2Error.protocolError, 'CONTINUATION without an open header block')
    }
    open.bytes += part.length
    open.frameCount++
    this.#checkSize(open)
    const headers = decodeOrEnd(() => this.#decoder.decodePart(part, isLast))
    if (headers === undefined) return undefined
    this.#open = undefined
    return { streamId, headers, isEnd: open.isEnd }
  }

  #checkSize({ bytes, frameCount }: OpenBlock): void {
    if (bytes > this.#blockBytesMax) {
      const text = `header block larger than ${this.#blockBytesMax} bytes`
      throw new ConnectionError(http2Error.enhanceYourCalm, text)
    }
    if (frameCount > frameCountBase + bytes / bytesPerFrame) {
      throw new ConnectionError(http2Error.enhanceYourCalm, 'header block in too many frames')
    }
  }
}

/** Runs `decode`. After an error the tables of both sides differ, so the connection has to end. */
function decodeOrEnd<Result>(decode: () => Result): Result {
  try {
    return decode()
  } catch (error) {
    if (!(error instanceof HpackError)) throw error
    throw new ConnectionError(http2Error.compressionError, error.message)
  }
}

const connectionFields: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
])
const requestPseudoFields: ReadonlySet<string> = new Set([':method', ':scheme', ':authority', ':path'])

/**
 * Returns why the headers are malformed, or undefined. The server resets the stream of a malformed request.
 *
 * Source: RFC 9113, sections 8.2 and 8.3.
 */
export function requestProblem(headers: HeaderList): string | undefined {
  const { fields } = headers
  const seen = new Set<string>()
  let isPastPseudo = false
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i] as string
    const value = fields[i + 1] as string
    if (!name.startsWith(':')) {
      isPastPseudo = true
      const problem = fieldProblem(name, value)
      if (problem !== undefined) return problem
      continue
    }
    if (isPastPseudo) return `${name} after a regular field`
    if (!requestPseudoFields.has(name)) return `${JSON.stringify(name)} is no pseudo-header of a request`
    if (seen.has(name)) return `${name} twice`
    if (!isFieldValue(value)) return `invalid value of ${name}`
    seen.add(name)
  }
  return missingProblem(headers, seen) ?? contentLengthProblem(fields)
}

/** Returns why the trailers of a request are malformed, or undefined (section 8.1). */
export function trailersProblem({ fields }: HeaderList): string | undefined {
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i] as string
    if (name.startsWith(':')) return `${JSON.stringify(name)} in trailers`
    const problem = fieldProblem(name, fields[i + 1] as string)
    if (problem !== undefined) return problem
  }
  return undefined
}

function missingProblem(headers: HeaderList, seen: ReadonlySet<string>): string | undefined {
  if (!seen.has(':method')) return 'no :method'
  if (fieldOf(headers, ':method') === 'CONNECT')
    return seen.has(':scheme') || seen.has(':path') ? 'CONNECT with a path' : undefined
  if (!seen.has(':scheme')) return 'no :scheme'
  if (!seen.has(':path')) return 'no :path'
  if (fieldOf(headers, ':path') === '') return 'an empty :path'
  return undefined
}

/** Returns why a field cannot be sent, or undefined (RFC 9113, sections 8.2.1 and 8.2.2). */
export function sentFieldProblem(name: string, value: string): string | undefined {
  const hasSpaceAround = isSpace(value.charCodeAt(0)) || isSpace(value.charCodeAt(value.length - 1))
  return fieldProblem(name, value) ?? (hasSpaceAround ? `${name} has spaces around its value` : undefined)
}

/** Returns why a received field is malformed. Spaces around its value are accepted, because gRPC clients may send them. */
function fieldProblem(name: string, value: string): string | undefined {
  if (!isFieldName(name)) return `invalid field name ${JSON.stringify(name)}`
  if (connectionFields.has(name)) return `${name} belongs to HTTP/1`
  if (name === 'te' && value !== 'trailers') return `te: ${JSON.stringify(value)}`
  if (!isFieldValue(value)) return `invalid value of ${name}`
  return undefined
}

/** A lower-case token (RFC 9110, section 5.6.2). */
function isFieldName(name: string): boolean {
  for (let i = 0; i < name.length; i++) {
    if (!isNameCharacter(name.charCodeAt(i))) return false
  }
  return name.length > 0
}

const nameCharacters: Uint8Array = characterTable("!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyz")

function isNameCharacter(code: number): boolean {
  return nameCharacters[code] === 1
}

function characterTable(characters: string): Uint8Array {
  const table = new Uint8Array(256)
  for (const character of characters) table[character.charCodeAt(0)] = 1
  return table
}

/** Contains no NUL, line feed or carriage return. */
function isFieldValue(value: string): boolean {
  for (let i = 0; i < value.length; i++) {
    const code = value.charCodeAt(i)
    if (code === 0 || code === 10 || code === 13) return false
  }
  return true
}

function isSpace(code: number): boolean {
  return code === 0x20 || code === 0x09
}

/** Returns the `content-length`, or undefined. The headers must have passed `requestProblem`. */
export function contentLength(headers: HeaderList): number | undefined {
  const value = fieldOf(headers, 'content-length')
  return value === undefined ? undefined : Number(value)
}

function contentLengthProblem(fields: readonly string[]): string | undefined {
  let found: string | undefined
  for (let i = 0; i < fields.length; i += 2) {
    if (fields[i] !== 'content-length') continue
    const value = fields[i + 1] as string
    if (!/^[0-9]{1,15}$/.test(value)) return `content-length: ${JSON.stringify(value)}`
    if (found !== undefined && found !== value) return 'two different content-length fields'
    found = value
  }
  return undefined
}
