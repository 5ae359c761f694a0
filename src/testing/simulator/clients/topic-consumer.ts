import { isQuorateError, present, type SeededRandom, utf8Decode } from '../../../base/util/index.ts'
import {
  apiKeys,
  errorCodes,
  type FetchResponsePartition,
  readBatchHeader,
  readFetchResponse,
  readMarker,
  readOffsetCommitResponse,
  readOffsetFetchResponse,
  readRecords,
  splitBatches,
  writeFetchRequest,
  writeOffsetCommitRequest,
  writeOffsetFetchRequest,
} from '../../../kafka/codec/index.ts'
import {
  type Committer,
  type Deletion,
  markerValue,
  type OffsetCall,
  type Poll,
  type SeenRecord,
} from '../checkers/index.ts'
import type { ClientTime } from '../environment/index.ts'
import { coordinatorOf, type TopicClient, topicName } from './topic-client.ts'
import { deletedEnd } from './topic-deleter.ts'
import { transactionalGroup } from './transactional-producer.ts'

const fetchRecords = {
  apiKey: apiKeys.fetch,
  apiVersion: 11,
  write: writeFetchRequest,
  read: readFetchResponse,
}
const commit = {
  apiKey: apiKeys.offsetCommit,
  apiVersion: 7,
  write: writeOffsetCommitRequest,
  read: readOffsetCommitResponse,
}
const lookup = {
  apiKey: apiKeys.offsetFetch,
  apiVersion: 7,
  write: writeOffsetFetchRequest,
  read: readOffsetFetchResponse,
}
const retryMsMax = 200
const readCommitted = 1
/** Errors that mean that others have replaced the member, so its commit has no effect. */
const fencedCodes: readonly number[] = [errorCodes.illegalGeneration, errorCodes.unknownMemberId]

export interface ConsumerSetup {
  readonly name: string
  readonly client: TopicClient
  readonly scheduler: ClientTime
  readonly random: SeededRandom
  readonly partitions: number
  readonly thinkMs: number
  /** Gives only records of committed transactions, and records without a transaction, to its program. Default: false. */
  readonly wantsCommitted?: boolean
  readonly polls: Poll[]
  readonly offsets: OffsetCall[]
  /** The deletions of the run, so that the consumer can skip deleted records. Default: none. */
  readonly deletions?: readonly Deletion[]
}

/** Reads all partitions from the start on, commits its offsets, and sometimes continues from the committed ones. */
export class TopicConsumer {
  readonly #setup: ConsumerSetup
  /** The next offset of each partition. */
  readonly #next: number[]
  /** Some clients tell the server which leader they expect, others do not. */
  readonly #knowsEpochs: boolean
  #isStopped = false

  constructor(setup: ConsumerSetup) {
    this.#setup = setup
    this.#knowsEpochs = setup.random.chance(0.5)
    this.#next = Array.from({ length: setup.partitions }, () => 0)
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Resolves when the consumer was stopped and its last request has ended. */
  async run(): Promise<void> {
    const { scheduler, random, thinkMs } = this.#setup
    while (!this.#isStopped) {
      const isServed = await this.#act(random.between(0, this.#next.length))
      await scheduler.wait(isServed ? 2 * thinkMs * random.unit() : retryMsMax * random.unit())
    }
  }

  async #act(partition: number): Promise<boolean> {
    const { random } = this.#setup
    if (random.chance(0.1)) return await this.commit(partition)
    if (random.chance(0.05)) return await this.#restart(partition)
    if (random.chance(0.1)) return (await this.lookUp(transactionalGroup, partition)) !== undefined
    const records = await this.poll(partition, random.pick([0, 200]), random.pick([1, 500, 1_048_576]))
    // Simulate a program that handles only some of the records, and reads the rest again later.
    if (records !== undefined && random.chance(0.3))
      this.#next[partition] = (this.#next[partition] ?? 0) - random.between(0, records.length + 1)
    return records !== undefined
  }

