import type { Time, Timer } from '../../base/io/index.ts'
import { emptyBytes, type NodeId } from '../../base/util/index.ts'
import { type Applied, type ConsistentCore, plainRange } from '../../etcd/mvcc/index.ts'
import { type Alarm, alarmsOfProblems, ClusterAlarms, toGrpcError } from '../../etcd/server/index.ts'
import { HealthState } from '../../net/grpc/index.ts'
import { type Group, groupProblems } from '../../replication/groups/index.ts'
import type { Degradation } from '../degradation/index.ts'
import type { Databases } from '../redis/index.ts'
import { type Condition, canStoreWrites, conditionOf } from './condition.ts'
import type { CoreHealth } from './core-health.ts'
import type { ProcessHealth } from './process-health.ts'
import type { StoreQuota } from './store-quota.ts'

const readTimeoutMs = 2_000
/** How often to poll for changes without an event: the alarms of other members, and whether the state is readable. */
const refreshMs = 500
/** How long `settleAlarms` waits. A member retries a full disk every second, and the others need time to learn the result. */
const settleMs = 2_000

const notServingText = 'the server is starting or stopping'
const slowDiskText = 'the disk is much slower than those of the other members'

/** Reads a single key, which normally does not exist. Its only purpose is to find out whether reads work. */
const probeRange = { ...plainRange({ key: Uint8Array.of(0), rangeEnd: emptyBytes }), keysOnly: true }

/** The input of the HTTP probes. A check returns undefined if it succeeds, else the reason of the failure. */
export interface ProbedMember {
  condition(): Condition
  /** Only on a data node. */
  readonly dataNode?: ProbedDataNode | undefined
  /** Only on a member with role processes. */
  readonly processes?: Pick<ProcessHealth, 'check'> | undefined
  /** Fails while a new member replies to Redis clients with `LOADING`, or a replica of consistent databases is behind. */
  checkRedisData?(): string | undefined | Promise<string | undefined>
  /** Reads the local state. */
  checkSerializableRead(): string | undefined
  /** Reads after a quorum has confirmed that the local state is up to date. */
  checkLinearizableRead(): Promise<string | undefined>
}

interface ProbedDataNode {
  /** Fails if it can serve neither Kafka nor Redis clients. Those need no voter. */
  checkPeers(): string | undefined
  /** Whether the voters refuse writes for lack of space. */
  isCoreFull(): Promise<boolean>
}

interface MemberHealthOptions {
  readonly group: Group<Applied>
  readonly core: Pick<ConsistentCore, 'range'>
  readonly time: Time
  readonly quota: StoreQuota
  readonly processes?: ProcessHealth
  readonly degradation: Pick<Degradation, 'check' | 'isolation' | 'isDiskHung' | 'isSlowerThanOthers'>
  /** On a data node, whose group 0 is private. */
  readonly dataNode?: CoreHealth | undefined
  /** Records the round-trip time of an exchange of alarms with the leader. */
  roundTrip?(leader: NodeId, seconds: number): void
}

/** The health of this member for HTTP probes, alarms and gRPC health checks. Queries do not change it. */
export class MemberHealth implements ProbedMember {
  /**
   * State of grpc.health.v1 for the service "". A supervisor may restart a process that is not serving. So a lost quorum does
   * not count as "not serving": a restart would only delay recovery. A learner is "not serving"; in etcd a learner rejects this
   * check.
   */
  readonly grpc: HealthState = new HealthState()
  readonly alarms: ClusterAlarms
  readonly dataNode: ProbedDataNode | undefined
  /** Undefined until the node serves. */
  redis:
    | { readonly databases: Pick<Databases, 'isLoading' | 'checkReplica'>; readonly hasClients: boolean }
    | undefined
  readonly #options: MemberHealthOptions
  #isServing = false
  #timer: Timer | undefined
  #pendingRead: Promise<string | undefined> | undefined

