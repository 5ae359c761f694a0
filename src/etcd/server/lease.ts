import { randomU64 } from '../../base/io/index.ts'
import { isQuorateError, type LeaseId, QuorateError, RingQueue } from '../../base/util/index.ts'
import type { GrpcCall, GrpcMethod, GrpcStream, GrpcStreamHandlers } from '../../net/grpc/index.ts'
import {
  decodeLeaseGrantRequest,
  decodeLeaseIdRequest,
  decodeLeaseTimeToLiveRequest,
  encodeHeaderResponse,
  encodeLeaseGrantResponse,
  encodeLeaseKeepAliveResponse,
  encodeLeaseLeasesResponse,
  encodeLeaseTimeToLiveResponse,
} from '../codec/index.ts'
import { leaseTtlSecondsMax } from '../mvcc/index.ts'
import { awaitPermissions, checkUser, leaseKeysOf, StreamUser } from './access.ts'
import type { LeaderMonitor } from './leader-monitor.ts'
import { askAboutLeases, leasesPerRpcMax } from './lease-rpc.ts'
import {
  headerAt,
  leaseId,
  propose,
  readRules,
  streaming,
  unary,
  waitOptions,
  writeRules,
} from './methods.ts'
import type { EtcdNode } from './node.ts'

/** Attempts to find a free random id. */
const idAttemptsMax = 8
/** Limit for the keep-alives of one stream that wait for the current renewal. At half of it, the stream stops reading. */
const keepAlivesWaitingMax = leasesPerRpcMax
/** Leases whose keys are checked in one turn of the event loop. */
const leasesPerTurn = 100

/** etcdserverpb.Lease. The log replicates grants and revokes. The leader alone renews leases and knows their remaining time. */
export function leaseService(node: EtcdNode, monitor: LeaderMonitor): [string, GrpcMethod][] {
  const timeToLive = unary(node, readRules, (bytes, call) => leaseTimeToLive(node, bytes, call))
  return [
    ['/etcdserverpb.Lease/LeaseGrant', unary(node, writeRules, (bytes, call) => grant(node, bytes, call))],
    ['/etcdserverpb.Lease/LeaseRevoke', unary(node, writeRules, (bytes, call) => revoke(node, bytes, call))],
    [
      '/etcdserverpb.Lease/LeaseKeepAlive',
      streaming(node, readRules, monitor, (stream, fail) => new KeepAliveConnection(node, stream, fail)),
    ],
    ['/etcdserverpb.Lease/LeaseTimeToLive', timeToLive],
    ['/etcdserverpb.Lease/LeaseLeases', unary(node, readRules, (_, call) => leaseIds(node, call))],
  ]
}

/** With the metadata `quorate-deadline: true`, the lease gets a deadline. */
async function grant(node: EtcdNode, bytes: Uint8Array, call: GrpcCall): Promise<Uint8Array> {
  const request = decodeLeaseGrantRequest(bytes)
  // The minimum TTL depends on this member's configuration, so it must not be computed when the command is applied.
  const ttlSeconds = Math.max(request.ttl, Math.ceil((1.5 * node.options.electionTimeoutMs) / 1000))
  if (ttlSeconds > leaseTtlSecondsMax) {
    throw new QuorateError('lease-ttl-too-large', `${ttlSeconds} s, the limit is ${leaseTtlSecondsMax} s`)
  }
  const hasDeadline = call.metadata.get('quorate-deadline') === 'true'
  if (request.id !== 0n) await confirmFree(node, call, leaseId(request.id))
  for (let attempt = 1; ; attempt++) {
    const id = request.id === 0n ? randomLeaseId(node) : leaseId(request.id)
    try {
      const write = { kind: 'leaseGrant', id, ttlSeconds, ...(hasDeadline && { hasDeadline }) } as const
      const { revision, result } = await propose(node, call, 'leaseGrant', write)
      const header = headerAt(node, revision)
      return encodeLeaseGrantResponse({ header, id: result.id, ttl: result.ttlSeconds, error: '' })
    } catch (error) {
      const isTaken = isQuorateError(error, 'lease-exists') && request.id === 0n
      if (!isTaken || attempt === idAttemptsMax) throw error
    }
  }
}

/**
 * Resolves when the leader has applied the end of any earlier lease with this id. Until then it may find that lease expired, and
 * its revoke, which names only the id, would follow the grant in the log. Error: `lease-exists`.
 */
async function confirmFree(node: EtcdNode, call: GrpcCall, id: LeaseId): Promise<void> {
  const [seconds] = await askAboutLeases(node, 'remaining', [id], waitOptions(node, call)).catch(
    (error: unknown) => {
      // Nothing has been proposed yet, so the error must say that the write had no effect.
      throw isQuorateError(error, 'timeout') ? new QuorateError('leader-wait-timeout', error.message) : error
    },
  )
  if (seconds !== undefined) throw new QuorateError('lease-exists', 'a lease with this id exists')
}

/** Like etcd, chooses positive ids only. */
function randomLeaseId(node: EtcdNode): LeaseId {
  for (;;) {
    const id = BigInt.asUintN(63, randomU64(node.entropy))
    if (id !== 0n) return id
  }
}

async function revoke(node: EtcdNode, bytes: Uint8Array, call: GrpcCall): Promise<Uint8Array> {
  const id = leaseId(decodeLeaseIdRequest(bytes).id)
  const { revision } = await propose(node, call, 'done', { kind: 'leaseRevoke', id, expired: false })
  return encodeHeaderResponse({ header: headerAt(node, revision) })
}

