import type { NodeId } from '../../base/util/index.ts'
import { sizeOfPiggyback } from './codec.ts'
import type { Piggyback } from './contract.ts'

/** Lower values are sent first. A suspect and its accusers must get an update before the suspicion timeout. */
export const urgency = { suspicion: 0, end: 1, arrival: 2, entry: 3 } as const

/** A record of a member, or one of its entries when `key` is set. */
export interface Subject {
  readonly id: NodeId
  readonly key: string | undefined
}

interface Item {
  readonly subject: Subject
  readonly urgency: number
  sentCount: number
}

/** The size of the smallest update. */
const piggybackBytesMin = 14

/**
 * Updates to piggyback on messages, each a limited number of times. The queue holds only their subjects; the content is
 * looked up when it is sent. So it is never outdated, and there is at most one update for each record and each entry.
 */
export class PiggybackQueue {
  #items: Item[] = []

  get size(): number {
    return this.#items.length
  }

  /** Replaces an older update about the same subject. */
  add(subject: Subject, itemUrgency: number): void {
    this.#items = this.#items.filter(
      (item) => item.subject.id !== subject.id || item.subject.key !== subject.key,
    )
    this.#items.push({ subject, urgency: itemUrgency, sentCount: 0 })
  }

  /**
   * The most urgent updates, and among these the least often sent, that fit into `bytesMax`. An update leaves the queue when it
   * was sent `sentCountMax` times, or when `lookUp` no longer knows its subject.
   */
  take(
    limits: { bytesMax: number; sentCountMax: number },
    lookUp: (subject: Subject) => Piggyback | undefined,
  ): Piggyback[] {
    const taken: Piggyback[] = []
    let bytesLeft = limits.bytesMax
    this.#items.sort((left, right) => left.urgency - right.urgency || left.sentCount - right.sentCount)
    for (const item of this.#items) {
      if (bytesLeft < piggybackBytesMin) break
      const piggyback = lookUp(item.subject)
      if (piggyback === undefined) {
        item.sentCount = limits.sentCountMax
        continue
      }
      const size = sizeOfPiggyback(piggyback)
      if (size > bytesLeft) continue
      bytesLeft -= size
      item.sentCount++
      taken.push(piggyback)
    }
    this.#items = this.#items.filter((item) => item.sentCount < limits.sentCountMax)
    return taken
  }
}