  /** Reads on in one partition. Undefined: no server answered, or the response was an error. */
  async poll(
    partition: number,
    maxWaitMs: number,
    partitionMaxBytes: number,
  ): Promise<readonly SeenRecord[] | undefined> {
    const { name, client, scheduler, polls, wantsCommitted = false } = this.#setup
    const offset = this.#next[partition] ?? 0
    const calledAt = scheduler.now
    try {
      const answer = await client.callLeader(partition, fetchRecords, (epoch) => {
        const currentLeaderEpoch = this.#knowsEpochs ? epoch : -1
        const isolationLevel = wantsCommitted ? readCommitted : 0
        const wanted = { partition, offset, maxWaitMs, partitionMaxBytes, currentLeaderEpoch, isolationLevel }
        return fetchRequest(wanted)
      })
      const found = present(answer.responses[0]?.partitions[0], 'the request had a partition')
      const isOutside = found.errorCode === errorCodes.offsetOutOfRange
      if (found.errorCode !== errorCodes.none && !isOutside) {
        client.forget()
        return undefined
      }
      const batches = (found.records ?? []).flatMap((part) => splitBatches(part))
      const records = isOutside ? undefined : recordsFrom(offset, batches)
      const committed = wantsCommitted ? recordsFrom(offset, committedBatches(found, batches)) : undefined
      polls.push({
        consumer: name,
        partition,
        offset,
        calledAt,
        returnedAt: scheduler.now,
        records,
        committed,
      })
      scheduler.note(records?.length ?? 0)
      this.#next[partition] = isOutside
        ? Math.max(offset, deletedEnd(this.#setup.deletions ?? [], partition))
        : offset + (records?.length ?? 0)
      return records
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return undefined
    }
  }

  /** Sets the offset of the next record to read in a partition. */
  seek(partition: number, offset: number): void {
    this.#next[partition] = offset
  }

  /** Commits how far it has read. `committer` undefined: the group has no members. */
  async commit(partition: number, group: string = this.#setup.name, committer?: Committer): Promise<boolean> {
    const offset = this.#next[partition] ?? 0
    const call = this.#record('commit', { group, committer }, partition, offset)
    const committed = {
      partitionIndex: partition,
      committedOffset: offset,
      committedLeaderEpoch: -1,
      committedMetadata: '',
    }
    return await this.#callCoordinator(call, async (client) => {
      const { topics } = await client.callCoordinator(coordinatorOf.group(call.group), commit, {
        groupId: call.group,
        generationIdOrMemberEpoch: committer?.generation ?? -1,
        memberId: committer?.member ?? '',
        groupInstanceId: undefined,
        retentionTimeMs: -1,
        topics: [{ name: topicName, partitions: [committed] }],
      })
      return topics[0]?.partitions[0]?.errorCode ?? errorCodes.unknownServerError
    })
  }

  /** Continues from the committed offset, as after a restart of the consumer. */
  async #restart(partition: number): Promise<boolean> {
    const offset = await this.lookUp(this.#setup.name, partition)
    if (offset !== undefined) this.#next[partition] = Math.max(0, offset)
    return offset !== undefined
  }