/** Reads the TTL and the keys from this member's state, and asks the leader for the remaining time (-1: unknown lease). */
async function leaseTimeToLive(node: EtcdNode, bytes: Uint8Array, call: GrpcCall): Promise<Uint8Array> {
  const request = decodeLeaseTimeToLiveRequest(bytes)
  const id = leaseId(request.id)
  const options = waitOptions(node, call)
  await node.group.readBarrier(options)
  let ttl: number | undefined
  if (node.core.leaseTimes(id, node.time.monotonicMs()) !== undefined) {
    ;[ttl] = await askAboutLeases(node, 'remaining', [id], options)
  }
  while (request.keys && node.core.isApplying)
    await node.group.waitApplied(() => !node.core.isApplying, options)
  const nowMs = node.time.monotonicMs()
  const view = node.core.leaseTimes(id, nowMs)
  checkUser(node, call, (control, user) => {
    if (request.keys) control.checkLease(user, 'read', id, leaseKeysOf(node))
    else control.checkAuthenticated(user)
  })
  const header = headerAt(node, node.core.revision)
  if (ttl === undefined || view === undefined) {
    return encodeLeaseTimeToLiveResponse({ header, id, ttl: -1, grantedTtl: 0, keys: [] })
  }
  const keys = (request.keys && node.core.lease(id, nowMs)?.keys) || []
  return encodeLeaseTimeToLiveResponse({ header, id, ttl, grantedTtl: view.grantedSeconds, keys })
}

async function leaseIds(node: EtcdNode, call: GrpcCall): Promise<Uint8Array> {
  await node.group.readBarrier(waitOptions(node, call))
  const header = headerAt(node, node.core.revision)
  const ids = node.core.leaseIds()
  if (node.access?.control.isEnabled) await checkLeases(node, call, ids)
  return encodeLeaseLeasesResponse({ header, leases: ids.map((id) => ({ id })) })
}

/** As in etcd, a user needs permission to read the keys of all leases to see their ids. */
async function checkLeases(node: EtcdNode, call: GrpcCall, ids: readonly LeaseId[]): Promise<void> {
  for (let first = 0; first === 0 || first < ids.length; first += leasesPerTurn) {
    checkUser(node, call, (control, user) => {
      control.checkAuthenticated(user)
      for (const id of ids.slice(first, first + leasesPerTurn))
        control.checkLease(user, 'read', id, leaseKeysOf(node))
    })
    await node.time.yieldTurn()
  }
}

/**
 * One keep-alive stream. It responds in the order of the requests. All waiting requests are renewed together: a quorum round
 * that begins after the last of them has arrived is valid for all.
 */
class KeepAliveConnection implements GrpcStreamHandlers {
  readonly #node: EtcdNode
  readonly #stream: GrpcStream
  readonly #fail: (error: unknown) => void
  readonly #user: StreamUser | undefined
  readonly #waiting = new RingQueue<LeaseId>(keepAlivesWaitingMax)
  #isRunning = false
  #isBlocked = false
  #isPaused = false
  #isHalfClosed = false
  #isClosed = false

  constructor(node: EtcdNode, stream: GrpcStream, fail: (error: unknown) => void) {
    this.#node = node
    this.#stream = stream
    this.#fail = fail
    this.#user = node.access && new StreamUser(node.access, stream)
  }

  onMessage(message: Uint8Array): void {
    if (!this.#waiting.push(leaseId(decodeLeaseIdRequest(message).id))) {
      throw new QuorateError('overloaded', `${keepAlivesWaitingMax} keep-alives are waiting on this stream`)
    }
    if (this.#waiting.size >= keepAlivesWaitingMax / 2 && !this.#isPaused) {
      this.#isPaused = true
      this.#stream.pauseReading()
    }
    this.#start()
  }

  onHalfClose(): void {
    this.#isHalfClosed = true
    this.#start()
  }

  onDrain(): void {
    this.#isBlocked = false
    this.#start()
  }

  onClose(): void {
    this.#isClosed = true
  }

  #start(): void {
    if (this.#isRunning || this.#isBlocked || this.#isClosed) return
    this.#isRunning = true
    void this.#run()
  }

  async #run(): Promise<void> {
    try {
      while (this.#waiting.size > 0 && !this.#isBlocked && !this.#isClosed) await this.#renewWaiting()
      if (this.#isHalfClosed && this.#waiting.size === 0 && !this.#isClosed) this.#stream.end()
    } catch (error) {
      this.#fail(error)
    } finally {
      this.#isRunning = false
    }
  }

  async #renewWaiting(): Promise<void> {
    const node = this.#node
    const ids: LeaseId[] = []
    for (let id = this.#waiting.shift(); id !== undefined; id = this.#waiting.shift()) ids.push(id)
    if (this.#isPaused) {
      this.#isPaused = false
      this.#stream.resumeReading()
    }
    const catchingUp = awaitPermissions(node)
    if (catchingUp !== undefined) await catchingUp
    this.#checkAccess(ids)
    // The header is taken before the renewal, because it must not have a newer revision than the renewal saw.
    const header = headerAt(node, node.core.revision)
    const seconds = await askAboutLeases(node, 'renew', ids, waitOptions(node, this.#stream))
    if (this.#isClosed) return
    for (const [index, id] of ids.entries()) {
      const response = encodeLeaseKeepAliveResponse({ header, id, ttl: seconds[index] ?? 0 })
      if (!this.#stream.send(response)) this.#isBlocked = true
    }
  }

  /** A renewal keeps the keys of the lease, so it needs permission to write them. */
  #checkAccess(ids: readonly LeaseId[]): void {
    const { access } = this.#node
    if (this.#user === undefined || !access?.control.isEnabled) return
    const { name } = this.#user
    for (const id of ids) access.control.checkLease(name, 'write', id, leaseKeysOf(this.#node))
  }
}
