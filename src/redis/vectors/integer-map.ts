const shardCount = 251
const unshardedSizeMax = 2_048

/** A map with integer keys. A large `Map` pauses for tens of milliseconds when it grows, so this one divides into shards. */
export class IntegerMap<Value> {
  size = 0
  #shards: Map<number, Value>[] = [new Map()]

  get(key: number): Value | undefined {
    return this.#shardOf(key).get(key)
  }

  set(key: number, value: Value): void {
    const shard = this.#shardOf(key)
    const sizeBefore = shard.size
    this.size += shard.set(key, value).size - sizeBefore
    if (this.#shards.length > 1 || this.size <= unshardedSizeMax) return
    this.#shards = Array.from({ length: shardCount }, () => new Map())
    for (const [movedKey, moved] of shard) this.#shardOf(movedKey).set(movedKey, moved)
  }

  delete(key: number): void {
    if (this.#shardOf(key).delete(key)) this.size--
  }

  #shardOf(key: number): Map<number, Value> {
    return this.#shards[this.#shards.length === 1 ? 0 : (key >>> 0) % shardCount] as Map<number, Value>
  }
}
