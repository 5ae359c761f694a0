import {
  type Entropy,
  type Logger,
  type NodeBudget,
  randomU64,
  type Time,
  type Timer,
} from '../../../base/io/index.ts'
import { formatId, isQuorateError, QuorateError } from '../../../base/util/index.ts'
import type { Broker, Topic } from '../../broker/index.ts'
import { errorCodes } from '../../codec/index.ts'
import {
  defaultEpochGroupLimits,
  defaultGroupLimits,
  GroupCoordinators,
  type RebalanceEvent,
  type TopicTable,
} from '../../consumer-groups/index.ts'
import { webhookOfReplay } from '../../webhook-rules/index.ts'
import { type Failure, failureOf, refusal } from '../requests/index.ts'
import { memberTimesOf } from '../settings/index.ts'
import { WaitingFetches } from './waiting-fetches.ts'

export interface GroupHostOptions {
  readonly broker: Broker
  readonly time: Time
  readonly logger: Logger
  readonly entropy: Entropy
  readonly budget?: NodeBudget | undefined
}

/** The limit for classic, newer and share groups together. */
const groupBytesMax = defaultGroupLimits.bytesMax + 2 * defaultEpochGroupLimits.bytesMax
const saveTimeoutMs = 10_000
/** Kafka's defaults for `offsets.retention.minutes` and `offsets.retention.check.interval.ms`. */
const offsetRetentionMs = 7 * 24 * 60 * 60 * 1_000
const expiryIntervalMs = 10 * 60 * 1_000
/** One search deletes at most this many groups. Each takes a command, and the others wait for the next search. */
const deletionsMax = 1_000

/** The consumer groups of all coordinators that this node leads. */
export class GroupHost {
  readonly #broker: Broker
  /** The coordinators, by the number of their partition group. */
  readonly #hosted = new Map<number, HostedCoordinator>()
  #isStopped = false
  /** The fetches that end early when a group waits for their client. */
  readonly fetches: WaitingFetches

  constructor(options: GroupHostOptions) {
    const { broker, time, budget } = options
    this.#broker = broker
    this.fetches = new WaitingFetches(time)
    const bytesMax = (): number => (budget?.bufferBytesMax(groupBytesMax) ?? Infinity) / this.#hosted.size
    broker.groups.onCoordinating((number, saved) => {
      this.#hosted.get(number)?.end()
      this.#hosted.delete(number)
      if (saved === undefined || this.#isStopped) return
      this.#hosted.set(
        number,
        new HostedCoordinator({ ...options, number, fetches: this.fetches, bytesMax }, saved),
      )
    })
  }

  /** Calls `run` with the coordinators of a group and the time. Error: `not-leader` if another node coordinates it. */
  use<Result>(groupId: string, run: (coordinators: GroupCoordinators, nowMs: number) => Result): Result {
    return this.#require(this.#broker.groups.coordinatorOf(groupId)).use(run)
  }

  /** Like `use`, but undefined if another node coordinates the group. */
  useIfHosted<Result>(
    groupId: string,
    run: (coordinators: GroupCoordinators, nowMs: number) => Result,
  ): Result | undefined {
    return this.#hosted.get(this.#broker.coordinators.numberOf(groupId))?.use(run)
  }

  /** The groups of one coordinator. Error: `not-leader`. */
  list(coordinator: number): ReturnType<GroupCoordinators['list']> {
    return this.#require(coordinator).use((coordinators) => coordinators.list())
  }

  /** The connection of a waiting JoinGroup or SyncGroup has ended. `response` is not called any more. */
  cancel(groupId: string, response: Parameters<GroupCoordinators['classic']['cancel']>[1]): void {
    this.useIfHosted(groupId, ({ classic }, nowMs) => classic.cancel(groupId, response, nowMs))
  }

  /** Responds to all waiting members, so that they look for the next coordinator. */
  stop(): void {
    this.#isStopped = true
    for (const hosted of this.#hosted.values()) hosted.end()
    this.#hosted.clear()
  }

  #require(coordinator: number): HostedCoordinator {
    const hosted = this.#hosted.get(coordinator)
    if (hosted !== undefined) return hosted
    throw new QuorateError('not-leader', 'this node is not the coordinator of consumer groups')
  }
}

interface HostedOptions extends GroupHostOptions {
  /** The number of the coordinator's partition group. */
  readonly number: number
  readonly fetches: WaitingFetches
  bytesMax(): number
}

/** Runs the rules of `consumer-groups` while this node leads a coordinator: gives them timers, durable storage and ids. */
class HostedCoordinator {
  readonly #options: HostedOptions
  readonly #coordinators: GroupCoordinators
  /** The topics that the coordinators know. */
  #topics: readonly Topic[]
  #timer: { readonly timer: Timer; readonly dueMs: number } | undefined
  /** Runs between two searches for offsets that have expired. */
  #expiry: Timer | undefined
  #hasEnded = false

