import { present } from '../../../base/util/index.ts'
import { partitionName, type Topic, type TopicConfiguration } from '../../../kafka/broker/index.ts'
import { lastOffsetOf } from '../../../kafka/codec/index.ts'
import type { WiredNode } from '../../../server/wiring/index.ts'
import {
  type ChangeHistory,
  checkTopicChanges,
  type Phase,
  type SeenPartition,
  type Violation,
} from '../checkers/index.ts'
import { seenRecords } from '../clients/index.ts'
import { ChangedTopicClient, changedTopicName, idleGroup } from './changed-topic-client.ts'
import { type OperatorCalls, retryMs } from './operator-calls.ts'

const timeoutMs = 3_000
const phaseMsMax = 1_500
/** A look at the topic is given up after this time. */
const lookMsMax = 5_000
const partitionsMax = 4
const keepingAll: TopicConfiguration = { 'segment.bytes': '200', 'retention.ms': '-1' }
const deleting: readonly TopicConfiguration[] = [
  { ...keepingAll, 'quorate.backlog.bytes': '150', 'quorate.backlog.policy': 'drop' },
  { ...keepingAll, 'quorate.backlog.bytes': '300', 'quorate.backlog.policy': 'drop' },
  { ...keepingAll, 'retention.bytes': '1' },
  { ...keepingAll, 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' },
]

/** A change that was acknowledged. `topic` is undefined after a deletion. */
interface Change {
  readonly topic: Topic | undefined
}

/**
 * Creates, reconfigures, grows and deletes one topic again and again, while a client uses it. After each change that was
 * acknowledged, it lets some time pass, and notes what the topic then has.
 */
export class TopicOperator {
  readonly #calls: OperatorCalls
  readonly #client: ChangedTopicClient
  readonly #phases: Phase[] = []

  constructor(calls: OperatorCalls) {
    this.#calls = calls
    this.#client = new ChangedTopicClient(calls)
  }

  get history(): ChangeHistory {
    return { writes: this.#client.writes, phases: this.#phases }
  }

  get violations(): readonly Violation[] {
    return checkTopicChanges(this.history)
  }

  async run(isStopped: () => boolean): Promise<void> {
    const clients = [this.#client.run('record', isStopped), this.#client.run('commit', isStopped)]
    while (!isStopped()) {
      const change = await this.#calls.atAnyNode((wired) => this.#change(wired))
      if (change === undefined) await this.#calls.cluster.scheduler.wait(retryMs)
      else await this.#watch(change)
    }
    await Promise.all(clients)
  }

  /** Resolves with whether a change is acknowledged. */
  async changeOnce(): Promise<boolean> {
    return (await this.#calls.atAnyNode((wired) => this.#change(wired))) !== undefined
  }

  async #change({ broker }: WiredNode): Promise<Change> {
    const { random } = this.#calls
    const name = changedTopicName
    const known = broker.topic(name)
    const keeps = known === undefined ? random.chance(0.7) : !keepsAll(known)
    const configuration = keeps ? keepingAll : random.pick(deleting)
    if (known === undefined) {
      const wanted = { name, partitions: random.between(1, 3), configuration }
      return { topic: await broker.createTopic(wanted, timeoutMs) }
    }
    if (random.chance(0.3)) {
      await broker.deleteTopic(name, timeoutMs)
      return { topic: undefined }
    }
    if (known.partitions.length < partitionsMax && random.chance(0.2))
      await broker.addPartitions(name, known.partitions.length + 1, timeoutMs)
    return { topic: await broker.configureTopic(name, () => configuration, timeoutMs) }
  }

  /** Records a phase, but only if the topic is still the same at its end: a node that has died may have sent a creation. */
  async #watch({ topic }: Change): Promise<void> {
    const { scheduler } = this.#calls.cluster
    const since = scheduler.now
    const first = topic && (await this.#lookAt(topic))
    await scheduler.wait(phaseMsMax * this.#calls.random.unit() ** (topic === undefined ? 3 : 1))
    const until = scheduler.now
    const partitions = topic && (await this.#lookAt(topic))
    const isSame = await this.#retry(async ({ broker }) => {
      await broker.confirmCatalog(timeoutMs)
      return broker.topic(changedTopicName)?.id === topic?.id
    }, scheduler.now + lookMsMax)
    if (isSame !== true) return
    if (topic === undefined) this.#phases.push({ since, until, topic })
    else if (first !== undefined && partitions !== undefined) {
      const firstStarts = first.map(({ startOffset }) => startOffset)
      this.#phases.push({ since, until, topic: { keepsAll: keepsAll(topic), firstStarts, partitions } })
    }
  }

  /** Reads the records and commits of all partitions. Returns undefined if that takes too long. */
  async #lookAt(topic: Topic): Promise<readonly SeenPartition[] | undefined> {
    const endMs = this.#calls.cluster.scheduler.now + lookMsMax
    const offsets = await this.#retry(({ broker }) => broker.groups.offsets(idleGroup, timeoutMs), endMs)
    const seen: SeenPartition[] = []
    for (const partition of topic.partitions.keys()) {
      const read = await this.#retry((wired) => readPartition(wired, topic, partition), endMs)
      if (offsets === undefined || read === undefined) return undefined
      const committed = offsets.committed.find(
        (offset) => offset.partition === partitionName(topic, partition),
      )
      seen.push({ ...read, commit: Number(committed?.metadata ?? 0) })
    }
    return seen
  }

  #retry<Result>(work: (wired: WiredNode) => Promise<Result>, endMs: number): Promise<Result | undefined> {
    return this.#calls.retry(() => this.#calls.atAnyNode(work), endMs)
  }
}

function keepsAll({ configuration }: Topic): boolean {
  return Object.keys(configuration).every((name) => name in keepingAll)
}

/** Reads a partition at its leader. The node may know the topic after a split, or not at all. Error `not-leader`. */
async function readPartition(
  { broker }: WiredNode,
  created: Topic,
  partition: number,
): Promise<Omit<SeenPartition, 'commit'>> {
  const topic = broker.topicById(created.id) ?? created
  const { startOffset, endOffset } = await broker.confirmPartition(topic, partition, timeoutMs)
  const records: number[] = []
  for (let offset = startOffset; offset < endOffset;) {
    const batches = await broker.read(topic, partition, offset, 65_536)
    records.push(...batches.flatMap(seenRecords).map(({ value }) => Number(value)))
    offset = lastOffsetOf(present(batches.at(-1), 'a read returns a batch')) + 1
  }
  return { startOffset, records }
}
