// The etcd services on a real state machine and a fake Raft group of one member. The group applies proposals at once, or fails
// as the test demands. The clock moves only when the test advances it.
import { createHash } from 'node:crypto'
import type { Entropy, Time, Timer } from '../../src/base/io/index.ts'
import { type ErrorCode, type NodeId, QuorateError, SeededRandom } from '../../src/base/util/index.ts'
import { AccessControl } from '../../src/cluster/auth/index.ts'
import type { Applied, ConsistentCoreReads, LeaderTasks } from '../../src/etcd/mvcc/index.ts'
import {
  createEtcdServices,
  defaultEtcdOptions,
  type EtcdNode,
  type EtcdOptions,
  type MaintenanceHooks,
} from '../../src/etcd/server/index.ts'
import {
  GrpcError,
  type GrpcMethod,
  type GrpcServices,
  type GrpcStream,
  type GrpcStreamHandlers,
  type GrpcUnaryCall,
  grpcStatus,
  type Metadata,
  noMetadata,
  type UnaryResponse,
  wholeResponse,
} from '../../src/net/grpc/index.ts'
import type {
  CallOptions,
  Group,
  GroupStatus,
  LoggedEntry,
  Member,
  Proposed,
  StateMachine,
} from '../../src/replication/groups/index.ts'

import { testAccess } from './access.ts'

export type TestCore = StateMachine<Applied> & ConsistentCoreReads & { readonly leaderTasks: LeaderTasks }

/** A clock that only `advance` moves. */
export class ManualTime implements Time {
  #nowMs = 1000
  #timers: { atMs: number; callback: () => void }[] = []

  monotonicMs(): number {
    return this.#nowMs
  }

  wallMs(): number {
    return this.#nowMs
  }

  startTimer(delayMs: number, callback: () => void): Timer {
    const timer = { atMs: this.#nowMs + delayMs, callback }
    this.#timers.push(timer)
    return {
      cancel: () => {
        this.#timers = this.#timers.filter((other) => other !== timer)
      },
    }
  }

  yieldTurn(): Promise<void> {
    return Promise.resolve()
  }

  yieldBulkTurn(): Promise<void> {
    return Promise.resolve()
  }

  get timers(): number {
    return this.#timers.length
  }

  async advance(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms
    for (;;) {
      const [next] = this.#timers.filter((timer) => timer.atMs <= endMs).sort((a, b) => a.atMs - b.atMs)
      if (next === undefined) break
      this.#nowMs = next.atMs
      this.#timers = this.#timers.filter((timer) => timer !== next)
      next.callback()
      await settle()
    }
    this.#nowMs = endMs
  }
}

/** Runs all pending promise jobs. Nothing else can happen until the clock moves. */
export function settle(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve)
  })
}

const self: Member = {
  id: 0xa1n,
  name: 'one',
  peerUrls: ['http://127.0.0.1:2380'],
  clientUrls: ['http://127.0.0.1:2379'],
  isLearner: false,
  promoteWhenReady: false,
}

export class TestGroup implements Group<Applied> {
  readonly clusterId = 0xc1n
  readonly nodeId: NodeId = self.id
  term = 2
  leader: NodeId = self.id
  isLearner = false
  readonly isOnlyVoter = false
  readonly isUpToDate = false
  readonly replicas: Group<Applied>['replicas'] = {
    epoch: 0,
    voters: [self.id],
    learners: [],
    isSettled: true,
  }
  /** Methods of the group that fail, with their error code. */
  readonly failures: Map<string, ErrorCode> = new Map()
  readonly calls: string[] = []
  /** The log, from index 1 on. */
  readonly entries: LoggedEntry[] = []
  lastTimeoutMs = 0
  memberList: Member[] = [self]
  problems: string[] = []
  answerAsLeader: (question: Uint8Array) => Promise<Uint8Array> = () =>
    Promise.reject(new Error('no handler'))
  readonly #core: TestCore
  readonly #time: Time
  #isAnsweringAsLeader = false
  #waiting: { isReached: () => boolean; resolve: () => void }[] = []

