import { utf8Encode } from '../../../base/util/index.ts'
import { partitionName, type Topic } from '../../../kafka/broker/index.ts'
import * as kafka from '../../../kafka/codec/index.ts'
import type { WiredNode } from '../../../server/wiring/index.ts'
import {
  type AcknowledgedCommit,
  checkGroupChanges,
  type GroupDeletion,
  type GroupHistory,
  type ShareBeginning,
  type Violation,
} from '../checkers/index.ts'
import { produce, responseTimeoutMs, serverTimeoutMs } from '../clients/index.ts'
import type { ClusterNode } from '../cluster/index.ts'
import { commitOf, commit as offsetCommit } from './changed-topic-client.ts'
import { type OperatorCalls, retryMs } from './operator-calls.ts'

const { apiKeys, errorCodes } = kafka
const timeoutMs = 3_000
const stepMsMax = 5_000
const pauseMsMax = 600
const thinkMs = 100
/** The chance that a topic is used for another round. Some nodes do not know a new one. */
const keepChance = 0.7
/** Error codes after which the request has had no effect. */
const notDone: readonly number[] = [errorCodes.notCoordinator, errorCodes.coordinatorLoadInProgress]
const deleteGroups = {
  apiKey: apiKeys.deleteGroups,
  apiVersion: 2,
  write: kafka.writeDeleteGroupsRequest,
  read: kafka.readDeleteGroupsResponse,
}
const shareFetch = {
  apiKey: apiKeys.shareFetch,
  apiVersion: 1,
  write: kafka.writeShareFetchRequest,
  read: kafka.readShareFetchResponse,
}

/**
 * Creates, reconfigures and deletes a consumer group and a share group again and again. They have a topic of their own, and are
 * named after it. A call with an unknown outcome may take effect later, so the operator then goes on with another topic.
 */
export class GroupOperator {
  readonly #calls: OperatorCalls
  readonly #commits: AcknowledgedCommit[] = []
  readonly #deletions: GroupDeletion[] = []
  readonly #beginnings: ShareBeginning[] = []
  #topic: Topic | undefined
  #count = 0

  constructor(calls: OperatorCalls) {
    this.#calls = calls
  }

