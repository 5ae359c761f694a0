import type { Logger, Time } from '../../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../../base/util/index.ts'
import type { Catalog, CatalogAddition } from '../../../cluster/catalog/index.ts'
import { errorCodes } from '../../codec/index.ts'
import {
  type AppendResult,
  type DeliverCommand,
  encodeEventCommand,
  type PartitionName,
} from '../../state/index.ts'
import type { Topic } from '../contract/index.ts'
import {
  type Ask,
  type AskPartitions,
  type GroupAccess,
  requirePartitions,
  type Traffic,
} from '../partitions/index.ts'
import { OutboxQueues, type Part, partitionsOf, outboxPrefix as prefix, type Queue } from './outbox-queues.ts'
import { type PlanOptions, planRecords, type TopicRecord } from './topic-records.ts'

export interface OutboxOptions extends Pick<PlanOptions, 'topic' | 'segmentsOf'> {
  readonly catalog: Catalog
  readonly time: Pick<Time, 'monotonicMs' | 'wallMs'>
  readonly logger: Logger
  readonly traffic: Pick<Traffic, 'appended'>
  readonly groups: GroupAccess
  /** `topics` is a new array after each change. While `isWhole` is false, a topic may exist although the table lacks it. */
  readonly table: { readonly topics: readonly Topic[]; readonly isWhole: boolean }
  /**
   * Whether this node delivers on behalf of the group's leader: it leads group 0, and that leader is a data node without an
   * outbox.
   */
  deliversFor(number: number): boolean
  /** Resolves when the partition group has a leader. Error: `timeout`. */
  awaitLeader(number: number, timeoutMs: number): Promise<unknown>
}

/** The name of a delivery for each partition. */
type Deliveries = { readonly names: Readonly<Record<PartitionName, string>> }

/** The outcome of the command of group 0 that decides a transaction. */
interface Decision {
  readonly revision: number
  /**
   * What follows the prefix in the names of the added entries. Undefined if the compares did not hold, so that none was added.
   */
  readonly suffix: string | undefined
}

export interface StoredRecord {
  readonly topic: string
  readonly partition: number
  /**
   * The offset of the record. Undefined if its topic was deleted meanwhile, or if the replica that was asked got the record
   * through a snapshot or a split.
   */
  readonly offset: number | undefined
}

/** The limit for the records of one transaction: the largest size of a catalog entry. */
const entryBytesMax = 1024 * 1024
/** The limit for records that wait for their partition groups: about half of the catalog. More than that is refused. */
const waitingBytesMax = 32 * 1024 * 1024
const deliverTimeoutMs = 5_000
/** At most this many deliveries are proposed together. */
const deliveriesMax = 100
const deliveryBytesMax = 2 * 1024 * 1024
const removalsMax = 1_000
/**
 * How long to wait for a group to report its last delivery. A group without a leader delays the removal of other entries by this.
 */
const progressTimeoutMs = 1_000
/** Once an entry has waited for this long, every node delivers it, and not only the leader of its partition group. */
const patienceMs = 1_000
const notStored: AppendResult = {
  errorCode: errorCodes.unknownTopicOrPartition,
  baseOffset: -1,
  startOffset: -1,
}

/**
 * Transactions that change keys and append records to topics: both or neither.
 *
 * 1. One command of group 0 checks the compares, changes the keys and adds the records to the catalog. This decides everything.
 * 2. The leader of each partition group appends the records that wait for it, in the order of that log.
 * 3. It removes them from the catalog.
 *
 * The leader of a partition group continues with the records that wait for it. If the leader is too far behind in the log of
 * group 0, the other nodes do its work. The partition group knows the name of the last delivery, so a step that is done
 * twice changes nothing. And no delivery is left out: a node that is behind lacks the last entries, and has all before them that
 * were not delivered.
 *
 * Only members of group 0 have the entries. So its leader does the work for the groups that data nodes lead.
 */