  constructor(core: TestCore, time: Time) {
    this.#core = core
    this.#time = time
  }

  get isSettledLeader(): boolean {
    return this.leader === this.nodeId || this.#isAnsweringAsLeader
  }

  apply(payload: Uint8Array): Proposed<Applied> {
    const index = this.#core.appliedIndex + 1
    const command = { index, term: this.term, timeMs: this.#time.wallMs(), command: payload }
    const content = { kind: 'command', timeMs: command.timeMs, command: payload } as const
    this.entries.push({ index, term: this.term, size: payload.length, content })
    const result = this.#core.apply(command)
    this.#waiting = this.#waiting.filter((waiter) => !waiter.isReached() || waiter.resolve())
    return { result, index, term: this.term }
  }

  async propose(payload: Uint8Array, options: CallOptions): Promise<Proposed<Applied>> {
    this.lastTimeoutMs = options.timeoutMs
    this.record('propose')
    return this.apply(payload)
  }

  holdsEntry(): boolean {
    return false
  }

  async readBarrier(): Promise<void> {
    this.record('readBarrier')
  }

  async confirmLeadership(): Promise<void> {
    this.record('confirmLeadership')
    if (!this.isSettledLeader) throw new QuorateError('not-leader', '')
  }

  async storeApplied(): Promise<void> {}

  async waitApplied(isReached: () => boolean): Promise<void> {
    this.record('waitApplied')
    if (isReached()) return
    await new Promise<void>((resolve) => {
      this.#waiting.push({ isReached, resolve })
    })
  }

  async askLeader(question: Uint8Array): Promise<Uint8Array> {
    this.record('askLeader')
    // The other member has the same state, so this group also plays its part while it answers.
    this.#isAnsweringAsLeader = true
    try {
      return await this.answerAsLeader(question)
    } finally {
      this.#isAnsweringAsLeader = false
    }
  }

  askReplica(): Promise<Uint8Array> {
    return Promise.reject(new QuorateError('unimplemented', 'the group has one replica'))
  }

  setRpcHandler(handler: (question: Uint8Array) => Promise<Uint8Array>): void {
    this.answerAsLeader = handler
  }

  members(): readonly Member[] {
    return this.memberList
  }

  async addMember(
    peerUrls: readonly string[],
    isLearner: boolean,
  ): Promise<{ added: Member; members: readonly Member[] }> {
    this.record('addMember')
    const id = BigInt(0xa0 + this.memberList.length + 1)
    // Every new member starts as a learner. One that was added as a voter is promoted later.
    const added = {
      ...self,
      id,
      name: '',
      peerUrls,
      clientUrls: [],
      isLearner: true,
      promoteWhenReady: !isLearner,
    }
    this.memberList.push(added)
    return { added, members: this.memberList }
  }

  async removeMember(id: NodeId): Promise<readonly Member[]> {
    this.record('removeMember')
    this.#member(id)
    this.memberList = this.memberList.filter((member) => member.id !== id)
    return this.memberList
  }

  async updateMember(id: NodeId, peerUrls: readonly string[]): Promise<readonly Member[]> {
    this.record('updateMember')
    return this.#replace({ ...this.#member(id), peerUrls })
  }

  async promoteMember(id: NodeId): Promise<readonly Member[]> {
    this.record('promoteMember')
    return this.#replace({ ...this.#member(id), isLearner: false })
  }

  async transferLeadership(to: NodeId): Promise<void> {
    this.record('transferLeadership')
    if (!this.isSettledLeader) throw new QuorateError('not-leader', '')
    if (!this.memberList.some((member) => member.id === to)) throw new QuorateError('transferee-invalid', '')
    this.leader = to
  }

  status(): GroupStatus {
    const index = this.#core.appliedIndex
    return {
      role: this.isSettledLeader ? 'leader' : 'follower',
      term: this.term,
      leader: this.leader,
      isLearner: this.isLearner,
      firstIndex: 1,
      lastIndex: index,
      durableIndex: index,
      commitIndex: index,
      appliedIndex: index,
      durableAppliedIndex: index,
      lowWaterMark: 0,
      configurationIndex: 0,
      clusterVersion: 1,
      digest: 0,
      peers: new Map(),
      queues: {},
      problems: this.problems,
    }
  }

  /** Records a call, and throws if the test has set a failure for it. */
  record(name: string): void {
    this.calls.push(name)
    const code = this.failures.get(name)
    if (code !== undefined) throw new QuorateError(code, `the test says ${code}`)
  }

  #member(id: NodeId): Member {
    const member = this.memberList.find((one) => one.id === id)
    if (member === undefined) throw new QuorateError('member-not-found', '')
    return member
  }

