import { present, utf8Decode } from '../../base/util/index.ts'

/** How bytes appear in JSON: as they are, or inside of a string, escaped or as base64. The first two need valid UTF-8. */
export type Format = 'json' | 'text' | 'base64'

/** A multiple of three, so that only the last piece of base64 has padding. */
const pieceBytes = 3 * 64 * 1024

interface LongValue {
  readonly bytes: Uint8Array
  readonly format: Format
}

/**
 * The JSON of a response, in pieces. A long value is converted only when its pieces are read, as fast as the client takes them.
 * At once, that would stop the event loop, and escapes can take six times the memory of the bytes.
 */
export class JsonPieces implements Iterable<string> {
  /** About how much memory the pieces take. The whole JSON may be longer. */
  heldBytes = 0
  readonly #parts: (string | LongValue)[] = []
  /** The texts of the next part. */
  #open: string[] = []
  #openSize = 0

  add(text: string): void {
    this.#open.push(text)
    this.#openSize += text.length
    this.heldBytes += text.length
    if (this.#openSize >= pieceBytes) this.#closePart()
  }

  /** Keeps no reference to the bytes. The caller adds the quotes of a string. */
  addBytes(bytes: Uint8Array, format: Format): void {
    if (bytes.length <= pieceBytes) this.add(convert(bytes, format))
    else {
      this.#closePart()
      this.#parts.push({ bytes: new Uint8Array(bytes), format })
      this.heldBytes += bytes.length
    }
  }

  *[Symbol.iterator](): Generator<string, void, void> {
    this.#closePart()
    for (const part of this.#parts) {
      if (typeof part === 'string') yield part
      else yield* piecesOf(part)
    }
  }

  #closePart(): void {
    if (this.#openSize > 0) this.#parts.push(this.#open.join(''))
    this.#open = []
    this.#openSize = 0
  }
}

function* piecesOf({ bytes, format }: LongValue): Generator<string, void, void> {
  for (let start = 0; start < bytes.length;) {
    let end = start + pieceBytes
    while (format !== 'base64' && continuesCharacter(bytes[end])) end++
    yield convert(bytes.subarray(start, end), format)
    start = end
  }
}

function continuesCharacter(byte = 0): boolean {
  return (byte & 0xc0) === 0x80
}

function convert(bytes: Uint8Array, format: Format): string {
  if (format === 'base64') return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64')
  const text = present(utf8Decode(bytes), 'the bytes are UTF-8')
  return format === 'json' ? text : JSON.stringify(text).slice(1, -1)
}
