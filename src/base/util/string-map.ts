/** V8 hashes a longer string by its length alone. A Map then compares it with each of its keys that has this length. */
const hashedSizeMax = 16_383
/** A Map throws when it needs room for more than 2^24 entries, and deleted ones take up to half of that. */
const entryCountMax = 2 ** 23

/** A node of a trie whose edges are pieces that V8 does hash. It stands for the long key that ends there. */
interface LongKey {
  readonly children: Map<string, LongKey>
  key: string | undefined
}

/**
 * A Map for keys that clients choose: each operation costs the length of its key, and there is no limit on the number of
 * entries. It iterates like a Map, also while it changes.
 */
export class StringMap<Value extends NonNullable<unknown>> implements Iterable<[string, Value]> {
  readonly #entries = new Map<string | LongKey, Value>()
  #longKeys: LongKey | undefined
  /** Holds the entries that were added after `#entries` was full. */
  #overflow: StringMap<Value> | undefined
  readonly #countMax: number

  /** `countMax` is for tests. */
  constructor(countMax: number = entryCountMax) {
    this.#countMax = countMax
  }

  get size(): number {
    return this.#entries.size + (this.#overflow?.size ?? 0)
  }

  get(key: string): Value | undefined {
    return this.#getOwn(key) ?? this.#overflow?.get(key)
  }

  has(key: string): boolean {
    return this.get(key) !== undefined
  }

  set(key: string, value: Value): this {
    const isFull = this.#overflow !== undefined || this.#entries.size >= this.#countMax
    if (isFull && this.#getOwn(key) === undefined) {
      this.#overflow ??= new StringMap(this.#countMax)
      this.#overflow.set(key, value)
    } else {
      this.#entries.set(key.length > hashedSizeMax ? this.#addLongKey(key) : key, value)
    }
    return this
  }

  /** Returns whether the key was there. */
  delete(key: string): boolean {
    const isDeleted = key.length > hashedSizeMax ? this.#deleteLongKey(key) : this.#entries.delete(key)
    return isDeleted || (this.#overflow?.delete(key) ?? false)
  }

  *[Symbol.iterator](): Generator<[string, Value], void, void> {
    for (const entry of this.#entries) {
      const [key, value] = entry
      yield typeof key === 'string' ? (entry as [string, Value]) : [key.key as string, value]
    }
    if (this.#overflow !== undefined) yield* this.#overflow
  }

  *keys(): Generator<string, void, void> {
    for (const [key] of this) yield key
  }

  *values(): Generator<Value, void, void> {
    for (const [, value] of this) yield value
  }

  #getOwn(key: string): Value | undefined {
    if (key.length <= hashedSizeMax) return this.#entries.get(key)
    let node = this.#longKeys
    for (const piece of piecesOf(key)) node = node?.children.get(piece)
    return node && this.#entries.get(node)
  }

  #addLongKey(key: string): LongKey {
    this.#longKeys ??= { children: new Map(), key: undefined }
    let node = this.#longKeys
    for (const piece of piecesOf(key)) {
      const child = node.children.get(piece) ?? { children: new Map(), key: undefined }
      node.children.set(piece, child)
      node = child
    }
    node.key = key
    return node
  }

  #deleteLongKey(key: string): boolean {
    const prune = (node: LongKey | undefined, at: number): boolean => {
      if (node === undefined) return false
      if (at >= key.length) {
        node.key = undefined
        return this.#entries.delete(node)
      }
      const piece = key.slice(at, at + hashedSizeMax)
      const child = node.children.get(piece)
      const isDeleted = prune(child, at + hashedSizeMax)
      if (child?.key === undefined && child?.children.size === 0) node.children.delete(piece)
      return isDeleted
    }
    return prune(this.#longKeys, 0)
  }
}

/** The Set that corresponds to `StringMap`. */
export class StringSet implements Iterable<string> {
  readonly #members = new StringMap<true>()

  constructor(members: Iterable<string> = []) {
    for (const member of members) this.add(member)
  }

  get size(): number {
    return this.#members.size
  }

  has(member: string): boolean {
    return this.#members.has(member)
  }

  add(member: string): this {
    this.#members.set(member, true)
    return this
  }

  /** Returns whether the member was there. */
  delete(member: string): boolean {
    return this.#members.delete(member)
  }

  [Symbol.iterator](): Iterator<string> {
    return this.#members.keys()
  }
}

function* piecesOf(key: string): Iterable<string> {
  for (let at = 0; at < key.length; at += hashedSizeMax) yield key.slice(at, at + hashedSizeMax)
}
