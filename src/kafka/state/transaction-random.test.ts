// Random transactions over three partition groups. Requests are lost, late and duplicated, and coordinators lose their
// volatile state.
import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom, utf8Encode } from '../../base/util/index.ts'
import { errorCodes, readBatchHeader, readMarker, writeBatch } from '../codec/index.ts'
import {
  type EventCommand,
  EventLog,
  type EventResult,
  encodeEventCommand,
  isEnding,
  type ProducerEpoch,
  type TransactionCommand,
  type TransactionResult,
} from './index.ts'

const stepsPerSeed = 400
const groupNumbers = [1, 2, 3]
const partitions = groupNumbers.flatMap((group) => [0, 1].map((i) => ({ partition: `${group}-${i}`, group })))
const timeMs = 1_000

for (let seed = 1; seed <= 40; seed++)
  test(`seed ${seed}: consumers see all batches of a committed transaction, and none of another`, () => {
    const random = new SeededRandom(seed)
    const cluster = new Cluster(random)
    const clients = ['a', 'b', 'c'].map((id) => new Client(id, cluster, random))
    for (let step = 0; step < stepsPerSeed; step++) {
      const kind = random.between(0, 100)
      if (kind < 60) random.pick(clients).step()
      else if (kind < 85) cluster.endOne()
      else if (kind < 95) cluster.deliverLate()
      else cluster.restart(random.pick(groupNumbers))
    }
    cluster.finish()
    for (const { partition, group } of partitions) cluster.check(partition, group)
    const outcomes = new Set(cluster.outcomes.values())
    assert.deepEqual(outcomes, new Set(['committed', 'aborted']), 'both outcomes happen')
  })

interface Sent {
  readonly group: number
  readonly command: EventCommand
}

/** Three partition groups, and the leader of the first one. */
class Cluster {
  /** How each transaction was decided, by number. */
  readonly outcomes = new Map<number, 'committed' | 'aborted'>()
  /** The transaction of each batch that was stored, by partition and offset. */
  readonly #transactionAt = new Map<string, number>()
  readonly #batches = new Map<string, Uint8Array[]>()
  readonly #logs = new Map(groupNumbers.map((group) => [group, newLog()]))
  readonly #random: SeededRandom
  readonly #late: Sent[] = []

  constructor(random: SeededRandom) {
    this.#random = random
  }

  log(group: number): EventLog {
    return this.#logs.get(group) ?? assert.fail('the group exists')
  }

  /** Applies a command. Sometimes it arrives a second time, much later. */
  apply(group: number, command: EventCommand): EventResult {
    if (this.#random.chance(0.1)) this.#late.push({ group, command })
    const log = this.log(group)
    const ends = partitions.map(({ partition }) => log.partition(partition)?.endOffset ?? 0)
    const entry = { index: log.appliedIndex + 1, term: 1, timeMs, command: encodeEventCommand(command) }
    const result = log.apply(entry)
    for (const [i, { partition }] of partitions.entries())
      if ((log.partition(partition)?.endOffset ?? 0) > (ends[i] ?? 0)) {
        const added = log.readRecent(partition, ends[i] ?? 0, 100_000) ?? []
        this.#batches.set(partition, [...(this.#batches.get(partition) ?? []), ...added])
        if (command.kind === 'append')
          this.#transactionAt.set(`${partition} ${ends[i]}`, command.appends[0]?.transaction ?? 0)
      }
    this.#noteOutcomes()
    return result
  }

  change(command: TransactionCommand): TransactionResult {
    const result = this.apply(1, command)
    return result.kind === 'transaction' ? result : assert.fail('a transaction has a result')
  }

  /** A decision never changes. */
  #noteOutcomes(): void {
    for (const { transaction } of this.log(1).transactions()) {
      if (transaction === undefined || transaction.phase === 'open') continue
      const isCommitted = transaction.phase === 'committing' || transaction.phase === 'committed'
      const outcome = isCommitted ? 'committed' : 'aborted'
      assert.equal(this.outcomes.get(transaction.number) ?? outcome, outcome)
      this.outcomes.set(transaction.number, outcome)
    }
  }

  sendLate(sent: Sent): void {
    this.#late.push(sent)
  }

