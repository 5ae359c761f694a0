import {
  assert,
  ByteWriter,
  bytesFromLatin1,
  copyBytes,
  latin1FromBytes,
  putLatin1,
} from '../../base/util/index.ts'
import { checked, checksumBytes, Damage, type Folder, firstWhere, writeChecked } from './folder.ts'
import type { Entry, Layer } from './layers.ts'

/** The size at which a block ends. One read fetches one block. */
const blockBytes = 4_096
const appendBytes = 256 * 1024
/** The settings of the Bloom filter, which errs for about one key in a hundred. */
const filter = { bitsPerKey: 10, probes: 6 } as const
const tombstoneSize = 0xff_ffff
/** The head of an entry: `u24 key size | u24 value size`. */
const headBytes = 6

/** What the head of a store says about a run. The sizes include checksums. */
export interface RunShape {
  readonly file: number
  readonly count: number
  readonly blockCount: number
  readonly dataBytes: number
  readonly indexBytes: number
  readonly filterBytes: number
}

/** An immutable file of sorted entries. Only its index and its Bloom filter are in memory. */
export class Run implements Layer {
  readonly shape: RunShape
  readonly count: number
  readonly #folder: Folder
  readonly #filter: Uint8Array
  /** The index has an entry for each block. Its key sorts after all keys of earlier blocks, and its value is the block's size. */
  readonly #index: string
  /** For each block: where its entry is in the index, and where it is in the file. */
  readonly #entries: Uint32Array
  readonly #positions: Float64Array
  #last = { number: -1, block: '' }