  /** Returns the committed offset of a group: -1 if there is none, and undefined without a response. */
  async lookUp(group: string, partition: number): Promise<number | undefined> {
    const call = this.#record('lookup', { group }, partition, -1)
    const isServed = await this.#callCoordinator(call, async (client) => {
      const { errorCode, topics } = await client.callCoordinator(coordinatorOf.group(call.group), lookup, {
        groupId: call.group,
        topics: [{ name: topicName, partitionIndexes: [partition] }],
        groups: [],
        requireStable: true,
      })
      const found = topics[0]?.partitions[0]
      call.offset = found?.committedOffset ?? -1
      return errorCode === errorCodes.none ? (found?.errorCode ?? errorCodes.none) : errorCode
    })
    return isServed ? call.offset : undefined
  }

  #record(
    kind: OffsetCall['kind'],
    who: Pick<OffsetCall, 'group' | 'committer'>,
    partition: number,
    offset: number,
  ): OffsetCall {
    const { scheduler, offsets } = this.#setup
    const outcome = { kind: 'unknown' } as const
    const call: OffsetCall = { kind, ...who, partition, calledAt: scheduler.now, offset, outcome }
    offsets.push(call)
    return call
  }

  /** Most errors leave the outcome of a commit unknown, because clients retry it after them. */
  async #callCoordinator(call: OffsetCall, act: (client: TopicClient) => Promise<number>): Promise<boolean> {
    const { client, scheduler } = this.#setup
    try {
      const errorCode = await act(client)
      const isDone = errorCode === errorCodes.none
      if (isDone) call.outcome = { kind: 'answered', returnedAt: scheduler.now }
      else if (fencedCodes.includes(errorCode)) call.outcome = { kind: 'failed' }
      else client.forget()
      return isDone
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return false
    }
  }
}

function fetchRequest(wanted: {
  partition: number
  offset: number
  maxWaitMs: number
  partitionMaxBytes: number
  currentLeaderEpoch: number
  isolationLevel: number
}): Parameters<typeof writeFetchRequest>[1] {
  const {
    partition,
    offset: fetchOffset,
    maxWaitMs,
    partitionMaxBytes,
    currentLeaderEpoch,
    isolationLevel,
  } = wanted
  const asked = {
    partition,
    currentLeaderEpoch,
    fetchOffset,
    lastFetchedEpoch: -1,
    logStartOffset: -1,
    partitionMaxBytes,
    replicaDirectoryId: '',
  }
  return {
    clusterId: undefined,
    replicaId: -1,
    replicaState: undefined,
    maxWaitMs,
    minBytes: 1,
    maxBytes: 1_048_576,
    isolationLevel,
    sessionId: 0,
    sessionEpoch: -1,
    topics: [{ topic: topicName, topicId: '', partitions: [asked] }],
    forgottenTopicsData: [],
    rackId: '',
  }
}

/** A client skips the beginning of a batch that contains the offset which was asked for. */
function recordsFrom(offset: number, batches: readonly Uint8Array[]): SeenRecord[] {
  const records = batches.flatMap(seenRecords)
  const first = records.findIndex((record) => record.offset >= offset)
  return first === -1 ? [] : records.slice(first)
}

/** Skips transaction markers and the batches of aborted transactions, exactly as Kafka's clients do. */
function committedBatches(
  { abortedTransactions }: FetchResponsePartition,
  batches: readonly Uint8Array[],
): Uint8Array[] {
  let coming = [...(abortedTransactions ?? [])]
  const aborted = new Set<number>()
  return batches.filter((batch) => {
    const { producerId, lastOffset, isControl, isTransactional } = readBatchHeader(batch)
    for (const { firstOffset, producerId: id } of coming) if (firstOffset <= lastOffset) aborted.add(id)
    coming = coming.filter(({ firstOffset }) => firstOffset > lastOffset)
    if (isControl && readMarker(batch)?.isCommitted === false) aborted.delete(producerId)
    return !isControl && !(isTransactional && aborted.has(producerId))
  })
}

/** Returns the records of one batch. A transaction marker counts as a record. */
export function seenRecords(batch: Uint8Array): SeenRecord[] {
  const marker = readBatchHeader(batch).isControl ? readMarker(batch) : undefined
  if (marker !== undefined) {
    const { baseOffset: offset } = readBatchHeader(batch)
    return [{ offset, value: markerValue(offset, marker.isCommitted) }]
  }
  return readRecords(batch).map(({ offset, value }) => ({
    offset,
    value: utf8Decode(present(value, 'the load writes only values')) ?? '',
  }))
}