  deliverLate(): void {
    const at = this.#random.between(0, Math.max(this.#late.length, 1))
    for (const { group, command } of this.#late.splice(at, 1)) this.apply(group, command)
  }

  /** The coordinator writes the markers of a transaction. It can be killed before each of them. */
  endOne(killed = 0.3): void {
    const row = [...this.log(1).unfinishedTransactions()].find(({ transaction }) => isEnding(transaction))
    if (row?.transaction === undefined) return
    const { number, phase, producer, partitions: joined } = row.transaction
    const isCommitted = phase === 'committing'
    for (const [partition, group] of joined) {
      if (this.#random.chance(killed)) return
      const mark = { partition, transaction: number, isCommitted, producer, coordinatorEpoch: 1 }
      this.apply(group, { kind: 'mark', marks: [mark] })
    }
    if (this.#random.chance(killed)) return
    const { transactionalId } = row
    this.change({ kind: 'completeTransaction', transactionalId, transaction: number })
  }

  /** The replica continues from a snapshot. */
  restart(group: number): void {
    const source = this.log(group).openSnapshot()
    const restarted = newLog()
    const sink = restarted.beginRestore()
    for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) sink.write(chunk)
    source.done()
    sink.finish()
    this.#logs.set(group, restarted)
  }

  finish(): void {
    while (this.#late.length > 0 && this.#random.chance(0.99)) this.deliverLate()
    for (const { transactionalId, transaction } of [...this.log(1).unfinishedTransactions()])
      if (transaction?.phase === 'open')
        this.change({ kind: 'expireTransaction', transactionalId, transaction: transaction.number })
    while ([...this.log(1).unfinishedTransactions()].length > 0) this.endOne(0)
  }

  /** Reads like a consumer of committed records. */
  check(partition: string, group: number): void {
    const log = this.log(group)
    const { endOffset = 0, stableOffset = 0 } = log.partition(partition) ?? {}
    assert.equal(stableOffset, endOffset, `no transaction is left open in ${partition}`)
    const coming = [...log.abortedTransactions(partition, 0, endOffset)]
    const skipped = new Set<number>()
    for (const batch of this.#batches.get(partition) ?? []) {
      const { baseOffset, isControl, producerId } = readBatchHeader(batch)
      while ((coming[0]?.firstOffset ?? endOffset) <= baseOffset)
        skipped.add(coming.shift()?.producerId ?? -1)
      if (isControl) {
        if (readMarker(batch)?.isCommitted === false) skipped.delete(producerId)
        continue
      }
      const number = this.#transactionAt.get(`${partition} ${baseOffset}`) ?? 0
      const isVisible = !skipped.has(producerId)
      assert.equal(isVisible, this.outcomes.get(number) === 'committed', `${partition} ${baseOffset}`)
    }
  }
}

function newLog(): EventLog {
  return new EventLog({ recentBytesMax: 1_000_000, appended: () => undefined })
}

/** A transactional producer. If a batch has no response, it aborts. */
class Client {
  readonly #transactionalId: string
  readonly #cluster: Cluster
  readonly #random: SeededRandom
  /** The older protocol keeps the epoch from one transaction to the next. */
  readonly #hasNewEpoch: boolean
  #producer: ProducerEpoch | undefined
  #sequences = new Map<string, number>()
  #mustAbort = false
  /** Batches of this transaction. */
  #count = 0

  constructor(transactionalId: string, cluster: Cluster, random: SeededRandom) {
    this.#transactionalId = transactionalId
    this.#cluster = cluster
    this.#random = random
    this.#hasNewEpoch = random.chance(0.5)
  }

  step(): void {
    const transactionalId = this.#transactionalId
    if (this.#producer === undefined || this.#random.chance(0.03)) {
      const command = { kind: 'initProducer', transactionalId, timeoutMs: 1, known: undefined } as const
      this.#continueAs(this.#cluster.change(command).producer)
    } else if (this.#count === 0 || this.#random.chance(0.6)) this.#produce(this.#producer)
    else this.#end(this.#producer)
  }

  #continueAs(producer: ProducerEpoch | undefined): void {
    if (producer?.id !== this.#producer?.id || producer?.epoch !== this.#producer?.epoch)
      this.#sequences = new Map()
    this.#producer = producer
    this.#mustAbort = false
    this.#count = 0
  }

  #produce(producer: ProducerEpoch): void {
    const transactionalId = this.#transactionalId
    const joined = this.#random.pick(partitions)
    const join = { kind: 'joinTransaction', transactionalId, producer, canBegin: true } as const
    const { errorCode, transaction } = this.#cluster.change({ ...join, partitions: [joined] })
    if (errorCode === errorCodes.concurrentTransactions) return
    if (errorCode !== errorCodes.none) {
      this.#producer = undefined
      return
    }
    const { partition, group } = joined
    const baseSequence = this.#sequences.get(partition) ?? 0
    const batch = writeBatch([{ value: utf8Encode(`${transaction}`) }], {
      timestamp: 1,
      producerId: producer.id,
      producerEpoch: producer.epoch,
      baseSequence,
      isTransactional: true,
    })
    const command: EventCommand = {
      kind: 'append',
      appends: [{ partition, batch, segmentBytesMax: 1_000, transaction }],
    }
    this.#count++
    if (this.#random.chance(0.1)) {
      this.#cluster.sendLate({ group, command })
      this.#mustAbort = true
      return
    }
    const result = this.#cluster.apply(group, command)
    const code = result.kind === 'appended' ? result.results[0]?.errorCode : undefined
    if (code !== errorCodes.none) {
      this.#mustAbort = true
      return
    }
    this.#sequences.set(partition, baseSequence + 1)
  }

  #end(producer: ProducerEpoch): void {
    const isCommitted = !this.#mustAbort && this.#random.chance(0.7)
    const transactionalId = this.#transactionalId
    const command = {
      kind: 'endTransaction',
      transactionalId,
      producer,
      isCommitted,
      hasNewEpoch: this.#hasNewEpoch,
    } as const
    let result = this.#cluster.change(command)
    // The response was lost.
    if (this.#random.chance(0.2)) result = this.#cluster.change(command)
    // After an abort, a client of the older protocol does not know which sequence numbers were stored.
    this.#continueAs(this.#mustAbort && !this.#hasNewEpoch ? undefined : result.producer)
  }
}
