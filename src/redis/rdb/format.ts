import { QuorateError } from '../../base/util/index.ts'

export type ValueType = 'string' | 'list' | 'set' | 'sortedSet' | 'hash' | 'stream' | 'json'

/**
 * A field of a hash. In this file, times are Unix milliseconds, Infinity is never, and stream ids look like `1700000000000-0`.
 */
export interface Field {
  readonly field: string
  readonly value: string
  readonly expiresAt: number
}

export interface Entry {
  readonly id: string
  /** Alternating names and values. */
  readonly fields: readonly string[]
}

export interface StreamState {
  readonly lastId: string
  readonly addedCount: number
  readonly deletedId: string
}

export interface Pending {
  readonly id: string
  readonly atMs: number
  readonly count: number
}

export interface Consumer {
  readonly name: string
  readonly seenMs: number
  /** When the consumer last got an entry. Undefined if it never did. */
  readonly activeMs: number | undefined
  readonly pending: readonly Pending[]
}

export interface Group {
  readonly name: string
  readonly lastId: string
  /** The number of entries that the group has read. Undefined if unknown. */
  readonly readCount: number | undefined
  readonly consumers: readonly Consumer[]
  /** The pending entries that XNACK has released, the earliest first. */
  readonly released: readonly Pending[]
}

/** The idempotent ids of one producer with their entries, the oldest first. */
export interface Producer {
  readonly name: string
  readonly ids: readonly (readonly [idempotentId: string, id: string])[]
}

/** The state of XADD IDMP. */
export interface Deduplication {
  readonly seconds: number
  /** The most idempotent ids that are kept for each producer. */
  readonly countMax: number
  readonly addedCount: number
  readonly duplicateCount: number
  readonly producers: readonly Producer[]
}

/** The state of a stream that has never used XADD IDMP. */
export const noDeduplication: Deduplication = {
  seconds: 100,
  countMax: 100,
  addedCount: 0,
  duplicateCount: 0,
  producers: [],
}

/** What the reader emits for a value. A stream has its entries, its state, its groups, and perhaps its deduplication. */
export type Part =
  | { readonly kind: 'string' | 'element' | 'member'; readonly value: string }
  /** The JSON text of a whole document. The reader does not check it. */
  | { readonly kind: 'document'; readonly value: string }
  | { readonly kind: 'scored'; readonly member: string; readonly score: number }
  | ({ readonly kind: 'field' } & Field)
  | ({ readonly kind: 'entry' } & Entry)
  | ({ readonly kind: 'state' } & StreamState)
  | ({ readonly kind: 'group' } & Group)
  | ({ readonly kind: 'deduplication' } & Deduplication)

export type Emit = (part: Part) => void

interface Collection<Type extends ValueType, Item> {
  readonly type: Type
  readonly count: number
  readonly items: Iterable<Item>
}

export interface StreamValue extends Collection<'stream', Entry>, StreamState {
  readonly groups: readonly Group[]
  readonly deduplication: Deduplication | undefined
}

/** A value as the writer takes it. The writer iterates over `items` once, and only as far as its output is consumed. */
export type Value =
  | { readonly type: 'string'; readonly value: string }
  | { readonly type: 'json'; readonly value: string }
  | Collection<'list' | 'set', string>
  | Collection<'sortedSet', readonly [member: string, score: number]>
  | (Collection<'hash', Field> & { readonly firstExpiry: number })
  | StreamValue

/** The first byte of a value. */
export const codes = {
  string: 0,
  list: 1,
  set: 2,
  textScores: 3,
  hash: 4,
  sortedSet: 5,
  earlyModule: 6,
  module: 7,
  hashZipmap: 9,
  listZiplist: 10,
  intset: 11,
  sortedSetZiplist: 12,
  hashZiplist: 13,
  quicklist: 14,
  stream1: 15,
  hashListpack: 16,
  sortedSetListpack: 17,
  quicklist2: 18,
  stream2: 19,
  setListpack: 20,
  stream3: 21,
  /** These two types are from the release candidates of Redis 7.4. In Valkey's format, 22 has another meaning. */
  earlyHashWithTtls: 22,
  earlyHashListpackWithTtls: 23,
  hashWithTtls: 24,
  hashListpackWithTtls: 25,
  stream4: 26,
  stream5: 27,
} as const

export const opcodes = {
  slotSizes: 244,
  library: 245,
  moduleData: 247,
  idleTime: 248,
  frequency: 249,
  auxiliary: 250,
  databaseSizes: 251,
  expiryMs: 252,
  expirySeconds: 253,
  database: 254,
  end: 255,
} as const

export const versions = { redis70: 10, redis72: 11, redis74: 12, redis88: 14, valkey9: 80 } as const

export function isKnownVersion(version: number): boolean {
  return (version >= 1 && version <= versions.redis88) || version === versions.valkey9
}

export function damaged(problem: string): QuorateError {
  return new QuorateError('data-damaged', problem)
}

export function unsupported(problem: string): QuorateError {
  return new QuorateError('format-unsupported', problem)
}
