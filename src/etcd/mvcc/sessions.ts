import { assert, ByteReader, ByteWriter, type LeaseId } from '../../base/util/index.ts'
import { type Applied, type Refusal, refuse, type SessionStamp } from './contract.ts'
import { decodeResponse, encodeResponse } from './response-codec.ts'
import { prefixRange, type Tables } from './tables.ts'

/** Limits for stored responses. They affect the state, so they must be the same on all replicas. */
export interface SessionLimits {
  readonly responsesMax: number
  readonly responseBytesMax: number
  readonly bytesPerSessionMax: number
  readonly bytesMax: number
}

export const defaultSessionLimits: SessionLimits = {
  responsesMax: 1024,
  responseBytesMax: 64 * 1024,
  bytesPerSessionMax: 1024 * 1024,
  bytesMax: 64 * 1024 * 1024,
}

interface Session {
  /**
   * Requests below this number are forgotten. Their client has the responses, or the limits evicted them. Scans start at this
   * number, because the store would otherwise have to step over the recently deleted rows.
   */
  windowStart: number
  responses: number
  bytes: number
}

export const sessionRowsPrefix = 1
export const responseRowsPrefix = 2
const idSize = 8
export const sessionRowKeySize: number = 1 + idSize
export const responseRowKeySize: number = 1 + 2 * idSize

/**
 * Stores the responses of numbered requests, so that a retry gets the same response. The responses are in the store, only
 * counts are in memory. A session lives as long as the lease with its id. Keys of the table `sessions`:
 *   1 | u64 id -> the session
 *   2 | u64 id | u64 request -> the response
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
   * Returns the stored response of a request, or a refusal when its number is too old. Undefined for a new request: the
   * caller applies it and then calls `keepResponse`.
   */
  storedResponse(stamp: SessionStamp): Applied | Refusal | undefined {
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
    // A session without responses skips the lookup, because looking for a missing row costs several reads.
    if (session === undefined || session.responses === 0) return undefined
    const response = this.#tables.get('sessions', responseKey(stamp.session, stamp.request))
    return response === undefined ? undefined : decodeResponse(response)
  }

  /** Stores the response of a new request. Returns a hash of the stored bytes for the digest. */
  keepResponse(stamp: SessionStamp, response: Applied): number {
    const id = stamp.session
    const isNew = !this.#sessions.has(id)
    const session = this.#sessions.get(id) ?? { windowStart: stamp.answeredBelow, responses: 0, bytes: 0 }
    if (isNew) this.#sessions.set(id, session)
    let bytes = encodeResponse(response)
    if (bytes.length > this.#limits.responseBytesMax || this.#bytes + bytes.length > this.#limits.bytesMax) {
      bytes = encodeResponse({ revision: response.revision, result: { kind: 'doneBefore' } })
    }
    const hash = this.#tables.put('sessions', responseKey(id, stamp.request), bytes, undefined)
    this.#count(session, 1, bytes.length)
    this.#evict(id, session)
    this.#store(id, session)
    return hash
  }

  /** Removes a session and its responses, because its lease has ended. */
  remove(id: LeaseId): void {
    const session = this.#sessions.get(id)
    if (session === undefined) return
    this.#bytes -= session.bytes
    this.#sessions.delete(id)
    this.#tables.deletePresent('sessions', sessionKey(id))
    this.#tables.deletePrefix('sessions', responsesPrefix(id))
  }

  /** Evicts responses over the limits, lowest request numbers first. The client probably has received these. */
  #evict(id: LeaseId, session: Session): void {
    const { responsesMax, bytesPerSessionMax } = this.#limits
    while (session.responses > responsesMax || session.bytes > bytesPerSessionMax) {
      const from = { ...prefixRange(responsesPrefix(id)), first: responseKey(id, session.windowStart) }
      const [lowest] = this.#tables.range('sessions', { ...from, limit: 1 })
      assert(lowest !== undefined, 'a session over its limit has answers')
      this.#tables.delete('sessions', lowest.key, lowest.value)
      this.#count(session, -1, -lowest.value.length)
      session.windowStart = Math.max(session.windowStart, requestOf(lowest.key) + 1)
    }
  }

  #trim(id: LeaseId, session: Session, below: number): void {
    const first = responseKey(id, session.windowStart)
    // A client that sends one request at a time frees one response, and a lookup costs far less than a scan.
    const rows =
      below === session.windowStart + 1
        ? [{ key: first, value: this.#tables.get('sessions', first) }]
        : [...this.#tables.range('sessions', { first, end: responseKey(id, below) })]
    for (const { key, value } of rows) {
      if (value === undefined) continue
      this.#tables.delete('sessions', key, value)
      this.#count(session, -1, -value.length)
    }
    session.windowStart = below
  }

  #count(session: Session, responses: number, bytes: number): void {
    session.responses += responses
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

function responsesPrefix(id: LeaseId): Uint8Array {
  return prefixed(responseRowsPrefix, id, 1 + idSize)
}

function responseKey(id: LeaseId, request: number): Uint8Array {
  const key = prefixed(responseRowsPrefix, id, 1 + 2 * idSize)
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
  writer.u53(session.responses)
  writer.u53(session.bytes)
  return writer.copy()
}

function decodeSession(value: Uint8Array): Session {
  const reader = new ByteReader(value)
  const session = { windowStart: reader.u53(), responses: reader.u53(), bytes: reader.u53() }
  reader.finish('a session row')
  return session
}
