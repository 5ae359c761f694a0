import { ByteReader, emptyBytes, latin1FromRange } from '../../base/util/index.ts'
import {
  codeMask,
  type Effect,
  type EffectKind,
  formatVersion,
  inlineSizeMax,
  layouts,
  malformed,
  pieceCode,
  type Scalar,
  sameKeyFlag,
  unsupported,
  valueFlag,
} from './effects.ts'

/** The parts of an effect that can be long texts, with the numbers by which a piece of such a text names them. */
export const places = { key: 0, field: 1, value: 2 } as const
export type Place = typeof places.field | typeof places.value

/** A copy of `layouts` in which each object has all properties, because V8 reads from objects of one shape much faster. */
const shapes = layouts.map(({ kind, field, value, isValueOptional }) => ({
  kind,
  field,
  value,
  isValueOptional,
}))
type Shape = (typeof shapes)[number]

/** The numbers of each row in `#rows`: the effect's head byte, its database, and the first and end offsets of field and value. */
const rowSize = 6
const doubleSize = 8
/** A varint below this is one byte. */
const shortSizeEnd = 0x80
/** Takes the place of the first offset for a text that has come in pieces. */
const inPieces = -1
const noNumbers: DataView = new DataView(emptyBytes.buffer)

/**
 * Decodes chunks in their order. It finds the effects of a chunk without making an object for each, or strings of their fields
 * and values. Between two chunks, it keeps only the pieces of a long string.
 */
export class EffectDecoder {
  /** The last chunk and the number of its effects, which are called rows. */
  bytes: Uint8Array = emptyBytes
  count = 0
  /** The key of each row. */
  keys: string[] = []
  #numbers = noNumbers
  #rows = new Int32Array(16 * rowSize)
  /** The texts that have come in pieces, by the index of their first offset in `#rows`. */
  readonly #longTexts = new Map<number, string>()
  /** The pieces so far of the next effect's key, field and value. */
  readonly #pieces = ['', '', '']

  /** Returns the effects of a chunk as objects. Errors: frame-malformed, format-unsupported. */
  decode(chunk: Uint8Array): Effect[] {
    this.read(chunk)
    const effects = this.keys.map((_, row) => this.effectAt(row))
    this.forget()
    return effects
  }

  /** Makes the chunk's effects the rows. Errors: those of `decode`. */
  read(chunk: Uint8Array): void {
    this.forget()
    if (new ByteReader(chunk).u8() !== formatVersion) throw unsupported('version')
    this.bytes = chunk
    this.#numbers = new DataView(chunk.buffer, chunk.byteOffset, chunk.length)
    for (let at = 1; at < chunk.length;)
      at = chunk[at] === pieceCode ? this.#readPiece(at + 1) : this.#readEffect(at)
  }

