import type { Logger, Time } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { Catalog, CatalogAddition, CatalogEntry } from '../../cluster/catalog/index.ts'
import {
  type Append,
  type AppendResult,
  type DeliverCommand,
  decodeEventCommand,
  encodeEventCommand,
} from '../state/index.ts'
import { type PlannedRecord, type PlanOptions, planRecords, type TopicRecord } from './topic-records.ts'
import type { Traffic } from './traffic.ts'
import type { TransactionGroup } from './transaction-coordinator.ts'

/** The part of a partition group that the outbox uses. */
export type OutboxGroup = Pick<TransactionGroup, 'log' | 'isReady' | 'propose' | 'waitApplied'>

export interface OutboxOptions extends Pick<PlanOptions, 'topic' | 'segmentsOf'> {
  readonly catalog: Catalog
  readonly time: Pick<Time, 'monotonicMs' | 'wallMs'>
  readonly logger: Logger
  readonly traffic: Pick<Traffic, 'appended'>
  /** Undefined: this node does not run it yet. */
  partitionGroup(number: number): OutboxGroup | undefined
  /** Resolves when this node runs the partition group and knows its leader. Error: `timeout`. */
  awaitGroup(number: number, timeoutMs: number): Promise<OutboxGroup>
}

/** The outcome of the command of group 0 that decides a transaction. */
interface Decision {
  readonly revision: number
  /** The suffix after the prefix in the names of the added entries. Undefined: the compares did not hold, and none was added. */
  readonly suffix: string | undefined
}

export interface StoredRecord {
  readonly topic: string
  readonly partition: number
  /** Undefined: the topic was deleted meanwhile, or this node received a snapshot instead of the record. */
  readonly offset: number | undefined
}

/** Entries have the name `outbox/EVENT-GROUP/PLACE-IN-THE-LOG`. */
const prefix = 'outbox/'
/** An entry of the catalog can have this size. */
const entryBytesMax = 1024 * 1024
/** The limit for records that wait for their partition groups: about half of the catalog. More than that is refused. */
const waitingBytesMax = 32 * 1024 * 1024
const deliverTimeoutMs = 5_000
/** Deliveries that are proposed together. */
const deliveriesMax = 100
const deliveryBytesMax = 2 * 1024 * 1024
const removalsMax = 1_000
/** If an entry is in the catalog for this time, every node does the work of the leader. */
const patienceMs = 1_000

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
 */
export class Outbox {
  readonly #options: OutboxOptions
  /** The entries of the catalog for each partition group, in log order, by log position. */
  readonly #waiting = new Map<number, Map<string, CatalogEntry>>()
  #waitingBytes = 0
  /** The bytes of transactions that this node has proposed and that are not yet applied. */
  #proposedBytes = 0
  /** Partition groups to which this node is delivering. */
  readonly #delivering = new Set<number>()
  #isRemoving = false
  /** The first entry for each partition group, and since when it is the first. */
  readonly #oldest = new Map<number, { readonly place: string; readonly sinceMs: number }>()
  #turn = 0

  constructor(options: OutboxOptions) {
    this.#options = options
    this.changed(undefined)
  }

  /** Whether a change of the catalog is of interest only here. */
  static owns(names: ReadonlySet<string> | undefined): boolean {
    if (names === undefined) return false
    for (const name of names) if (!name.startsWith(prefix)) return false
    return true
  }

  /**
   * Resolves when the transaction has happened and its records can be read. Errors: `records-pending` if only that took too long;
   * `outcome-unknown`; after all others, nothing has happened and nothing will.
   */
  async transact<D extends Decision>(
    records: readonly TopicRecord[],
    timeoutMs: number,
    decide: (additions: readonly CatalogAddition[], timeoutMs: number) => Promise<D>,
  ): Promise<{ readonly decision: D; readonly stored: readonly StoredRecord[] }> {
    const { time } = this.#options
    const untilMs = time.monotonicMs() + timeoutMs
    const leftMs = (): number => Math.max(1, untilMs - time.monotonicMs())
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
    // A partition without a leader would let the caller wait after the decision.
    const groups = await this.#leadGroups([...plan.appends.keys()], leftMs())
    if (this.#waitingBytes + this.#proposedBytes + bytes > waitingBytesMax)
      throw new QuorateError('overloaded', 'too many records wait for the leaders of their partitions')
    this.#proposedBytes += bytes
    const decision = await decide(additions, leftMs()).finally(() => {
      this.#proposedBytes -= bytes
    })
    const { revision, suffix: name } = decision
    if (name === undefined) return { decision, stored: [] }
    await this.#awaitDelivery(groups, name, revision, leftMs())
    for (const [number, appends] of plan.appends)
      this.#options.traffic.appended(appends, this.#resultsOf(number, name, appends))
    return {
      decision,
      stored: plan.records.map((record) =>
        this.#storedRecord(record, name, plan.appends.get(record.group) ?? []),
      ),
    }
  }

  async #leadGroups(numbers: readonly number[], timeoutMs: number): Promise<readonly OutboxGroup[]> {
    try {
      return await Promise.all(numbers.map((number) => this.#options.awaitGroup(number, timeoutMs)))
    } catch (error) {
      if (!isQuorateError(error, 'timeout')) throw error
      throw new QuorateError('leader-wait-timeout', `a partition has no leader: ${error.message}`)
    }
  }

  async #awaitDelivery(
    groups: readonly OutboxGroup[],
    name: string,
    revision: number,
    timeoutMs: number,
  ): Promise<void> {
    try {
      await Promise.all(
        groups.map((group) => group.waitApplied(() => group.log.lastDelivery >= name, timeoutMs)),
      )
    } catch (error) {
      if (!isQuorateError(error)) throw error
      const text = `the transaction was committed at revision ${revision}; its records will be appended`
      throw new QuorateError('records-pending', text, { cause: error })
    }
  }

  #storedRecord(
    { topic, partition, group, batchAt, recordAt }: PlannedRecord,
    name: string,
    appends: readonly Append[],
  ): StoredRecord {
    const batch = this.#resultsOf(group, name, appends)[batchAt]
    const isStored = batch !== undefined && batch.baseOffset >= 0
    return { topic, partition, offset: isStored ? batch.baseOffset + recordAt : undefined }
  }

