import type { NodeId } from '../../base/util/index.ts'
import { sizeOfRumour } from './codec.ts'
import type { Rumour } from './contract.ts'

/** What is told first. A suspected member and those who would give it up must hear of it before time runs out. */
export const urgency = { suspicion: 0, end: 1, arrival: 2, entry: 3 } as const

/** A record of a member, or one of its entries when `key` is set. */
export interface Subject {
  readonly id: NodeId
  readonly key: string | undefined
}

interface Item {
  readonly subject: Subject
  readonly urgency: number
  told: number
}

/** No rumour is smaller. */
const rumourBytesMin = 14

/**
 * News that ride on messages, each a limited number of times. The queue holds only what the news are about; the content is
 * looked up when it is sent. So it is never outdated, and there is at most one rumour for each record and each entry.
 */
export class RumourQueue {
  #items: Item[] = []

  get size(): number {
    return this.#items.length
  }

  /** Replaces an older rumour about the same subject. */
  add(subject: Subject, itemUrgency: number): void {
    this.#items = this.#items.filter(
      (item) => item.subject.id !== subject.id || item.subject.key !== subject.key,
    )
    this.#items.push({ subject, urgency: itemUrgency, told: 0 })
  }

  /**
   * The most urgent rumours, and among these the least often told, that fit into `bytesMax`. A rumour leaves the queue when
   * it was told `toldMax` times, or when `lookUp` no longer knows its subject.
   */
  take(
    limits: { bytesMax: number; toldMax: number },
    lookUp: (subject: Subject) => Rumour | undefined,
  ): Rumour[] {
    const taken: Rumour[] = []
    let bytesLeft = limits.bytesMax
    this.#items.sort((left, right) => left.urgency - right.urgency || left.told - right.told)
    for (const item of this.#items) {
      if (bytesLeft < rumourBytesMin) break
      const rumour = lookUp(item.subject)
      if (rumour === undefined) {
        item.told = limits.toldMax
        continue
      }
      const size = sizeOfRumour(rumour)
      if (size > bytesLeft) continue
      bytesLeft -= size
      item.told++
      taken.push(rumour)
    }
    this.#items = this.#items.filter((item) => item.told < limits.toldMax)
    return taken
  }
}
