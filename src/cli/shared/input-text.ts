// Text that users pass in files and on standard input, as editors and shells of all systems save it.
import { markedEncodingOf } from '../../base/platform/index.ts'
import { QuorateError, systemCodeOf } from '../../base/util/index.ts'

const lineBytesMax = 128 * 1024 * 1024
const lineFeed = 10
const carriageReturn = 13
/** The size of the byte order mark of UTF-8, which is the longest. */
const utf8MarkBytes = 3

type Chunks = AsyncIterable<Buffer>

/**
 * The lines without their LF or CRLF, and without a byte order mark. UTF-16 with a mark becomes UTF-8; all other bytes stay as
 * they are. Ends also when the input is destroyed. Errors: `request-too-large`, `invalid-argument`.
 */
export async function* linesOf(input: Chunks): AsyncGenerator<Buffer, void, undefined> {
  let parts: Buffer[] = []
  let bytes = 0
  for await (const chunk of withoutMark(untilClosed(input))) {
    let start = 0
    for (let end = chunk.indexOf(lineFeed); end >= 0; end = chunk.indexOf(lineFeed, start)) {
      const rest = chunk.subarray(start, end)
      const line = parts.length === 0 ? rest : Buffer.concat([...parts, rest])
      yield line.at(-1) === carriageReturn ? line.subarray(0, -1) : line
      parts = []
      bytes = 0
      start = end + 1
    }
    if (start === chunk.length) continue
    parts.push(chunk.subarray(start))
    bytes += chunk.length - start
    if (bytes > lineBytesMax)
      throw new QuorateError('request-too-large', `a line is longer than ${lineBytesMax} bytes`)
  }
  if (parts.length > 0) yield Buffer.concat(parts)
}

/** All bytes of standard input. Error: `request-too-large`. */
export async function readInput(): Promise<Buffer> {
  const parts: Buffer[] = []
  let bytes = 0
  for await (const part of process.stdin) {
    parts.push(part)
    bytes += part.length
    if (bytes > lineBytesMax)
      throw new QuorateError('request-too-large', `the input is longer than ${lineBytesMax} bytes`)
  }
  return Buffer.concat(parts)
}

async function* withoutMark(input: Chunks): Chunks {
  /** The first bytes, held until they are enough to detect a byte order mark. A complete line is never held. */
  let head: Buffer | undefined = Buffer.alloc(0)
  let convert = (bytes: Buffer | undefined): Buffer => bytes ?? Buffer.alloc(0)
  for await (let chunk of input) {
    if (head !== undefined) {
      head = Buffer.concat([head, chunk])
      if (head.length < utf8MarkBytes && !head.includes(lineFeed)) continue
      const encoding = markedEncodingOf(head)
      if (encoding?.startsWith('utf-16')) convert = converterFrom(encoding)
      chunk = encoding === 'utf-8' ? head.subarray(utf8MarkBytes) : head
      head = undefined
    }
    yield convert(chunk)
  }
  yield convert(head)
}

/** Returns a function that converts the next bytes to UTF-8. Undefined is the end of the text. */
function converterFrom(encoding: string): (bytes: Buffer | undefined) => Buffer {
  const decoder = new TextDecoder(encoding, { fatal: true })
  return (bytes) => {
    try {
      return Buffer.from(decoder.decode(bytes, { stream: bytes !== undefined }))
    } catch {
      throw new QuorateError(
        'invalid-argument',
        'the input begins with the mark of UTF-16, but is not UTF-16',
      )
    }
  }
}

async function* untilClosed(input: Chunks): Chunks {
  try {
    yield* input
  } catch (error) {
    if (systemCodeOf(error) !== 'ERR_STREAM_PREMATURE_CLOSE') throw error
  }
}