  /** Drops all references to the chunk. */
  forget(): void {
    this.bytes = emptyBytes
    this.#numbers = noNumbers
    this.count = 0
    this.keys = []
    if (this.#longTexts.size > 0) this.#longTexts.clear()
  }

  kindAt(row: number): EffectKind {
    return this.#shapeAt(row).kind
  }

  databaseAt(row: number): number {
    return this.#rows[row * rowSize + 1] as number
  }

  hasValueAt(row: number): boolean {
    return ((this.#rows[row * rowSize] as number) & valueFlag) !== 0
  }

  /** Whether the row is marked as having the same key as the row before. */
  continuesAt(row: number): boolean {
    return row < this.count && ((this.#rows[row * rowSize] as number) & sameKeyFlag) !== 0
  }

  /** The offset of a field or value in `bytes`. Only for a text of up to `inlineSizeMax` bytes. */
  firstOf(row: number, place: Place): number {
    return this.#rows[row * rowSize + 2 * place] as number
  }

  sizeOf(row: number, place: Place): number {
    return (this.#rows[row * rowSize + 2 * place + 1] as number) - this.firstOf(row, place)
  }

  numberAt(row: number, place: Place): number {
    return this.#numbers.getFloat64(this.firstOf(row, place), true)
  }

  textAt(row: number, place: Place): string {
    const first = this.firstOf(row, place)
    if (first === inPieces) return this.#longTexts.get(row * rowSize + 2 * place) as string
    return latin1FromRange(this.bytes, first, first + this.sizeOf(row, place))
  }

  hasTextAt(row: number, place: Place, text: string): boolean {
    const first = this.firstOf(row, place)
    if (this.sizeOf(row, place) !== text.length || first === inPieces) return false
    for (let i = 0; i < text.length; i++) if (this.bytes[first + i] !== text.charCodeAt(i)) return false
    return true
  }

  effectAt(row: number): Effect {
    const { kind, field, value } = this.#shapeAt(row)
    return {
      kind,
      database: this.databaseAt(row),
      key: this.keys[row] as string,
      field: field === undefined ? '' : this.#scalarAt(row, places.field, field),
      value: this.hasValueAt(row) ? this.#scalarAt(row, places.value, value) : undefined,
    }
  }

  #shapeAt(row: number): Shape {
    return shapes[(this.#rows[row * rowSize] as number) & codeMask] as Shape
  }

  #scalarAt(row: number, place: Place, type: Shape['value']): Scalar {
    return type === 'text' ? this.textAt(row, place) : this.numberAt(row, place)
  }

  /** This and the next methods return the offset after what they have read. */
  #readEffect(first: number): number {
    const { bytes, keys, count: row } = this
    const head = bytes[first] as number
    const shape = shapes[head & codeMask]
    if (shape === undefined) throw unsupported('kind')
    const hasValue = (head & valueFlag) !== 0
    if (hasValue !== (shape.value !== undefined) && !shape.isValueOptional)
      throw malformed('a wrong value flag')
    if (row * rowSize === this.#rows.length) this.#growRows()
    const rows = this.#rows
    let at = first + 1
    rows[row * rowSize] = head
    if ((head & sameKeyFlag) === 0) {
      rows[row * rowSize + 1] = bytes[at] as number
      at = this.#readKey(at + 1)
    } else {
      if (row === 0) throw malformed('no first key')
      rows[row * rowSize + 1] = rows[(row - 1) * rowSize + 1] as number
      keys.push(keys[row - 1] as string)
    }
    if (shape.field !== undefined) at = this.#readScalar(at, row, places.field, shape.field)
    if (hasValue) at = this.#readScalar(at, row, places.value, shape.value)
    this.count++
    return at
  }

  #readKey(first: number): number {
    const reader = new ByteReader(this.bytes, first)
    const size = reader.varint()
    if (size > inlineSizeMax) this.keys.push(this.#takePieces(places.key, size))
    else {
      reader.skip(size)
      this.keys.push(latin1FromRange(this.bytes, reader.position - size, reader.position))
    }
    return reader.position
  }

  #readScalar(first: number, row: number, place: Place, type: Shape['value']): number {
    const { bytes } = this
    const size = first < bytes.length ? (bytes[first] as number) : shortSizeEnd
    if (type !== 'text' || size >= shortSizeEnd || first + size >= bytes.length)
      return this.#readAnyScalar(first, row, place, type)
    this.#rows[row * rowSize + 2 * place] = first + 1
    this.#rows[row * rowSize + 2 * place + 1] = first + 1 + size
    return first + 1 + size
  }

  #readAnyScalar(at: number, row: number, place: Place, type: Shape['value']): number {
    const reader = new ByteReader(this.bytes, at)
    const index = row * rowSize + 2 * place
    const size = type === 'text' ? reader.varint() : doubleSize
    const first = size > inlineSizeMax ? inPieces : reader.position
    if (first === inPieces) this.#longTexts.set(index, this.#takePieces(place, size))
    else reader.skip(size)
    this.#rows[index] = first
    this.#rows[index + 1] = first + size
    if (type !== 'text' && Number.isNaN(this.numberAt(row, place))) throw malformed('NaN')
    return reader.position
  }

  #readPiece(first: number): number {
    const reader = new ByteReader(this.bytes, first)
    const [place, offset] = [reader.u8(), reader.varint()]
    const before = offset === 0 ? '' : this.#pieces[place]
    if (place >= this.#pieces.length || before?.length !== offset) throw malformed('a piece out of order')
    this.#pieces[place] = before + reader.sizedLatin1()
    return reader.position
  }

  #takePieces(place: number, size: number): string {
    const text = this.#pieces[place]
    if (text?.length !== size) throw malformed('a long string without its pieces')
    this.#pieces[place] = ''
    return text
  }

  #growRows(): void {
    const rows = new Int32Array(2 * this.#rows.length)
    rows.set(this.#rows)
    this.#rows = rows
  }
}

/** Decodes chunks lazily into their effects. Errors: those of `EffectDecoder.decode`. */
export function* effectsInChunks(chunks: Iterable<Uint8Array>): Iterable<Effect> {
  const decoder = new EffectDecoder()
  for (const chunk of chunks) yield* decoder.decode(chunk)
}
