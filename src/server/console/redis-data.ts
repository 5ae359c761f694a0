/** The responses below /page/redis/. The server and the program in the browser share these types. Bytes are base64. */

/** The response of /page/redis/databases. */
export interface RedisDatabases {
  readonly databases: readonly RedisDatabase[]
  /** `maxmemory` in bytes, or else the memory budget of this node, and `maxmemory-policy`. */
  readonly memoryBytesMax: number
  readonly policy: string
}

export interface RedisDatabase {
  /** "0" to "15", or "sharded". */
  readonly name: string
  readonly mode: 'consistent' | 'always-writable'
  /** Absent if the user may not read all keys, or if the database does not respond. */
  readonly keyCount?: number
}

/** The response of /page/redis/keys: what one step of a scan has found. The counts of all steps add up. */
export interface RedisLevel {
  /** Their names end with ":". */
  readonly folders: readonly { readonly name: string; readonly count: number }[]
  readonly keys: readonly RedisKey[]
  /** Keys that match and are in neither list: too many share a slot, or their names are too long for an address. */
  readonly omittedCount: number
  /** Where the next step begins. Absent after the last one. */
  readonly next?: string
  /** The share of the database that has been scanned, from 0 to 1. */
  readonly progress: number
}

export interface RedisKey {
  readonly key: string
  /** As TYPE names it. */
  readonly type: string
  /** Absent: it does not expire. */
  readonly ttlMs?: number
  /** An estimate of its memory. */
  readonly bytes: number
  /** The bytes of a string, or the number of elements. */
  readonly length: number
}

/** The response of /page/redis/value is one page of a value, or null if the key does not exist. */
export interface RedisValue extends RedisKey {
  /**
   * The cells of a row by type. string: bytes. hash: field, value. list: index, element. set: member. zset: member, score.
   * stream, the newest first: id, number of fields, and the first fields with their values. ReJSON-RL: path, JSON text.
   */
  readonly rows: readonly (readonly RedisCell[])[]
  /** Where the next page begins. Absent on the last one. */
  readonly next?: string
  /** The first consumer groups of a stream. */
  readonly groups: readonly RedisStreamGroup[]
}

export interface RedisCell {
  /** The content, which is cut if it is long. `size` is that of the whole. */
  readonly value: string
  readonly size: number
}

export interface RedisStreamGroup {
  readonly name: string
  readonly consumerCount: number
  readonly pendingCount: number
  readonly lastId: string
  /** Absent if deleted entries make it unknown. */
  readonly lag?: number
}

/** The response of /page/redis/search: one step of the search in all databases for names that contain a text, in any case. */
export interface RedisMatches {
  readonly keys: readonly { readonly database: string; readonly key: string; readonly type: string }[]
  /** Where the next step begins. Absent after the last one. */
  readonly next?: string
  /** What was left out, in a sentence. */
  readonly gap?: string
}

/** The response of /page/redis/slow: the slow logs of the nodes that respond, the newest entry first. */
export interface RedisSlowLog {
  /** `slowlog-log-slower-than`. Negative: the log is off. */
  readonly thresholdMs: number
  readonly entries: readonly {
    /** Seconds since 1970. */
    readonly second: number
    readonly durationMs: number
    readonly args: readonly string[]
    /** The address of the client, and its name. */
    readonly client: string
    /** The node that has run the command. */
    readonly node: string
    readonly isSharded: boolean
  }[]
}