  #replace(changed: Member): readonly Member[] {
    this.memberList = this.memberList.map((member) => (member.id === changed.id ? changed : member))
    return this.memberList
  }
}

export interface Answer {
  readonly message: Uint8Array | undefined
  readonly error: GrpcError | undefined
}

/** The client side of a stream. Its buffer is full when it has `capacity` unread messages. */
export class TestStream implements GrpcStream {
  readonly path: string
  readonly metadata: Metadata
  readonly peer = 'test'
  readonly timeoutMs = undefined
  isCancelled = false
  isReading = true
  capacity: number = Number.POSITIVE_INFINITY
  ending: 'open' | 'ended' | GrpcError = 'open'
  #received: Uint8Array[] = []
  #handlers: GrpcStreamHandlers | undefined

  constructor(method: GrpcMethod, path: string, metadata: Metadata) {
    this.path = path
    this.metadata = metadata
    if (method.kind !== 'stream') throw new Error(`${path} is no stream`)
    method.handle(this)
  }

  get bufferedBytes(): number {
    return this.#received.length
  }

  write(message: Uint8Array): void {
    this.#handlers?.onMessage(message)
  }

  halfClose(): void {
    this.#handlers?.onHalfClose()
  }

  cancel(): void {
    this.isCancelled = true
    this.#close()
  }

  /** Returns the buffered messages. The service can continue to send. */
  read(): Uint8Array[] {
    const received = this.#received
    this.#received = []
    if (received.length >= this.capacity && this.ending === 'open') this.#handlers?.onDrain()
    return received
  }

  setHandlers(handlers: GrpcStreamHandlers): void {
    this.#handlers = handlers
    if (this.ending !== 'open') this.#close()
  }

  send(message: UnaryResponse): boolean {
    if (this.ending !== 'open') throw new Error('a message was sent after the end of the stream')
    this.#received.push(wholeResponse(message))
    return this.#received.length < this.capacity
  }

  end(): void {
    this.ending = 'ended'
    this.#close()
  }

  fail(error: GrpcError): void {
    this.ending = error
    this.#close()
  }

  pauseReading(): void {
    this.isReading = false
  }

  resumeReading(): void {
    this.isReading = true
  }

  onCancel(): void {}
  setTrailer(): void {}

  #close(): void {
    const handlers = this.#handlers
    this.#handlers = undefined
    const { ending } = this
    handlers?.onClose(ending === 'open' ? undefined : ending === 'ended' ? grpcStatus.ok : ending.status)
  }
}

/** The client side of a unary call that the test does not wait for. */
export class PendingCall {
  ending: 'open' | 'ended' | GrpcError = 'open'
  readonly #method: Extract<GrpcMethod, { kind: 'unary' }>
  readonly #call: GrpcUnaryCall & { isCancelled: boolean }
  #onCancel: () => void = () => undefined
  #response: Uint8Array[] = []

  constructor(method: Extract<GrpcMethod, { kind: 'unary' }>, client: Partial<GrpcUnaryCall>) {
    this.#method = method
    const onCancel = (callback: () => void): void => {
      this.#onCancel = callback
    }
    this.#call = { ...plainCall(), ...client, isCancelled: false, onCancel }
  }

