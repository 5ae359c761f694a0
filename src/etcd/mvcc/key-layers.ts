import { assert, equalBytes, present } from '../../base/util/index.ts'
import type { KeyIndex } from './key-index.ts'
import {
  encodeKey,
  encodeLink,
  historyKey,
  type KeyBounds,
  linkChild,
  rowKeyOfHistory,
  writeU32BigEndian,
} from './rows.ts'
import { prefixRange, type Tables } from './tables.ts'

/**
 * Row keys for encoded keys of any length, although the store limits the size of its keys.
 *
 * An encoded key of up to `spanSize` bytes is its own row key. The first `spanSize` bytes of a longer one are the key
 * of a *link row*, which names a *layer*. The rest is stored in that layer in the same way.
 *
 * Rows of a layer other than the root begin with two zero bytes, which no encoded key does, and the number of the
 * layer. So the rows of each layer sort as the encoded keys do, and a scan that follows each link visits all keys in
 * order.
 *
 * Layer numbers belong to this replica. They are in no digest and no snapshot. The structure is that of Masstree (Mao,
 * Kohler, Morris 2012) with spans of 1,900 bytes instead of eight.
 */
export const spanSize = 1900
export const rootLayer = 0
const layerTagSize = 6

/** Lower bound of the root layer's rows: below every encoded key, and above the rows of all other layers. */
export const firstOfRoot: Uint8Array = Uint8Array.of(0, 1)

/** Prefix of all rows of a layer. */
export function layerTag(layer: number): Uint8Array {
  if (layer === rootLayer) return new Uint8Array(0)
  const tag = new Uint8Array(layerTagSize)
  writeU32BigEndian(tag, 2, layer)
  return tag
}

export class KeyLayers {
  /** Number of the next layer. Stored in the meta row. */
  nextLayer = 1
  readonly #tables: Tables
  readonly #index: KeyIndex

  constructor(tables: Tables, index: KeyIndex) {
    this.#tables = tables
    this.#index = index
  }

  /**
   * Returns the row key, or undefined when one of its layers does not exist. Then the store has no row for this key.
   */
  find(encodedKey: Uint8Array): Uint8Array | undefined {
    return encodedKey.length <= spanSize ? encodedKey : this.#descend(encodedKey, false)
  }

  /** Returns the row key and creates missing layers. */
  findOrCreate(encodedKey: Uint8Array): Uint8Array {
    if (encodedKey.length <= spanSize) return encodedKey
    return present(this.#descend(encodedKey, true), 'missing layers are created')
  }

  /**
   * Removes empty layers on the path to `key`. Called after a row of the key was removed. A live key keeps its layers,
   * because the row that attaches it to a lease contains its row key.
   */
  prune(key: Uint8Array): void {
    const encodedKey = encodeKey(key)
    if (encodedKey.length <= spanSize) return
    const links: { key: Uint8Array; row: Uint8Array; prefix: Uint8Array }[] = []
    let tag = layerTag(rootLayer)
    for (let at = 0; encodedKey.length - at > spanSize; at += spanSize) {
      const linkKey = tagged(tag, encodedKey.subarray(at, at + spanSize))
      const row = this.#tables.get('links', linkKey)
      if (row === undefined) break
      links.push({ key: linkKey, row, prefix: encodedKey.subarray(0, at + spanSize) })
      tag = layerTag(linkChild(row))
    }
    for (const link of links.reverse()) {
      if (this.#index.count(prefixBounds(link.prefix)) > 0 || !this.#isEmpty(linkChild(link.row))) return
      this.#tables.delete('links', link.key, link.row)
    }
  }

  #isEmpty(layer: number): boolean {
    const range = { ...prefixRange(layerTag(layer)), limit: 1 }
    for (const _ of this.#tables.range('links', range)) return false
    for (const _ of this.#tables.range('history', range)) return false
    return true
  }

  #descend(encodedKey: Uint8Array, create: boolean): Uint8Array | undefined {
    let tag = layerTag(rootLayer)
    let at = 0
    for (; encodedKey.length - at > spanSize; at += spanSize) {
      const linkKey = tagged(tag, encodedKey.subarray(at, at + spanSize))
      let row = this.#tables.get('links', linkKey)
      if (row === undefined) {
        if (!create) return undefined
        assert(this.nextLayer < 0xffff_ffff, 'layer numbers have 32 bits')
        row = encodeLink(this.nextLayer++)
        this.#tables.put('links', linkKey, row, undefined)
      }
      tag = layerTag(linkChild(row))
    }
    return tagged(tag, encodedKey.subarray(at))
  }
}

function prefixBounds(prefix: Uint8Array): KeyBounds {
  return { first: prefix, end: prefixRange(prefix).end }
}

export function tagged(tag: Uint8Array, rest: Uint8Array): Uint8Array {
  const key = new Uint8Array(tag.length + rest.length)
  key.set(tag)
  key.set(rest, tag.length)
  return key
}

/** Tells whether a row of `history` belongs to the row key. */
export function isHistoryOf(historyRowKey: Uint8Array, rowKey: Uint8Array): boolean {
  return equalBytes(rowKeyOfHistory(historyRowKey), rowKey)
}

/** Upper bound of the rows of one key in `history`. */
export function historyEnd(rowKey: Uint8Array): Uint8Array {
  return historyKey(rowKey, Number.MAX_SAFE_INTEGER, 0xffff_ffff)
}