  constructor(options: HostedOptions, saved: ReadonlyMap<string, Uint8Array>) {
    const { broker, time, entropy, logger, bytesMax } = options
    this.#options = options
    this.#topics = broker.topics()
    this.#coordinators = new GroupCoordinators({
      saved,
      limits: defaultGroupLimits,
      epochLimits: defaultEpochGroupLimits,
      bytesMax,
      epochSettingsOf: (groupId) => memberTimesOf(broker.groupConfiguration(groupId), false),
      shareSettingsOf: (groupId) => memberTimesOf(broker.groupConfiguration(groupId), true),
      topics: tableOf(this.#topics),
      nowMs: time.monotonicMs(),
      nextMemberId: (prefix) => `${prefix}-${formatId(randomU64(entropy))}${formatId(randomU64(entropy))}`,
      log: (event) => logger.log('info', 'consumer-group-rebalanced', fieldsOf(event)),
      save: (groupId, state) => this.#save(groupId, state),
    })
    this.#schedule()
    this.#awaitExpiry()
  }

  use<Result>(run: (coordinators: GroupCoordinators, nowMs: number) => Result): Result {
    this.#refreshTopics()
    const result = run(this.#coordinators, this.#options.time.monotonicMs())
    this.#schedule()
    return result
  }

  end(): void {
    this.#hasEnded = true
    this.#timer?.timer.cancel()
    this.#expiry?.cancel()
    this.#coordinators.close(errorCodes.notCoordinator)
  }

  #awaitExpiry(): void {
    this.#expiry = this.#options.time.startTimer(expiryIntervalMs, () => {
      this.#expireOffsets()
        .catch((error: unknown) => {
          if (!isQuorateError(error)) throw error
          this.#options.logger.log('debug', 'offsets-not-expired', { cause: error.message })
        })
        .finally(() => {
          if (!this.#hasEnded) this.#awaitExpiry()
        })
    })
  }

  /** Expires groups that have been idle for a long time. */
  async #expireOffsets(): Promise<void> {
    const { broker, logger, number } = this.#options
    const used = new Set<string>()
    for (const { groupId, groupState } of this.#coordinators.list())
      if (groupState !== 'Empty') used.add(groupId)
    // The offsets of a webhook never expire: it can pause for any time, and would otherwise begin again at the start of its
    // topic.
    const isWebhook = (name: string): boolean => 'webhook.url' in broker.groupConfiguration(name)
    const isKept = (group: string): boolean =>
      used.has(group) || isWebhook(group) || isWebhook(webhookOfReplay(group))
    const expired = await broker.groups.expireOffsets(number, isKept, offsetRetentionMs, saveTimeoutMs)
    for (const group of expired) logger.log('info', 'consumer-group-expired', { group })
    if (!this.#hasEnded) this.#deleteUnused()
  }

  /** As in Kafka, a consumer group goes when it has neither members nor offsets, and a share group stays. */
  #deleteUnused(): void {
    const { broker, number } = this.#options
    const withOffsets = new Set(broker.groups.names(number))
    const unused = this.#coordinators
      .list()
      .filter(
        ({ groupId, groupState, groupType }) =>
          groupState === 'Empty' && groupType !== 'share' && !withOffsets.has(groupId),
      )
    for (const { groupId } of unused.slice(0, deletionsMax))
      this.use((coordinators, nowMs) => coordinators.delete(groupId, nowMs, () => undefined))
  }

  #refreshTopics(): void {
    const topics = this.#options.broker.topics()
    if (topics === this.#topics) return
    this.#topics = topics
    this.#coordinators.setTopics(tableOf(topics))
  }

  #save(groupId: string, state: Uint8Array | undefined): void {
    const done = (errorCode: number): void => {
      if (this.#hasEnded) return
      this.#coordinators.saved(groupId, errorCode, this.#options.time.monotonicMs())
      this.#schedule()
    }
    this.#options.broker.groups.save(groupId, state, saveTimeoutMs).then(
      () => done(errorCodes.none),
      (error: unknown) => done(coordinatorFailure(error).errorCode),
    )
  }

  #schedule(): void {
    const { time, fetches } = this.#options
    const { dueMs, classic } = this.#coordinators
    fetches.watch(classic)
    if (dueMs === Infinity || (this.#timer !== undefined && this.#timer.dueMs <= dueMs)) return
    this.#timer?.timer.cancel()
    const timer = time.startTimer(Math.max(0, dueMs - time.monotonicMs()), () => {
      this.#timer = undefined
      this.use((coordinators, nowMs) => coordinators.tick(nowMs))
    })
    this.#timer = { timer, dueMs }
  }
}

function tableOf(topics: readonly Topic[]): TopicTable {
  return new Map(topics.map(({ name, id, partitions }) => [name, { id, partitionCount: partitions.length }]))
}

function fieldsOf({ groupId, generationId, outcome, cause, durationMs, memberCount }: RebalanceEvent) {
  return {
    group: groupId,
    generation: generationId,
    outcome,
    cause,
    durationMs: Math.round(durationMs),
    members: memberCount,
  }
}

/**
 * Like `failureOf` for requests to the coordinator, which can all be retried. Clients look for the coordinator again after these
 * codes.
 */
export function coordinatorFailure(error: unknown): Failure {
  if (isQuorateError(error, 'not-leader', 'stopped')) return refusal('notCoordinator', error.message)
  const failure = failureOf(error, true)
  const isLasting = isQuorateError(error, 'invalid-argument', 'request-too-large', 'topic-not-found')
  return isLasting ? failure : { ...failure, errorCode: errorCodes.coordinatorNotAvailable }
}

/**
 * Runs `run` for one of the groups or transactions in a request, and turns an error into its result: the others may have another
 * coordinator.
 */
export async function orRefused<Result>(
  run: () => Result | Promise<Result>,
  refuse: (failure: Failure) => Result,
): Promise<Result> {
  try {
    return await run()
  } catch (error) {
    return refuse(coordinatorFailure(error))
  }
}
