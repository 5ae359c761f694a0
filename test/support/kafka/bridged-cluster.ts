// Whole nodes in virtual time, for stories about records that become jobs.
import assert from 'node:assert/strict'
import type { LogFields } from '../../../src/base/io/index.ts'
import { emptyBytes, finish, present, utf8Decode, utf8Encode } from '../../../src/base/util/index.ts'
import { type JobOperation, jobState, type ListedJob, type QueueInfo } from '../../../src/etcd/codec/index.ts'
import { type JobCaller, orThrow } from '../../../src/etcd/job-service/index.ts'
import { encodeCommand, type KeyValue, plainRange, type WriteCommand } from '../../../src/etcd/mvcc/index.ts'
import type { Topic } from '../../../src/kafka/broker/index.ts'
import { type NewRecord, writeBatch } from '../../../src/kafka/codec/index.ts'
import type { WiredNode } from '../../../src/server/wiring/index.ts'
import type { StoryNode } from '../wired-cluster.ts'
import { WiredBrokers } from './wired-brokers.ts'

export const timeoutMs = 60_000
export const caller: JobCaller = { timeoutMs }

export function recordOf(value: string, headers: Readonly<Record<string, string | number>> = {}): NewRecord {
  const named = Object.entries(headers).map(([key, text]) => ({ key, value: utf8Encode(`${text}`) }))
  return { value: utf8Encode(value), headers: named }
}

export const dataOf = ({ data }: Pick<ListedJob, 'data'>): string | undefined => utf8Decode(data)

export class BridgedCluster {
  readonly cluster: WiredBrokers
  /** The log events of all nodes that are about jobs. */
  readonly events: { readonly event: string; readonly fields: LogFields | undefined }[] = []

  private constructor(cluster: WiredBrokers) {
    this.cluster = cluster
    cluster.logged = (_, event, fields) =>
      void (event.startsWith('job') && this.events.push({ event, fields }))
  }

  static async start(...args: Parameters<typeof WiredBrokers.start>): Promise<BridgedCluster> {
    return new BridgedCluster(await WiredBrokers.start(...args))
  }

  /** The voter that leads the keys, if there is one. */
  get leader(): StoryNode | undefined {
    return this.cluster.nodes.find(
      ({ wired }) => wired?.isOutsideCore === false && wired.node.group.isSettledLeader,
    )
  }

  /** The leader, or else the first voter that runs. */
  get node(): WiredNode {
    return present(
      (this.leader ?? this.cluster.nodes.find(({ wired }) => wired !== undefined))?.wired,
      'a node runs',
    )
  }

  get nowMs(): number {
    return Math.floor(this.node.platform.time.wallMs())
  }

  run<Result>(work: Promise<Result>): Promise<Result> {
    return this.cluster.scheduler.complete(work, 2 * timeoutMs)
  }

  /** Cuts the power of the leader, and starts it again when another one leads. */
  async killLeader(): Promise<void> {
    await this.cluster.until(() => this.leader !== undefined, 'there is a leader')
    this.cluster.crash(present(this.leader, 'there is a leader'))
    await this.cluster.until(() => this.leader !== undefined, 'there is another leader')
    await this.cluster.startAll()
  }

  // ---- topics ---------------------------------------------------------------------------------------------

  topic(name: string): Topic {
    return present(this.node.broker.topic(name), `there is a topic ${name}`)
  }

  async createTopic(name: string, partitions = 1): Promise<void> {
    await this.run(this.node.broker.createTopic({ name, partitions, configuration: {} }, timeoutMs))
  }

  async append(name: string, records: readonly NewRecord[], partition = 0): Promise<void> {
    const batch = writeBatch(records, { timestamp: this.nowMs })
    const { errorCode } = await this.run(
      this.node.broker.appendAnywhere({ topic: this.topic(name), partition, batch }, timeoutMs),
    )
    assert.equal(errorCode, 0)
  }

  /** Returns the number of offsets that are not deleted. */
  async storedCount(name: string): Promise<number> {
    const topic = this.topic(name)
    const reads = topic.partitions.map((_, partition) =>
      this.node.broker.committed.read(topic, partition, 0, timeoutMs),
    )
    return (await this.run(Promise.all(reads))).reduce((sum, { start, end }) => sum + end - start, 0)
  }

  untilEmpty(name: string): Promise<void> {
    return this.cluster.eventually(
      async () => (await this.storedCount(name)) === 0,
      `the records of ${name} are deleted`,
    )
  }

  // ---- keys -----------------------------------------------------------------------------------------------

  async propose(write: WriteCommand): Promise<void> {
    const { result } = await this.run(
      this.node.node.group.propose(encodeCommand({ session: undefined, write }), { timeoutMs }),
    )
    assert.notEqual(result.result.kind, 'refused')
  }

  /** Writes each value as JSON, in one entry. */
  put(values: Readonly<Record<string, unknown>>): Promise<void> {
    const flags = { lease: 0n, previous: false, ignoreValue: false, ignoreLease: false }
    const success = Object.entries(values).map(
      ([key, value]) =>
        ({ kind: 'put', key: utf8Encode(key), value: utf8Encode(JSON.stringify(value)), ...flags }) as const,
    )
    return this.propose({ kind: 'transaction', compare: [], success, failure: [] })
  }

  pair(key: string): KeyValue | undefined {
    const result = finish(this.node.core.range(plainRange({ key: utf8Encode(key), rangeEnd: emptyBytes })))
    return result.kind === 'range' ? result.pairs[0] : assert.fail(result.detail)
  }

  json(key: string): Record<string, unknown> | undefined {
    const value = this.pair(key)?.value
    return value && JSON.parse(utf8Decode(value) ?? '')
  }

  // ---- jobs -----------------------------------------------------------------------------------------------

  async write(operation: JobOperation): Promise<void> {
    orThrow((await this.run(this.node.jobs.write(caller, [operation])))[0])
  }

  async describe(queue: string): Promise<QueueInfo | undefined> {
    return (await this.run(this.node.jobs.describe(caller, { queue, withSettings: true, keysMax: 0 })))
      .queues[0]
  }

  /** Counts at the leader, without a request. */
  count(queue: string, state: keyof typeof jobState = 'waiting'): number {
    const jobs = this.leader?.wired?.core.jobs
    const row = jobs?.queue(queue)
    return (row && jobs?.describe(row, { withSettings: false, keysMax: 0 }, this.nowMs)[state]) ?? 0
  }

  async list(queue: string, state: keyof typeof jobState = 'waiting'): Promise<ListedJob[]> {
    const listed: ListedJob[] = []
    for (let after = ''; ;) {
      const request = { queue, state: jobState[state], limit: 1_000, after, dataBytesMax: undefined }
      const { jobs, next } = await this.run(this.node.jobs.list(caller, request))
      listed.push(...jobs)
      if (next === '') return listed
      after = next
    }
  }
}
