import { utf8Encode } from '../../../base/util/index.ts'
import {
  apiKeys,
  errorCodes,
  type OffsetCommitRequest,
  type OffsetCommitResponse,
  readOffsetCommitResponse,
  writeBatch,
  writeOffsetCommitRequest,
} from '../../../kafka/codec/index.ts'
import type { WiredNode } from '../../../server/wiring/index.ts'
import type { AcknowledgedWrite } from '../checkers/index.ts'
import { type KafkaCall, produce, responseTimeoutMs, serverTimeoutMs } from '../clients/index.ts'
import type { ClusterNode } from '../cluster/index.ts'
import type { OperatorCalls } from './operator-calls.ts'

export const changedTopicName = 'changed'
/** A consumer group that never reads, so all records are its backlog. Its commits carry their numbers as metadata. */
export const idleGroup = 'idle'

const thinkMs = 60
export const commit: KafkaCall<OffsetCommitRequest, OffsetCommitResponse> = {
  apiKey: apiKeys.offsetCommit,
  apiVersion: 7,
  write: writeOffsetCommitRequest,
  read: readOffsetCommitResponse,
}

/** Produces and commits for the topic that changes. It asks any node that believes it is in charge, as a stale client would. */
export class ChangedTopicClient {
  readonly writes: AcknowledgedWrite[] = []
  readonly #calls: OperatorCalls
  #lastNumber = 0

  constructor(calls: OperatorCalls) {
    this.#calls = calls
  }

  /** One write at a time, until `isStopped`. */
  async run(kind: AcknowledgedWrite['kind'], isStopped: () => boolean): Promise<void> {
    const { cluster, random } = this.#calls
    const { scheduler, nodes, placed } = cluster
    while (!isStopped()) {
      await scheduler.wait(2 * thinkMs * random.unit())
      const targets = nodes.flatMap((node) =>
        partitionsServed(placed?.at(node), kind).map((partition) => ({ node, partition })),
      )
      if (targets.length === 0) continue
      const { node, partition } = random.pick(targets)
      const write = { kind, number: ++this.#lastNumber, partition, calledAt: scheduler.now }
      const text = `${write.number}`
      const errorCode = await (kind === 'record'
        ? this.#produce(node, partition, text)
        : this.#commit(node, partition, text))
      if (errorCode === errorCodes.none) this.writes.push({ ...write, answeredAt: scheduler.now })
    }
  }

  async #produce(node: ClusterNode, index: number, text: string): Promise<number | undefined> {
    const batch = writeBatch([{ key: utf8Encode('key'), value: utf8Encode(text) }], { timestamp: 1 })
    const topicData = [{ name: changedTopicName, partitionData: [{ index, records: [batch] }] }]
    const request = { transactionalId: undefined, acks: -1, timeoutMs: serverTimeoutMs, topicData }
    const response = await this.#calls.askBroker(node, produce, request, responseTimeoutMs)
    return response?.responses[0]?.partitionResponses[0]?.errorCode
  }

  async #commit(node: ClusterNode, partition: number, text: string): Promise<number | undefined> {
    const request = commitOf({ group: idleGroup, topic: changedTopicName, partition }, text)
    const response = await this.#calls.askBroker(node, commit, request, responseTimeoutMs)
    return response?.topics[0]?.partitions[0]?.errorCode
  }
}

function partitionsServed(wired: WiredNode | undefined, kind: AcknowledgedWrite['kind']): number[] {
  if (wired === undefined) return []
  const { broker, cluster } = wired
  const groups = broker.topic(changedTopicName)?.partitions ?? []
  return groups.flatMap((own, partition) => {
    const number = kind === 'record' ? own : broker.coordinators.numberOf(idleGroup)
    return cluster.replicas.get(number)?.group.isSettledLeader === true ? [partition] : []
  })
}

/** Returns the commit request of a client that is no member of its group. */
export function commitOf(
  { group, topic, partition }: { readonly group: string; readonly topic: string; readonly partition: number },
  committedMetadata: string,
): OffsetCommitRequest {
  const partitions = [
    { partitionIndex: partition, committedOffset: 0, committedLeaderEpoch: -1, committedMetadata },
  ]
  return {
    groupId: group,
    generationIdOrMemberEpoch: -1,
    memberId: '',
    groupInstanceId: undefined,
    retentionTimeMs: -1,
    topics: [{ name: topic, partitions }],
  }
}
