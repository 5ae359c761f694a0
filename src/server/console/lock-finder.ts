import { sortOrder, sortTarget } from '../../etcd/codec/index.ts'
import { GrpcError, grpcStatus } from '../../net/grpc/index.ts'
import { hasPrefix } from './key-level.ts'
import { localRange, type VisitorCalls } from './own-calls.ts'
import type { LocksReport, ReportedContender, ReportedLock } from './page-data.ts'

/** The leases of the cluster, without a check of permissions. */
export interface LeaseSource {
  ids(): readonly bigint[]
  keysOf(id: bigint): readonly Uint8Array[]
  /** In the order of `ids`; undefined: the lease has ended. Rejects without a leader. */
  secondsLeft(ids: readonly bigint[]): Promise<readonly (number | undefined)[]>
  monotonicMs(): number
  yieldTurn(): Promise<void>
}

/** How many leases are searched. They are in the order of their grants, so a lock that hangs is found before newer ones. */
const leasesMax = 50_000
/** The search gives way to other work after this time. */
const turnMs = 2
/** A lease with more keys is read only once in this time: reading its keys again and again would delay other work. */
const keysMax = 2_000
const crowdedMs = 10_000
/** The search takes at most this share of the time, however often somebody asks. */
const busyShareMax = 0.05
/** The most locks in one response, and the most that are read for it. The user may not be allowed to see some. */
const locksMax = 200
const readsMax = 1_000
const readsAtOnce = 8
const contendersMax = 20
const valueBytesMax = 200
/** As many leases as one RPC to the leader may have. */
const leasesPerRpcMax = 1_024

interface Names {
  /** Sorted. */
  readonly names: readonly Uint8Array[]
  readonly isComplete: boolean
}

/**
 * Finds locks by the form of their keys: NAME/LEASE, with the lease in hexadecimal. So it looks only at keys with a lease. The
 * locks that it finds are then read with the permissions of the visitor.
 */
export class LockFinder {
  readonly #leases: LeaseSource
  #found: Promise<Names> | undefined
  #usableUntilMs = 0
  /** The cached lock names of the leases with more than `keysMax` keys. */
  #crowded: ReadonlyMap<bigint, readonly Uint8Array[]> = new Map()
  #crowdedUntilMs = 0

  constructor(leases: LeaseSource) {
    this.#leases = leases
  }

  /** The locks whose names begin with `prefix`. Errors: those of `Range`, but a lock that the user may not read is left out. */
  async read(calls: VisitorCalls, prefix: Uint8Array): Promise<LocksReport> {
    await calls.checkUser()
    const found = await this.#names()
    const wanted = found.names.filter((name) => hasPrefix(name, prefix))
    const locks: ReportedLock[] = []
    let readCount = 0
    while (readCount < Math.min(wanted.length, readsMax) && locks.length < locksMax) {
      const next = wanted.slice(readCount, readCount + readsAtOnce)
      readCount += next.length
      for (const lock of await Promise.all(next.map((name) => readLock(calls, name))))
        if (lock !== undefined) locks.push(lock)
    }
    return { locks: await this.#withTimes(locks), isComplete: found.isComplete && readCount >= wanted.length }
  }

  /** Returns the names of all locks. All requests share the result of one search, for longer if the search took longer. */
  #names(): Promise<Names> {
    const nowMs = this.#leases.monotonicMs()
    if (this.#found === undefined || nowMs >= this.#usableUntilMs) {
      this.#usableUntilMs = Number.POSITIVE_INFINITY
      const found = this.#search()
      this.#found = found
      const setEnd = (): void => {
        const endMs = this.#leases.monotonicMs()
        this.#usableUntilMs = endMs + (endMs - nowMs) / busyShareMax
      }
      found.then(setEnd, setEnd)
    }
    return this.#found
  }

  async #search(): Promise<Names> {
    const source = this.#leases
    const ids = source.ids()
    const names = new Map<string, Uint8Array>()
    const crowded = new Map<bigint, readonly Uint8Array[]>()
    if (source.monotonicMs() >= this.#crowdedUntilMs) {
      this.#crowded = new Map()
      this.#crowdedUntilMs = source.monotonicMs() + crowdedMs
    }
    let turnEndMs = source.monotonicMs() + turnMs
    for (const id of ids.slice(0, leasesMax)) {
      const known = this.#crowded.get(id)
      const keys = known === undefined ? source.keysOf(id) : []
      const inLease = known ?? keys.flatMap((key) => lockNameOf(key, id) ?? [])
      if (known !== undefined || keys.length > keysMax) crowded.set(id, inLease)
      for (const name of inLease) names.set(Buffer.from(name).toString('latin1'), name)
      if (source.monotonicMs() < turnEndMs) continue
      await source.yieldTurn()
      turnEndMs = source.monotonicMs() + turnMs
    }
    this.#crowded = crowded
    return { names: [...names.values()].sort(Buffer.compare), isComplete: ids.length <= leasesMax }
  }

  async #withTimes(locks: readonly ReportedLock[]): Promise<readonly ReportedLock[]> {
    const leases = new Set(locks.flatMap(({ contenders }) => contenders.map(({ lease }) => lease)))
    leases.delete('0')
    // The leases of contenders beyond the limit of one RPC get no remaining time.
    const asked = [...leases].slice(0, leasesPerRpcMax)
    if (asked.length === 0) return locks
    const left = await this.#leases
      .secondsLeft(asked.map((lease) => BigInt.asUintN(64, BigInt(lease))))
      .catch(() => [])
    const times = new Map(asked.map((lease, i) => [lease, left[i]]))
    const withTime = (contender: ReportedContender): ReportedContender => {
      const secondsLeft = times.get(contender.lease)
      return secondsLeft === undefined ? contender : { ...contender, secondsLeft }
    }
    return locks.map((lock) => ({ ...lock, contenders: lock.contenders.map(withTime) }))
  }
}

/** The name of the lock for which this key with this lease is a contender. Undefined: it is another key. */
export function lockNameOf(key: Uint8Array, lease: bigint): Uint8Array | undefined {
  const ending = Buffer.from(`/${lease.toString(16)}`)
  const at = key.length - ending.length
  return at > 0 && ending.equals(key.subarray(at)) ? key.subarray(0, at) : undefined
}

/** Reads the contenders of a lock. Undefined: the user may not read it, or it has just ended. */
async function readLock(calls: VisitorCalls, name: Uint8Array): Promise<ReportedLock | undefined> {
  // "0" follows "/".
  const [first, end] = ['/', '0'].map((text) => Buffer.concat([name, Buffer.from(text)])) as [Buffer, Buffer]
  const inOrder = { sortOrder: sortOrder.ascend, sortTarget: sortTarget.create, limit: contendersMax }
  try {
    const { kvs, count } = await calls.range(localRange(first, end, { ...inOrder, keysOnly: false }))
    const contenders = kvs.map(({ key, value, lease, createRevision }) => ({
      key: base64(key),
      value: base64(value.subarray(0, valueBytesMax)),
      lease: BigInt.asIntN(64, lease).toString(),
      createRevision,
    }))
    return contenders.length === 0 ? undefined : { name: base64(name), count, contenders }
  } catch (error) {
    if (error instanceof GrpcError && error.status === grpcStatus.permissionDenied) return undefined
    throw error
  }
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64')
}
