import {
  type Entropy,
  type Logger,
  type NodeBudget,
  randomU64,
  type Time,
  type Timer,
} from '../../base/io/index.ts'
import { formatId, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { Broker, Topic } from '../broker/index.ts'
import { errorCodes } from '../codec/index.ts'
import {
  defaultEpochGroupLimits,
  defaultGroupLimits,
  GroupCoordinators,
  type RebalanceEvent,
  type TopicTable,
} from '../consumer-groups/index.ts'
import { type Failure, failureOf, refusal } from './error-map.ts'
import { memberTimesOf } from './group-configuration.ts'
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

/** Runs the rules of `consumer-groups` while this node is the coordinator: gives them time, memory that lasts, and ids. */
export class GroupHost {
  readonly #options: GroupHostOptions
  #coordinators: GroupCoordinators | undefined
  /** The topics that the coordinators know. */
  #topics: readonly Topic[] = []
  #timer: { readonly timer: Timer; readonly dueMs: number } | undefined
  /** Runs between two searches for offsets that have expired. */
  #expiry: Timer | undefined
  #isStopped = false
  /** The fetches that end early when a group waits for their client. */
  readonly fetches: WaitingFetches

  constructor(options: GroupHostOptions) {
    this.#options = options
    this.fetches = new WaitingFetches(options.time)
    options.broker.groups.onCoordinating((saved) => {
      this.#end()
      if (saved !== undefined && !this.#isStopped) this.#begin(saved)
    })
  }

  /** Calls `run` with the coordinators and the time. Error: `not-leader` if another node is the coordinator. */
  use<Result>(run: (coordinators: GroupCoordinators, nowMs: number) => Result): Result {
    const coordinators = this.#coordinators
    if (coordinators === undefined)
      throw new QuorateError('not-leader', 'this node is not the coordinator of consumer groups')
    this.#refreshTopics(coordinators)
    const result = run(coordinators, this.#options.time.monotonicMs())
    this.#schedule(coordinators)
    return result
  }

  /** The connection of a waiting JoinGroup or SyncGroup has ended. `response` is not called any more. */
  cancel(groupId: string, response: Parameters<GroupCoordinators['classic']['cancel']>[1]): void {
    if (this.#coordinators !== undefined)
      this.use(({ classic }, nowMs) => classic.cancel(groupId, response, nowMs))
  }

  /** Responds to all waiting members, so that they look for the next coordinator. */
  stop(): void {
    this.#isStopped = true
    this.#end()
  }

  #begin(saved: ReadonlyMap<string, Uint8Array>): void {
    const { broker, time, entropy, logger, budget } = this.#options
    this.#topics = broker.topics()
    const coordinators = new GroupCoordinators({
      saved,
      limits: defaultGroupLimits,
      epochLimits: defaultEpochGroupLimits,
      bytesMax: () => budget?.bufferBytesMax(groupBytesMax) ?? Infinity,
      epochSettingsOf: (groupId) => memberTimesOf(broker.groupConfiguration(groupId), false),
      shareSettingsOf: (groupId) => memberTimesOf(broker.groupConfiguration(groupId), true),
      topics: tableOf(this.#topics),
      nowMs: time.monotonicMs(),
      nextMemberId: (prefix) => `${prefix}-${formatId(randomU64(entropy))}${formatId(randomU64(entropy))}`,
      log: (event) => logger.log('info', 'consumer-group-rebalanced', fieldsOf(event)),
      save: (groupId, state) => this.#save(coordinators, groupId, state),
    })
    this.#coordinators = coordinators
    this.#schedule(coordinators)
    this.#awaitExpiry(coordinators)
  }

  #awaitExpiry(coordinators: GroupCoordinators): void {
    this.#expiry = this.#options.time.startTimer(expiryIntervalMs, () => {
      this.#expireOffsets(coordinators)
        .catch((error: unknown) => {
          if (!isQuorateError(error)) throw error
          this.#options.logger.log('debug', 'offsets-not-expired', { cause: error.message })
        })
        .finally(() => {
          if (this.#coordinators === coordinators) this.#awaitExpiry(coordinators)
        })
    })
  }

  /** Expires groups that have been idle for a long time. */
  async #expireOffsets(coordinators: GroupCoordinators): Promise<void> {
    const { broker, logger } = this.#options
    const used = new Set<string>()
    for (const { groupId, groupState } of coordinators.list()) if (groupState !== 'Empty') used.add(groupId)
    const hasMembers = (group: string): boolean => used.has(group)
    for (const group of await broker.groups.expireOffsets(hasMembers, offsetRetentionMs, saveTimeoutMs)) {
      logger.log('info', 'consumer-group-expired', { group })
      if (this.#coordinators === coordinators)
        this.use((_, nowMs) => coordinators.delete(group, nowMs, () => undefined))
    }
  }

  #end(): void {
    this.#timer?.timer.cancel()
    this.#timer = undefined
    this.#expiry?.cancel()
    this.#coordinators?.close(errorCodes.notCoordinator)
    this.#coordinators = undefined
  }

  #refreshTopics(coordinators: GroupCoordinators): void {
    const topics = this.#options.broker.topics()
    if (topics === this.#topics) return
    this.#topics = topics
    coordinators.setTopics(tableOf(topics))
  }

  #save(coordinators: GroupCoordinators, groupId: string, state: Uint8Array | undefined): void {
    const done = (errorCode: number): void => {
      if (this.#coordinators !== coordinators) return
      coordinators.saved(groupId, errorCode, this.#options.time.monotonicMs())
      this.#schedule(coordinators)
    }
    this.#options.broker.groups.save(groupId, state, saveTimeoutMs).then(
      () => done(errorCodes.none),
      (error: unknown) => done(coordinatorFailure(error).errorCode),
    )
  }

  #schedule(coordinators: GroupCoordinators): void {
    this.fetches.watch(coordinators.classic)
    const { dueMs } = coordinators
    if (dueMs === Infinity || (this.#timer !== undefined && this.#timer.dueMs <= dueMs)) return
    this.#timer?.timer.cancel()
    const { time } = this.#options
    const timer = time.startTimer(Math.max(0, dueMs - time.monotonicMs()), () => {
      this.#timer = undefined
      this.#refreshTopics(coordinators)
      coordinators.tick(time.monotonicMs())
      this.#schedule(coordinators)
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
