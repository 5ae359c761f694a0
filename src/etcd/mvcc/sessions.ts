import { assert, ByteReader, ByteWriter, type LeaseId } from '../../base/util/index.ts'
import { decodeAnswer, encodeAnswer } from './answer-codec.ts'
import { type Applied, type Refusal, refuse, type SessionStamp } from './contract.ts'
import { prefixRange, type Tables } from './tables.ts'

/** Limits for stored answers. They affect the state, so they must be the same on all replicas. */
export interface SessionLimits {
  readonly answersMax: number
  readonly answerBytesMax: number
  readonly bytesPerSessionMax: number
  readonly bytesMax: number
}

export const defaultSessionLimits: SessionLimits = {
  answersMax: 1024,
  answerBytesMax: 64 * 1024,
  bytesPerSessionMax: 1024 * 1024,
  bytesMax: 64 * 1024 * 1024,
}

interface Session {
  /**
   * Requests below this number are forgotten. Their client has the answers, or the limits evicted them. Searches start here: the
   * store still has to pass over the rows that were deleted lately.
   */
  windowStart: number
  answers: number
  bytes: number
}

export const sessionRowsPrefix = 1
export const answerRowsPrefix = 2
const idSize = 8
export const sessionRowKeySize: number = 1 + idSize
export const answerRowKeySize: number = 1 + 2 * idSize

/**
 * Stores the answers of numbered requests, so that a retry gets the same answer. The answers are in the store, only
 * counts are in memory. A session lives as long as the lease with its id. Keys of the table `sessions`:
 *   1 | u64 id -> the session
 *   2 | u64 id | u64 request -> the answer
 */
export class Sessions {
  readonly #tables: Tables
  readonly #limits: SessionLimits
  readonly #sessions = new Map<LeaseId, Session>()
  #bytes = 0

  constructor(tables: Tables, limits: SessionLimits) {
    this.#tables = tables
    this.#limits = limits
  }

  get size(): number {
    return this.#sessions.size
  }

  /** Loads a row of the table, from the opened store or from a snapshot. */
  load(key: Uint8Array, value: Uint8Array): void {
    if (key[0] !== sessionRowsPrefix) return
    const session = decodeSession(value)
    this.#sessions.set(new DataView(key.buffer, key.byteOffset).getBigUint64(1), session)
    this.#bytes += session.bytes
  }

  clear(): void {
    this.#sessions.clear()
    this.#bytes = 0
  }

  /**
   * Returns the stored answer of a request, or a refusal when its number is too old. Undefined for a new request: the
   * caller applies it and then calls `keepAnswer`.
   */
  previousAnswer(stamp: SessionStamp): Applied | Refusal | undefined {
    const session = this.#sessions.get(stamp.session)
    if (session !== undefined && stamp.answeredBelow > session.windowStart) {
      this.#trim(stamp.session, session, stamp.answeredBelow)
      this.#store(stamp.session, session)
    }
    const windowStart = Math.max(session?.windowStart ?? 0, stamp.answeredBelow)
    if (stamp.request < windowStart) {
      return refuse(
        'request-number-too-old',
        `request ${stamp.request} is below ${windowStart}, the oldest number that is remembered`,
      )
    }
    if (session === undefined) return undefined
    const answer = this.#tables.get('sessions', answerKey(stamp.session, stamp.request))
    return answer === undefined ? undefined : decodeAnswer(answer)
  }

  /** Stores the answer of a new request. Returns a hash of the stored bytes for the digest. */
  keepAnswer(stamp: SessionStamp, answer: Applied): number {
    const id = stamp.session
    const isNew = !this.#sessions.has(id)
    const session = this.#sessions.get(id) ?? { windowStart: stamp.answeredBelow, answers: 0, bytes: 0 }
    if (isNew) this.#sessions.set(id, session)
    let bytes = encodeAnswer(answer)
    if (bytes.length > this.#limits.answerBytesMax || this.#bytes + bytes.length > this.#limits.bytesMax) {
      bytes = encodeAnswer({ revision: answer.revision, result: { kind: 'doneBefore' } })
    }
    const hash = this.#tables.put('sessions', answerKey(id, stamp.request), bytes, undefined)
    this.#count(session, 1, bytes.length)
    this.#evict(id, session)
    this.#store(id, session)
    return hash
  }

  /** Removes a session and its answers, because its lease has ended. */
  remove(id: LeaseId): void {
    const session = this.#sessions.get(id)
    if (session === undefined) return
    this.#bytes -= session.bytes
    this.#sessions.delete(id)
    this.#tables.deletePresent('sessions', sessionKey(id))
    this.#tables.deletePrefix('sessions', answersPrefix(id))
  }

  /** Evicts answers over the limits, lowest request numbers first. The client probably has received these. */
  #evict(id: LeaseId, session: Session): void {
    const { answersMax, bytesPerSessionMax } = this.#limits
    while (session.answers > answersMax || session.bytes > bytesPerSessionMax) {
      const from = { ...prefixRange(answersPrefix(id)), first: answerKey(id, session.windowStart) }
      const [lowest] = this.#tables.range('sessions', { ...from, limit: 1 })
      assert(lowest !== undefined, 'a session over its limit has answers')
      this.#tables.delete('sessions', lowest.key, lowest.value)
      this.#count(session, -1, -lowest.value.length)
      session.windowStart = Math.max(session.windowStart, requestOf(lowest.key) + 1)
    }
  }

  #trim(id: LeaseId, session: Session, below: number): void {
    const range = { first: answerKey(id, session.windowStart), end: answerKey(id, below) }
    for (const { key, value } of [...this.#tables.range('sessions', range)]) {
      this.#tables.delete('sessions', key, value)
      this.#count(session, -1, -value.length)
    }
    session.windowStart = below
  }

  #count(session: Session, answers: number, bytes: number): void {
    session.answers += answers
    session.bytes += bytes
    this.#bytes += bytes
  }

  #store(id: LeaseId, session: Session): void {
    const key = sessionKey(id)
    this.#tables.put('sessions', key, encodeSession(session), this.#tables.get('sessions', key))
  }
}

function sessionKey(id: LeaseId): Uint8Array {
  return prefixed(sessionRowsPrefix, id, 1 + idSize)
}

function answersPrefix(id: LeaseId): Uint8Array {
  return prefixed(answerRowsPrefix, id, 1 + idSize)
}

function answerKey(id: LeaseId, request: number): Uint8Array {
  const key = prefixed(answerRowsPrefix, id, 1 + 2 * idSize)
  new DataView(key.buffer).setBigUint64(1 + idSize, BigInt(request))
  return key
}

function prefixed(prefix: number, id: LeaseId, size: number): Uint8Array {
  const key = new Uint8Array(size)
  key[0] = prefix
  new DataView(key.buffer).setBigUint64(1, id)
  return key
}

function requestOf(key: Uint8Array): number {
  return Number(new DataView(key.buffer, key.byteOffset).getBigUint64(1 + idSize))
}

function encodeSession(session: Session): Uint8Array {
  const writer = new ByteWriter(24)
  writer.u53(session.windowStart)
  writer.u53(session.answers)
  writer.u53(session.bytes)
  return writer.copy()
}

function decodeSession(value: Uint8Array): Session {
  const reader = new ByteReader(value)
  const session = { windowStart: reader.u53(), answers: reader.u53(), bytes: reader.u53() }
  reader.finish('a session row')
  return session
}
