/** A request can name very many things, and the same one many times. Neither may cost other clients their turn. */
import type { Time } from '../../base/io/index.ts'

/** Other work of the event loop runs after this time. */
const sliceMs = 2
/** So many items of a request wait for the log at the same time. */
export const parallelItemsMax = 128

/** The turn of one piece of work in the event loop. */
export class TimeSlice {
  readonly #time: Time
  #untilMs: number

  constructor(time: Time) {
    this.#time = time
    this.#untilMs = time.monotonicMs() + sliceMs
  }

  get isOver(): boolean {
    return this.#time.monotonicMs() >= this.#untilMs
  }

  /** Resolves when others have had their turn. */
  async next(): Promise<void> {
    await this.#time.yieldTurn()
    this.#untilMs = this.#time.monotonicMs() + sliceMs
  }
}

/** Like `map`, for items of very different cost, such as groups. It goes by time, where `mapInTurns` counts items. */
export async function mapInSlices<Item, Result>(
  time: Time,
  items: Iterable<Item>,
  convert: (item: Item) => Result,
): Promise<Result[]> {
  const results: Result[] = []
  const slice = new TimeSlice(time)
  for (const item of items) {
    if (slice.isOver) await slice.next()
    results.push(convert(item))
  }
  return results
}

/** Returns a test that is true only the first time that it sees this partition of this topic. */
export function firstTimes(): (topic: string, partition: number) => boolean {
  const topics = new Map<string, Set<number>>()
  return (topic, partition) => {
    const seen = topics.get(topic) ?? new Set()
    topics.set(topic, seen)
    return seen.size < seen.add(partition).size
  }
}

/** The first item with each key. */
export function distinct<Item>(items: readonly Item[], keyOf: (item: Item) => string = String): Item[] {
  const seen = new Set<string>()
  return items.filter((item) => seen.size < seen.add(keyOf(item)).size)
}