  #resultsOf(number: number, name: string, appends: readonly Append[]): readonly AppendResult[] {
    const deliveries = this.#options.partitionGroup(number)?.log.deliveries
    return appends.flatMap(({ partition }) => deliveries?.get(name, partition) ?? [])
  }

  // ---- delivery ---------------------------------------------------------------------------------------------------

  /** The catalog has changed. Undefined: all entries may have. */
  changed(names: ReadonlySet<string> | undefined): void {
    const { catalog } = this.#options
    if (names === undefined) {
      this.#waiting.clear()
      this.#waitingBytes = 0
    }
    for (const name of names ?? catalog.entries(prefix).map((entry) => entry.name))
      if (name.startsWith(prefix)) this.#update(name)
    this.#deliverAll()
  }

  #update(entryName: string): void {
    const [, number, place = ''] = entryName.split('/')
    const group = Number(number)
    const waiting = this.#waiting.get(group) ?? new Map<string, CatalogEntry>()
    this.#waiting.set(group, waiting)
    this.#waitingBytes -= waiting.get(place)?.value.length ?? 0
    const entry = this.#options.catalog.get(entryName)
    if (entry === undefined) waiting.delete(place)
    else waiting.set(place, entry)
    this.#waitingBytes += entry?.value.length ?? 0
  }

  /** Continues what this or an earlier leader has begun. */
  poll(): void {
    const nowMs = this.#options.time.monotonicMs()
    for (const [number, waiting] of this.#waiting) {
      const [place] = waiting.keys()
      if (place === undefined) this.#oldest.delete(number)
      else if (this.#oldest.get(number)?.place !== place) this.#oldest.set(number, { place, sinceMs: nowMs })
    }
    this.#deliverAll()
    if (!this.#isRemoving) this.#attempt(() => this.#removeDelivered())
  }

  #deliverAll(): void {
    for (const [number, waiting] of this.#waiting)
      if (waiting.size > 0 && !this.#delivering.has(number)) this.#attempt(() => this.#deliver(number))
  }

  /** After a failure, `poll` tries again, here or on the next leader. */
  #attempt(work: () => Promise<void>): void {
    work().catch((error: unknown) => {
      if (!isQuorateError(error)) throw error
      this.#options.logger.log('debug', 'records-not-delivered', { cause: error.message })
    })
  }

  /** The partition group if this node does the work for it. */
  #servedGroup(number: number): OutboxGroup | undefined {
    const group = this.#options.partitionGroup(number)
    const { sinceMs = Infinity } = this.#oldest.get(number) ?? {}
    const isLate = this.#options.time.monotonicMs() - sinceMs >= patienceMs
    return group?.isReady === true || isLate ? group : undefined
  }

  async #deliver(number: number): Promise<void> {
    this.#delivering.add(number)
    try {
      for (;;) {
        const group = this.#servedGroup(number)
        const commands = group === undefined ? [] : this.#nextDeliveries(number, group)
        if (group === undefined || commands.length === 0) return
        await Promise.all(commands.map((command) => group.propose(command, 'appended', deliverTimeoutMs)))
      }
    } finally {
      this.#delivering.delete(number)
    }
  }

  /**
   * Each command names the one before it, so they can be proposed together. A node that does not lead proposes one at a time, so
   * that it adds little to the work of a leader that is only slow.
   */
  #nextDeliveries(number: number, { log, isReady }: OutboxGroup): DeliverCommand[] {
    const countMax = isReady ? deliveriesMax : 1
    const last = log.lastDelivery
    const commands: DeliverCommand[] = []
    let previous = last
    let bytes = 0
    for (const [name, { value }] of this.#waiting.get(number) ?? []) {
      if (name <= last) continue
      bytes += value.length
      if (commands.length === countMax || (commands.length > 0 && bytes > deliveryBytesMax)) break
      commands.push({ kind: 'deliver', previous, name, appends: appendsOf(value) })
      previous = name
    }
    return commands
  }

  async #removeDelivered(): Promise<void> {
    const names: string[] = []
    for (const [number, waiting] of this.#waiting) {
      const group = this.#servedGroup(number)
      if (group === undefined) continue
      for (const [name, entry] of waiting) {
        if (name > group.log.lastDelivery || names.length === removalsMax) break
        names.push(entry.name)
      }
    }
    if (names.length === 0) return
    this.#isRemoving = true
    try {
      const changes = names.map((name) => ({ name, value: undefined, expected: undefined }))
      await this.#options.catalog.commit(changes, { timeoutMs: deliverTimeoutMs })
    } finally {
      this.#isRemoving = false
    }
  }
}

function appendsOf(value: Uint8Array): readonly Append[] {
  const { command } = decodeEventCommand(value)
  if (command.kind === 'append') return command.appends
  throw new QuorateError('data-damaged', `the outbox has a command of the kind ${command.kind}`)
}