  write(request: Uint8Array): void {
    void this.#run(request)
  }

  halfClose(): void {}

  cancel(): void {
    this.#call.isCancelled = true
    this.#onCancel()
  }

  read(): Uint8Array[] {
    return this.#response.splice(0)
  }

  async #run(request: Uint8Array): Promise<void> {
    try {
      const response = wholeResponse(await this.#method.handle(request, this.#call))
      if (this.#call.isCancelled) return
      this.#response.push(response)
      this.ending = 'ended'
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error
      if (!this.#call.isCancelled) this.ending = error
    }
  }
}

/** A call without a deadline. A test cancels it by setting `isCancelled`. */
export function plainCall(): GrpcUnaryCall & { isCancelled: boolean } {
  return {
    path: '',
    metadata: noMetadata,
    peer: 'test',
    timeoutMs: undefined,
    isCancelled: false,
    onCancel: () => undefined,
    hasSendCapacity: true,
    onSendCapacity: (callback) => callback(),
    setTrailer: () => undefined,
  }
}

export interface EtcdApi {
  readonly time: ManualTime
  readonly group: TestGroup
  readonly core: TestCore
  readonly node: EtcdNode
  readonly alarms: { memberId: NodeId; kind: 'noSpace' | 'corrupt' }[]
  readonly services: GrpcServices
  call(path: string, request: Uint8Array, metadata?: Metadata, timeoutMs?: number): Promise<Answer>
  open(path: string, metadata?: Metadata): TestStream
}

export function openEtcdApi(core: TestCore, options: Partial<EtcdOptions> = {}): EtcdApi {
  const time = new ManualTime()
  const group = new TestGroup(core, time)
  const random = new SeededRandom(7)
  const entropy: Entropy = {
    fill(target) {
      for (let i = 0; i < target.length; i++) target[i] = random.between(0, 256)
    },
  }
  const alarms: EtcdApi['alarms'] = []
  const maintenance: MaintenanceHooks = {
    sizes: () => ({ total: 4096, inUse: 1024, quota: 0 }),
    alarms: () => alarms,
    defragment: async () => undefined,
    async compacted() {
      group.record('compacted')
      while (core.maintain()) await Promise.resolve()
    },
    async openSnapshot() {
      const bytes = new Uint8Array(70_000).map((_, index) => index % 251)
      return {
        sizeBytes: bytes.length,
        read: async (position, size) => bytes.slice(position, position + size),
        close: () => group.calls.push('snapshot closed'),
      }
    },
    createSha256() {
      const hash = createHash('sha256')
      return { update: (bytes) => void hash.update(bytes), digest: () => new Uint8Array(hash.digest()) }
    },
  }
  const node: EtcdNode = {
    group,
    core,
    time,
    entropy,
    maintenance,
    options: { ...defaultEtcdOptions, ...options },
    access: testAccess(new AccessControl(core.catalog)),
    readLog: async (first, end) => group.entries.slice(first - 1, end - 1),
  }
  core.leaderTasks.start(time.monotonicMs())
  const services = createEtcdServices(node)
  const methodOf = (path: string): GrpcMethod => {
    const method = services.get(path)
    if (method === undefined) throw new Error(`no method ${path}`)
    return method
  }
  return {
    time,
    group,
    core,
    node,
    alarms,
    services,
    async call(path, request, metadata = noMetadata, timeoutMs) {
      const method = methodOf(path)
      if (method.kind !== 'unary') throw new Error(`${path} is a stream`)
      const call = { ...plainCall(), path, metadata, timeoutMs }
      try {
        return { message: wholeResponse(await method.handle(request, call)), error: undefined }
      } catch (error) {
        if (error instanceof GrpcError) return { message: undefined, error }
        throw error
      }
    },
    open: (path, metadata = noMetadata) => new TestStream(methodOf(path), path, metadata),
  }
}
