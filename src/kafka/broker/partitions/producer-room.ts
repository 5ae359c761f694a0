import type { Time } from '../../../base/io/index.ts'
import { type EventLog, producersMaxAt } from '../../state/index.ts'

type CountedLog = Pick<EventLog, 'countProducers'>

/** The producers of a group are counted at most this often, because a count visits every partition. */
const countEveryMs = 1_000

/**
 * Tells the appends of a leader how many producers a partition may have. The state cannot decide that by itself: replicas free
 * expired producers at different times, so their totals differ.
 */
export class ProducerRoom {
  readonly #time: Pick<Time, 'monotonicMs'>
  readonly #counts = new WeakMap<CountedLog, { readonly total: number; readonly atMs: number }>()

  constructor(time: Pick<Time, 'monotonicMs'>) {
    this.#time = time
  }

  /** Returns `producersMax` for an append to `log`. */
  limitIn(log: CountedLog): number {
    return producersMaxAt(this.#totalOf(log))
  }

  #totalOf(log: CountedLog): number {
    const nowMs = this.#time.monotonicMs()
    const last = this.#counts.get(log)
    if (last !== undefined && nowMs - last.atMs < countEveryMs) return last.total
    const total = log.countProducers()
    this.#counts.set(log, { total, atMs: nowMs })
    return total
  }
}