  constructor(options: MemberHealthOptions) {
    this.#options = options
    const { group, time, dataNode, degradation } = options
    this.dataNode = dataNode && {
      checkPeers: () => (this.#isServing ? degradation.isolation.problem : notServingText),
      isCoreFull: () => dataNode.isFull(),
    }
    this.alarms = new ClusterAlarms({ group, time, own: () => this.#ownAlarms() })
    this.grpc.set('', 'not-serving')
    this.#refresh()
  }

  /** Called when clients can connect. */
  serve(): void {
    this.#isServing = true
    this.#updateGrpc()
  }

  /** Called before the listeners close, so that clients that watch the health can switch to another member. */
  stop(): void {
    this.#isServing = false
    this.#timer?.cancel()
    this.grpc.close()
  }

  condition(): Condition {
    const { group, dataNode, degradation } = this.#options
    const status = group.status()
    // No write ends on a full disk either, but clients must still reach such a node to delete data.
    const isHung = degradation.isDiskHung && !status.problems.includes(groupProblems.diskFull)
    const problems = isHung ? [...status.problems, groupProblems.diskHung] : status.problems
    const own = conditionOf({ ...status, problems }, group.members(), this.alarms.list(), group.nodeId)
    const diskProblem = own.diskProblem ?? (degradation.isSlowerThanOthers ? slowDiskText : undefined)
    return { ...own, hasLeader: (dataNode ?? own).hasLeader, diskProblem }
  }

  get processes(): ProbedMember['processes'] {
    const { processes } = this.#options
    return processes?.all.length === 0 ? undefined : processes
  }

  /** Whether the cluster refuses writes to keys for lack of space. */
  get isClusterFull(): boolean {
    return !canStoreWrites(this.#options.group.members(), this.alarms.list())
  }

  checkSerializableRead(): string | undefined {
    if (!this.#isServing) return notServingText
    try {
      this.#options.core.range(probeRange).next()
      return this.#options.dataNode?.checkSerializableRead()
    } catch (error) {
      return toGrpcError(error, 'read').message
    }
  }

  checkRedisData(): string | undefined | Promise<string | undefined> {
    const { databases, hasClients } = this.redis ?? {}
    return hasClients && databases?.isLoading
      ? 'this new member is copying the Redis data'
      : databases?.checkReplica()
  }

  /** What a role process tells its main process: the checks of /readyz that are not about keys. */
  async checkRoleProcess(): Promise<string | undefined> {
    const { alarms, diskProblem } = this.condition()
    if (alarms.includes('corrupt')) return 'its data is damaged'
    if (alarms.includes('noSpace')) return 'the disk is full'
    return this.dataNode?.checkPeers() ?? diskProblem ?? (await this.checkRedisData())
  }

  /** Concurrent calls share one read. */
  checkLinearizableRead(): Promise<string | undefined> {
    this.#pendingRead ??= this.#readLinearizable().finally(() => {
      this.#pendingRead = undefined
    })
    return this.#pendingRead
  }

  /** Resolves when no alarm is left, or after a time in which every alarm without a cause has ended. */
  async settleAlarms(): Promise<void> {
    const { group, quota } = this.#options
    const hasNoAlarm = (): boolean => {
      quota.measure()
      return this.alarms.list().length === 0
    }
    await group.waitApplied(hasNoAlarm, { timeoutMs: settleMs }).catch(() => undefined)
  }

  async #readLinearizable(): Promise<string | undefined> {
    const { group, dataNode } = this.#options
    const failure = this.checkSerializableRead()
    if (failure !== undefined) return failure
    if (dataNode !== undefined) return dataNode.checkLinearizableRead(readTimeoutMs)
    return group.readBarrier({ timeoutMs: readTimeoutMs }).then(
      () => undefined,
      (error: unknown) => toGrpcError(error, 'read').message,
    )
  }

  #ownAlarms(): readonly Alarm['kind'][] {
    const { group, quota } = this.#options
    const alarms = alarmsOfProblems(group.status().problems)
    return quota.isExceeded && !alarms.includes('noSpace') ? ['noSpace', ...alarms] : alarms
  }

  #refresh(): void {
    this.#options.quota.measure()
    this.#options.degradation.check()
    this.#updateGrpc()
    void this.#exchangeAlarms()
    this.#timer = this.#options.time.startTimer(refreshMs, () => this.#refresh())
  }

  async #exchangeAlarms(): Promise<void> {
    const { group, time, roundTrip } = this.#options
    const { leader } = group
    const startedMs = time.monotonicMs()
    if (await this.alarms.exchange(refreshMs)) roundTrip?.(leader, (time.monotonicMs() - startedMs) / 1_000)
  }

  #updateGrpc(): void {
    const isServing = this.checkSerializableRead() === undefined && !this.#options.group.isLearner
    this.grpc.set('', isServing ? 'serving' : 'not-serving')
  }
}
