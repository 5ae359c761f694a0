import { present, type SeededRandom } from '../../../base/util/index.ts'
import type { LinkedRecord, ModelTransaction, RecordedCall, SentBatch } from '../checkers/index.ts'
import type { ClientPaths } from '../cluster/index.ts'
import type { Scheduler } from '../environment/index.ts'

/** Few keys, so that some compares do not hold. */
const keyCount = 3
const retryAfterMs = 100

export interface LinkedWriterSetup {
  readonly name: string
  readonly scheduler: Scheduler
  readonly random: SeededRandom
  readonly paths: ClientPaths
  readonly partitions: number
  /** Typical pause between two transactions. */
  readonly thinkMs: number
  /** The history of the keys. */
  readonly calls: RecordedCall[]
  readonly sent: SentBatch[]
  readonly linked: LinkedRecord[]
}

/** Makes transactions that change a key and append records to the topic. Each one is sent once. */
export class LinkedWriter {
  readonly #setup: LinkedWriterSetup
  #count = 0
  #isStopped = false

  constructor(setup: LinkedWriterSetup) {
    this.#setup = setup
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Resolves when the writer was stopped and its last call has ended. */
  async run(): Promise<void> {
    const { scheduler, random, partitions, thinkMs } = this.#setup
    while (!this.#isStopped) {
      const first = random.between(0, partitions)
      // Half of the transactions write to two partitions, which are in different groups if there are two.
      const chosen = partitions > 1 && random.chance(0.5) ? [first, (first + 1) % partitions] : [first]
      const hasResponse = await this.#write(chosen, random.chance(0.3))
      await scheduler.wait(hasResponse ? 4 * thinkMs * random.unit() : retryAfterMs)
    }
  }

  /**
   * Appends a last record to each partition, and returns true when that has succeeded. Then all earlier records are there, too,
   * because they arrive in the order of the revisions.
   */
  async settle(deadline: number): Promise<boolean> {
    const { scheduler, partitions } = this.#setup
    const all = Array.from({ length: partitions }, (_, partition) => partition)
    while (!(await this.#write(all, false))) {
      if (scheduler.now >= deadline) return false
      await scheduler.wait(retryAfterMs)
    }
    return true
  }

  /** Returns true if there was a response. */
  async #write(partitions: readonly number[], isConditional: boolean): Promise<boolean> {
    const { name, scheduler, random, paths, calls, sent, linked } = this.#setup
    const life = paths.pickAnyServer()
    if (life === undefined) return false
    const id = `${name} ${++this.#count}`
    const key = `linked${random.between(0, keyCount)}`
    const request: ModelTransaction = {
      kind: 'transaction',
      compare: isConditional
        ? [{ key, end: '', target: 'version', result: 'less', operand: random.between(1, 9) }]
        : [],
      success: [{ kind: 'put', key, value: id, lease: 0n }],
      failure: [{ kind: 'put', key, value: `${id} without records`, lease: 0n }],
    }
    const batches = partitions.map((partition): SentBatch => {
      const value = `${id} in ${partition}`
      const outcome = { kind: 'unknown' } as const
      return { producer: name, isNumbered: false, partition, values: [value], sentAt: scheduler.now, outcome }
    })
    const records = batches.map(({ partition, values: [value = ''] }) => ({ partition, value }))
    const terms = { isSerializable: false, atRevision: 0 } as const
    const call: RecordedCall = {
      id: calls.length + 1,
      client: name,
      server: `${life.node.name}.${life.number}`,
      request,
      ...terms,
      calledAt: scheduler.now,
      outcome: { kind: 'unknown' },
    }
    calls.push(call)
    sent.push(...batches)
    linked.push({ keyValue: id, records })
    const answered = await paths.call(life, { kind: 'keyValue', request, ...terms, records })
    if (answered.kind !== 'answered') {
      call.outcome = { kind: answered.kind }
      if (answered.kind === 'failed') for (const batch of batches) batch.outcome = { kind: 'failed' }
      return false
    }
    const { revision, result, offsets = [] } = answered.answer
    const returnedAt = scheduler.now
    call.outcome = {
      kind: 'answered',
      returnedAt,
      revision,
      result: present(result, 'a transaction has one'),
    }
    for (const [i, batch] of batches.entries()) {
      const baseOffset = offsets[i]
      if (baseOffset === undefined) batch.outcome = { kind: 'failed' }
      // -1: the server got a snapshot instead of the record, and does not know its offset.
      else if (baseOffset >= 0) batch.outcome = { kind: 'answered', returnedAt, baseOffset }
    }
    return true
  }
}