export class Outbox {
  readonly #options: OutboxOptions
  /** Asks a group for the name of its last delivery. Error: `not-leader` if the group no longer has all these partitions. */
  readonly #askLast: Ask<readonly PartitionName[], string>
  readonly #askResults: AskPartitions<Deliveries, [PartitionName, AppendResult][]>
  #routed: { readonly topics: readonly Topic[]; readonly queues: OutboxQueues } | undefined
  /** The bytes of transactions that this node has proposed and that are not yet applied. */
  #proposedBytes = 0
  /** Partition groups to which this node is delivering. */
  readonly #delivering = new Set<number>()
  #isRemoving = false
  /** For each partition group, the log position of its first waiting entry, and since when that is the first. */
  readonly #oldest = new Map<number, { readonly place: string; readonly sinceMs: number }>()
  #turn = 0

  constructor(options: OutboxOptions) {
    this.#options = options
    this.#askLast = options.groups.define('lastDelivery', (replica, partitions: readonly PartitionName[]) => {
      requirePartitions(replica, partitions)
      return replica.log.lastDelivery
    })
    this.#askResults = options.groups.defineForPartitions<Deliveries, [PartitionName, AppendResult][]>(
      'delivery',
      async (replica, { partitions, names }, timeoutMs) => {
        const { log } = replica
        const isOver = (partition: PartitionName): boolean =>
          log.lastDelivery >= (names[partition] ?? '') || log.hasGivenAway(partition)
        await replica.waitApplied(() => partitions.every(isOver), timeoutMs)
        return partitions.flatMap((partition) => {
          const result = log.deliveries.get(names[partition] ?? '', partition)
          return result === undefined ? [] : [[partition, result]]
        })
      },
      'readable',
    )
  }

  /** Whether a change of the catalog concerns only entries of the outbox. */
  static owns(names: ReadonlySet<string> | undefined): boolean {
    if (names === undefined) return false
    for (const name of names) if (!name.startsWith(prefix)) return false
    return true
  }

  /**
   * Resolves when the transaction has happened and its records can be read. Errors: `records-pending` if it has happened, but the
   * records were not appended in time; `outcome-unknown`; after all others, nothing has happened and nothing will.
   */
  async transact<D extends Decision>(
    records: readonly TopicRecord[],
    timeoutMs: number,
    decide: (additions: readonly CatalogAddition[], timeoutMs: number) => Promise<D>,
  ): Promise<{ readonly decision: D; readonly stored: readonly StoredRecord[] }> {
    const { time } = this.#options
    const untilMs = time.monotonicMs() + timeoutMs
    const leftMs = (): number => Math.max(1, untilMs - time.monotonicMs())
    // With a stale catalog, the records could be acknowledged for a deleted topic whose name another topic has taken.
    await this.#options.catalog.confirm(leftMs())
    const timestamp = Math.floor(time.wallMs())
    const plan = planRecords(records, { ...this.#options, timestamp, turn: this.#turn++ })
    const additions = Array.from(plan.appends, ([number, appends]) => ({
      prefix: `${prefix}${number}/`,
      value: encodeEventCommand({ kind: 'append', appends }),
    }))
    const bytes = additions.reduce((sum, { value }) => sum + value.length, 0)
    if (bytes > entryBytesMax) {
      const text = `the records of a transaction have ${bytes} bytes, allowed are ${entryBytesMax}`
      throw new QuorateError('request-too-large', text)
    }
    // Leaders are awaited before the decision, when a failure still means that nothing has happened.
    await this.#awaitLeaders([...plan.appends.keys()], leftMs())
    if (this.#queues.bytes + this.#proposedBytes + bytes > waitingBytesMax)
      throw new QuorateError('overloaded', 'too many records wait for the leaders of their partitions')
    this.#proposedBytes += bytes
    const decision = await decide(additions, leftMs()).finally(() => {
      this.#proposedBytes -= bytes
    })
    const { revision, suffix: name } = decision
    if (name === undefined) return { decision, stored: [] }
    const appends = [...plan.appends.values()].flat()
    const results = await this.#awaitDelivery(
      appends.map(({ partition }) => partition),
      name,
      revision,
      leftMs(),
    )
    this.#options.traffic.appended(
      appends,
      appends.map(({ partition }) => results.get(partition) ?? notStored),
    )
    const stored = plan.records.map(({ topic, partition, group, batchAt, recordAt }) => {
      const { baseOffset } = results.get(plan.appends.get(group)?.[batchAt]?.partition ?? '') ?? notStored
      return { topic, partition, offset: baseOffset >= 0 ? baseOffset + recordAt : undefined }
    })
    return { decision, stored }
  }

  /** Resolves when the records that wait now are delivered, except to `offline` groups. Errors: those of `AskPartitions`. */
  async drained(timeoutMs: number, offline: readonly number[] = []): Promise<void> {
    const queues = [...this.#queues.all].filter(([number]) => !offline.includes(number))
    const waits = queues.map(([, queue]) => {
      const names: Record<PartitionName, string> = {}
      for (const [name, parts] of queue) for (const partition of partitionsOf(parts)) names[partition] = name
      return this.#askResults(Object.keys(names), { names }, timeoutMs)
    })
    await Promise.all(waits)
  }

  async #awaitLeaders(numbers: readonly number[], timeoutMs: number): Promise<void> {
    try {
      await Promise.all(numbers.map((number) => this.#options.awaitLeader(number, timeoutMs)))
    } catch (error) {
      if (!isQuorateError(error, 'timeout')) throw error
      throw new QuorateError('leader-wait-timeout', `a partition has no leader: ${error.message}`)
    }
  }

  async #awaitDelivery(
    partitions: readonly PartitionName[],
    name: string,
    revision: number,
    timeoutMs: number,
  ): Promise<ReadonlyMap<PartitionName, AppendResult>> {
    try {
      const names = Object.fromEntries(partitions.map((partition) => [partition, name]))
      return new Map((await this.#askResults(partitions, { names }, timeoutMs)).flat())
    } catch (error) {
      if (!isQuorateError(error)) throw error
      const text = `the transaction was committed at revision ${revision}; its records will be appended`
      throw new QuorateError('records-pending', text, { cause: error })
    }
  }

  // ---- delivery ---------------------------------------------------------------------------------------------------

  /** Updates the queues after these catalog entries have changed (undefined: any may have), and begins to deliver. */
  changed(names: ReadonlySet<string> | undefined): void {
    if (names === undefined) this.#routed = undefined
    for (const name of names ?? []) {
      if (!name.startsWith(prefix)) continue
      const entry = this.#options.catalog.get(name)
      if (entry === undefined) this.#queues.remove(name)
      else this.#queues.add(entry)
    }
    if (this.#routed?.queues.all.size !== 0) this.#deliverAll()
  }

  get #queues(): OutboxQueues {
    const { catalog, table, groups } = this.#options
    const { topics } = table
    if (this.#routed?.topics !== topics) {
      const queues = new OutboxQueues(
        catalog.entries(prefix),
        (partition, named) => groups.groupOf(partition) ?? (table.isWhole ? undefined : named),
      )
      this.#routed = { topics, queues }
    }
    return this.#routed.queues
  }

  /** Continues what this or an earlier leader has begun. */
  poll(): void {
    if (this.#routed?.queues.all.size === 0 && this.#oldest.size === 0) return
    const nowMs = this.#options.time.monotonicMs()
    const { all } = this.#queues
    for (const number of this.#oldest.keys()) if (!all.has(number)) this.#oldest.delete(number)
    for (const [number, [[place = ''] = []]] of all)
      if (this.#oldest.get(number)?.place !== place) this.#oldest.set(number, { place, sinceMs: nowMs })
    this.#deliverAll()
    if (this.#isRemoving || all.size === 0) return
    this.#isRemoving = true
    this.#attempt(() =>
      this.#removeDelivered().finally(() => {
        this.#isRemoving = false
      }),
    )
  }

  #deliverAll(): void {
    for (const number of this.#queues.all.keys())
      if (!this.#delivering.has(number) && this.#serves(number)) this.#attempt(() => this.#deliver(number))
  }

  /** Runs `work` in the background. After a failure, `poll` tries again, here or on the next leader. */
  #attempt(work: () => Promise<void>): void {
    work().catch((error: unknown) => {
      if (!isQuorateError(error)) throw error
      this.#options.logger.log('debug', 'records-not-delivered', { cause: error.message })
    })
  }

  #leads(number: number): boolean {
    return this.#options.groups.local(number)?.isReady === true || this.#options.deliversFor(number)
  }

  /** Whether this node does the work for the partition group. */
  #serves(number: number): boolean {
    const { sinceMs = Infinity } = this.#oldest.get(number) ?? {}
    return this.#leads(number) || this.#options.time.monotonicMs() - sinceMs >= patienceMs
  }

  async #deliver(number: number): Promise<void> {
    const { groups } = this.#options
    this.#delivering.add(number)
    try {
      while (this.#serves(number)) {
        const last =
          groups.led(number)?.log.lastDelivery ?? (await this.#askLast(number, [], deliverTimeoutMs))
        const commands = this.#nextDeliveries(number, last)
        if (commands.length === 0) return
        await Promise.all(
          commands.map((command) => groups.propose(number, command, 'appended', deliverTimeoutMs)),
        )
      }
    } finally {
      this.#delivering.delete(number)
    }
  }

  /**
   * Returns the deliveries that follow `last`. Each command names the one before it, so they can be proposed together. A node
   * that does not lead proposes one at a time, so that it adds little to the work of a leader that is only slow.
   */
  #nextDeliveries(number: number, last: string): DeliverCommand[] {
    const countMax = this.#leads(number) ? deliveriesMax : 1
    const commands: DeliverCommand[] = []
    let previous = last
    let bytes = 0
    for (const [name, parts] of this.#queues.all.get(number) ?? []) {
      if (name <= last) continue
      const appends = parts.flatMap((part) => part.appends)
      for (const { batch } of appends) bytes += batch.length
      if (commands.length === countMax || (commands.length > 0 && bytes > deliveryBytesMax)) break
      commands.push({ kind: 'deliver', previous, name, appends })
      previous = name
    }
    return commands
  }

  async #removeDelivered(): Promise<void> {
    const served = [...this.#queues.all].filter(([number]) => this.#serves(number))
    const delivered = await Promise.all(served.map(([number, queue]) => this.#deliveredParts(number, queue)))
    const names = [...Map.groupBy(delivered.flat(), ({ entry }) => entry)]
      .filter(([, parts]) => parts.length === parts[0]?.count)
      .slice(0, removalsMax)
    if (names.length === 0) return
    const changes = names.map(([name]) => ({ name, value: undefined, expected: undefined }))
    await this.#options.catalog.commit(changes, { timeoutMs: deliverTimeoutMs })
  }

  /**
   * Returns the parts of `queue` that the group has appended. None count if it has given away one of their partitions, because
   * its last delivery then says nothing about their records.
   */
  async #deliveredParts(number: number, queue: Queue): Promise<readonly Part[]> {
    const first: [string, readonly Part[]][] = []
    for (const delivery of queue) if (first.push(delivery) === removalsMax) break
    const partitions = new Set(first.flatMap(([, parts]) => partitionsOf(parts)))
    try {
      const last = await this.#askLast(number, [...partitions], progressTimeoutMs)
      return first.flatMap(([name, parts]) => (name <= last ? parts : []))
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return []
    }
  }
}