  /** Loads the index and the filter. Throws `Damage`, as all reads do. */
  constructor(folder: Folder, shape: RunShape) {
    const { blockCount, dataBytes, indexBytes, filterBytes } = shape
    this.shape = shape
    this.count = shape.count
    this.#folder = folder
    const index = latin1FromBytes(this.#read(dataBytes, indexBytes))
    this.#index = index
    this.#filter = copyBytes(this.#read(dataBytes + indexBytes, filterBytes))
    this.#entries = new Uint32Array(blockCount)
    this.#positions = new Float64Array(blockCount + 1)
    for (let [i, at, position] = [0, 0, 0]; i < blockCount; i++, at = nextAt(index, at)) {
      position += Number(valueAt(index, at))
      this.#entries[i] = at
      this.#positions[i + 1] = position
    }
  }

  /** Writes sorted entries, at most `countMax`, into a new file. Other work can run between the appends. */
  static async write(folder: Folder, file: number, entries: Iterable<Entry>, countMax: number): Promise<Run> {
    const bits = new Uint8Array(Math.ceil((countMax * filter.bitsPerKey) / 8) + 1)
    const index = new ByteWriter()
    let out = new ByteWriter()
    let [count, blockCount, position, appended] = [0, 0, 0, 0]
    let [block, separator, lastKey] = ['', '', '']
    const add = (bytes: Uint8Array): number => {
      writeChecked(out, bytes, seedOf(file, position))
      position += bytes.length + checksumBytes
      return bytes.length + checksumBytes
    }
    const endBlock = (): void => {
      index.raw(bytesOf(textOf(separator, String(add(bytesOf(block))))))
      block = ''
      blockCount++
    }
    for (const [key, value] of entries) {
      assert(count === 0 || key > lastKey, 'a run has each key once, in order')
      if (block === '') separator = separatorOf(lastKey, key)
      block += textOf(key, value)
      lastKey = key
      count++
      for (let i = 0, hash = hashOf(key); i < filter.probes; i++) {
        const bit = bitOf(hash, i, bits)
        bits[bit >>> 3] = (bits[bit >>> 3] as number) | (1 << (bit & 7))
      }
      if (block.length >= blockBytes) endBlock()
      if (position - appended < appendBytes) continue
      await folder.append(String(file), out.copy())
      out = new ByteWriter()
      appended = position
    }
    if (block !== '') endBlock()
    const sizes = { dataBytes: position, indexBytes: add(index.copy()), filterBytes: add(bits) }
    await folder.append(String(file), out.copy())
    return new Run(folder, { file, count, blockCount, ...sizes })
  }

  mayHave(hash: number): boolean {
    for (let i = 0; i < filter.probes; i++) {
      const bit = bitOf(hash, i, this.#filter)
      if (((this.#filter[bit >>> 3] as number) & (1 << (bit & 7))) === 0) return false
    }
    return true
  }

  get(key: string, hash: number): string | null | undefined {
    if (!this.mayHave(hash)) return undefined
    const block = this.#block(this.#blockOf(key))
    for (let at = 0; at < block.length; at = nextAt(block, at))
      if (sizeAt(block, at) === key.length && block.startsWith(key, at + headBytes)) return valueAt(block, at)
    return undefined
  }

  *from(first: string): Generator<Entry, undefined> {
    for (let number = this.#blockOf(first); number < this.shape.blockCount; number++) {
      const block = this.#block(number)
      for (let at = 0; at < block.length; at = nextAt(block, at)) {
        const key = keyAt(block, at)
        if (key >= first) yield [key, valueAt(block, at)]
      }
    }
  }

  #blockOf(key: string): number {
    const isAfter = (i: number): boolean => keyAt(this.#index, this.#entries[i] as number) > key
    return Math.max(0, firstWhere(this.shape.blockCount, isAfter) - 1)
  }

  #block(number: number): string {
    if (this.#last.number !== number) {
      const [start, end] = [this.#positions[number] as number, this.#positions[number + 1] as number]
      this.#last = { number, block: latin1FromBytes(this.#read(start, end - start)) }
    }
    return this.#last.block
  }

  #read(position: number, size: number): Uint8Array {
    const bytes = this.#folder.read(String(this.shape.file), position, size)
    if (bytes.length !== size) throw new Damage()
    return checked(bytes, seedOf(this.shape.file, position))
  }
}

/** FNV-1a, and a last mix for its weak low bits. */
export function hashOf(key: string): number {
  let hash = 0x811c_9dc5 | 0
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x0100_0193)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b)
  return hash ^ (hash >>> 13)
}

function bitOf(hash: number, probe: number, bits: Uint8Array): number {
  return ((hash + Math.imul(probe, (hash >>> 17) | (hash << 15))) >>> 1) % (8 * bits.length)
}

function seedOf(file: number, position: number): number {
  return Math.imul(file, 0x9e37_79b1) ^ position
}

/** Returns the shortest prefix of `key` that sorts after `previous`. */
function separatorOf(previous: string, key: string): string {
  let size = 0
  while (size < previous.length && previous[size] === key[size]) size++
  return key.slice(0, size + 1)
}

let scratch = new Uint8Array(0)

/**
 * Returns the text as bytes, which are valid until the next call. The buffer is reused, because allocating takes longer than
 * filling.
 */
function bytesOf(text: string): Uint8Array {
  if (text.length > appendBytes) return bytesFromLatin1(text)
  if (scratch.length === 0) scratch = new Uint8Array(appendBytes)
  putLatin1(scratch, 0, text)
  return scratch.subarray(0, text.length)
}

function textOf(key: string, value: string | null): string {
  const [k, v] = [key.length, value?.length ?? tombstoneSize]
  assert(k < tombstoneSize && (value === null || v < tombstoneSize), 'an entry of the state is below 16 MiB')
  const head = String.fromCharCode(k >> 16, (k >> 8) & 255, k & 255, v >> 16, (v >> 8) & 255, v & 255)
  return head + key + (value ?? '')
}

function sizeAt(block: string, at: number): number {
  return (block.charCodeAt(at) << 16) | (block.charCodeAt(at + 1) << 8) | block.charCodeAt(at + 2)
}

function keyAt(block: string, at: number): string {
  return block.slice(at + headBytes, at + headBytes + sizeAt(block, at))
}

function valueAt(block: string, at: number): string | null {
  const [start, size] = [at + headBytes + sizeAt(block, at), sizeAt(block, at + 3)]
  return size === tombstoneSize ? null : block.slice(start, start + size)
}

function nextAt(block: string, at: number): number {
  const size = sizeAt(block, at + 3)
  return at + headBytes + sizeAt(block, at) + (size === tombstoneSize ? 0 : size)
}