  get history(): GroupHistory {
    return { commits: this.#commits, deletions: this.#deletions, beginnings: this.#beginnings }
  }

  get violations(): readonly Violation[] {
    return checkGroupChanges(this.history)
  }

  async run(isStopped: () => boolean): Promise<void> {
    const { cluster, random } = this.#calls
    const committing = this.#commit(isStopped)
    while (!isStopped()) {
      const topic = await this.#createTopic()
      this.#topic = topic
      if (topic === undefined) await cluster.scheduler.wait(retryMs)
      for (let goesOn = true; topic !== undefined && goesOn && !isStopped();) {
        const areKnown = await Promise.all([this.#renewConsumers(topic), this.#renewShares(topic)])
        goesOn = !areKnown.includes(false) && random.chance(keepChance)
      }
    }
    await committing
  }

  /** Creates a topic with one partition and two records. */
  async #createTopic(): Promise<Topic | undefined> {
    const wanted = {
      name: `grouped-${++this.#count}`,
      partitions: 1,
      configuration: { 'message.timestamp.after.max.ms': '9223372036854775807' },
    }
    const topic = await this.#calls.atAnyNode(({ broker }) => broker.createTopic(wanted, timeoutMs))
    const leader = topic && (await this.#leaderOf(topic))
    if (leader === undefined) return undefined
    const records = ['first', 'second'].map((text) => ({ key: undefined, value: utf8Encode(text) }))
    const partitionData = [
      { index: 0, records: [kafka.writeBatch(records, { timestamp: Number.MAX_SAFE_INTEGER })] },
    ]
    const topicData = [{ name: wanted.name, partitionData }]
    const request = { transactionalId: undefined, acks: -1, timeoutMs: serverTimeoutMs, topicData }
    const response = await this.#calls.askBroker(leader, produce, request, responseTimeoutMs)
    return response?.responses[0]?.partitionResponses[0]?.errorCode === errorCodes.none ? topic : undefined
  }

  /** Deletes the consumer group and reads its offset. The next commit recreates it. Returns false if an outcome is unknown. */
  async #renewConsumers(topic: Topic): Promise<boolean> {
    const { cluster, random } = this.#calls
    const { scheduler } = cluster
    const group = consumersOf(topic)
    await this.#configure(group, { 'consumer.session.timeout.ms': `${random.between(45_000, 60_000)}` })
    await this.#pause()
    const calledAt = scheduler.now
    if (!(await this.#delete(group))) return false
    const answeredAt = scheduler.now
    await this.#pause()
    const lookedAt = scheduler.now
    const offsets = await this.#step(() =>
      this.#calls.atAnyNode(({ broker }) => broker.groups.offsets(group, timeoutMs)),
    )
    const found = offsets?.committed.find(({ partition }) => partition === partitionName(topic, 0))
    if (offsets !== undefined)
      this.#deletions.push({ group, calledAt, answeredAt, lookedAt, seen: Number(found?.metadata ?? 0) })
    return true
  }

  /** Configures the share group, fetches once and deletes it. Resolves with false if an outcome is unknown. */
  async #renewShares(topic: Topic): Promise<boolean> {
    const { random } = this.#calls
    const group = `${topic.name}-shares`
    const wanted = {
      reset: random.pick(['earliest', 'earliest', 'latest'] as const),
      lockMs: random.between(15_000, 60_000),
    }
    const settings = {
      'share.auto.offset.reset': wanted.reset,
      'share.record.lock.duration.ms': `${wanted.lockMs}`,
    }
    if (!(await this.#configure(group, settings))) return false
    await this.#pause()
    const leader = await this.#leaderOf(topic)
    const response =
      leader &&
      (await this.#calls.askBroker(leader, shareFetch, firstFetchOf(topic, group), responseTimeoutMs))
    const partition = response?.responses[0]?.partitions[0]
    if (
      response?.errorCode !== errorCodes.none ||
      (partition?.errorCode ?? errorCodes.none) !== errorCodes.none
    )
      return false
    const [first] = partition?.acquiredRecords ?? []
    const lockMs = response.acquisitionLockTimeoutMs
    const delivered = first && { offset: first.firstOffset, count: first.deliveryCount, lockMs }
    this.#beginnings.push({ group, ...wanted, delivered })
    return this.#delete(group)
  }

  async #configure(group: string, settings: Readonly<Record<string, string>>): Promise<boolean> {
    const configure = ({ broker }: WiredNode) => broker.configureGroup(group, () => settings, timeoutMs)
    return (await this.#step(() => this.#calls.atAnyNode(configure))) !== undefined
  }

  /** Resolves with whether the group is acknowledged to be gone. */
  async #delete(group: string): Promise<boolean> {
    const isGone = await this.#step(async () => {
      const node = this.#coordinatorOf(group)
      if (node === undefined) return undefined
      const response = await this.#calls.askBroker(
        node,
        deleteGroups,
        { groupsNames: [group] },
        responseTimeoutMs,
      )
      const errorCode = response?.results[0]?.errorCode
      if (errorCode !== undefined && notDone.includes(errorCode)) return undefined
      return errorCode === errorCodes.none || errorCode === errorCodes.groupIdNotFound
    })
    return isGone === true
  }

  async #commit(isStopped: () => boolean): Promise<void> {
    const { cluster, random } = this.#calls
    const { scheduler } = cluster
    for (let number = 1; !isStopped(); number++) {
      await scheduler.wait(2 * thinkMs * random.unit())
      const topic = this.#topic
      const node = topic && this.#coordinatorOf(consumersOf(topic))
      if (topic === undefined || node === undefined) continue
      const [group, calledAt] = [consumersOf(topic), scheduler.now]
      const request = commitOf({ group, topic: topic.name, partition: 0 }, `${number}`)
      const response = await this.#calls.askBroker(node, offsetCommit, request, responseTimeoutMs)
      if (response?.topics[0]?.partitions[0]?.errorCode === errorCodes.none)
        this.#commits.push({ group, number, calledAt, answeredAt: scheduler.now })
    }
  }

  /** Picks any node that believes it is the coordinator, as a stale client would. */
  #coordinatorOf(group: string): ClusterNode | undefined {
    return this.#calls.pick((wired) => leads(wired, wired.broker.coordinators.numberOf(group)))
  }

  #leaderOf({ id }: Topic): Promise<ClusterNode | undefined> {
    return this.#step(async () =>
      this.#calls.pick((wired) => leads(wired, wired.broker.topicById(id)?.partitions[0])),
    )
  }

  #step<Result>(attempt: () => Promise<Result | undefined>): Promise<Result | undefined> {
    return this.#calls.retry(attempt, this.#calls.cluster.scheduler.now + stepMsMax)
  }

  #pause(): Promise<void> {
    return this.#calls.cluster.scheduler.wait(pauseMsMax * this.#calls.random.unit())
  }
}

function consumersOf({ name }: Topic): string {
  return `${name}-consumers`
}

function leads({ cluster }: WiredNode, group: number | undefined): boolean {
  return group !== undefined && cluster.replicas.get(group)?.group.isSettledLeader === true
}

function firstFetchOf({ id: topicId }: Topic, groupId: string): kafka.ShareFetchRequest {
  return {
    groupId,
    memberId: 'worker',
    shareSessionEpoch: 0,
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: 65_536,
    maxRecords: 2,
    batchSize: 2,
    shareAcquireMode: 0,
    isRenewAck: false,
    topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }],
    forgottenTopicsData: [],
  }
}
