/** A request can have 200,000 items, and can name the same one many times. Neither may cost other clients their turn. */
import { schedulerOf, type Time } from '../../../base/io/index.ts'

/** A turn ends after this many items or a slice of the scheduler, whichever comes first. */
export const itemsPerTurn = 256
/** Items of a request that wait for the log at the same time. */
export const parallelItemsMax = 128

/** The share of the event loop that one request gets at a time. */
export class Turn {
  readonly #time: Time
  #untilMs: number
  #itemsLeft: number = itemsPerTurn

  constructor(time: Time) {
    this.#time = time
    this.#untilMs = time.monotonicMs() + schedulerOf(time).kafka.sliceMs
  }

  /** Counts an item, and returns true if the turn is over. The caller must then await `next` before it handles the item. */
  isOver(): boolean {
    return this.#itemsLeft-- <= 0 || this.#time.monotonicMs() >= this.#untilMs
  }

  /** Resolves when other work has run. */
  async next(): Promise<void> {
    await this.#time.yieldTurn()
    this.#untilMs = this.#time.monotonicMs() + schedulerOf(this.#time).kafka.sliceMs
    this.#itemsLeft = itemsPerTurn - 1
  }
}

/**
 * Like `Array.map`, but other work runs in between. The actions start in the order of the items, at most `parallelMax` are
 * pending at a time, and none starts after one has failed.
 */
export async function mapInTurns<Item, Result>(
  time: Time,
  items: Iterable<Item>,
  action: (item: Item) => Result | Promise<Result>,
  parallelMax = 1,
): Promise<Result[]> {
  const results: unknown[] = []
  const errors: unknown[] = []
  const turn = new Turn(time)
  let pendingCount = 0
  let onSettled = (): void => undefined
  const settled = (): Promise<void> =>
    new Promise((resolve) => {
      onSettled = resolve
    })
  const finish = async (index: number, result: Promise<Result>): Promise<void> => {
    pendingCount++
    results[index] = await result.catch((error: unknown) => errors.push(error))
    pendingCount--
    onSettled()
  }
  for (const item of items) {
    if (pendingCount >= parallelMax) await settled()
    if (turn.isOver()) await turn.next()
    if (errors.length > 0) break
    const result = action(item)
    results.push(result)
    if (result instanceof Promise) void finish(results.length - 1, result)
  }
  while (pendingCount > 0 && errors.length === 0) await settled()
  if (errors.length > 0) throw errors[0]
  return results as Result[]
}

/** Converts the partitions of all topics in turns. Returns the results of each topic, without those that are undefined. */
export async function mapPartitions<Topic, Partition, Result>(
  time: Time,
  topics: readonly Topic[],
  partitionsOf: (topic: Topic) => readonly Partition[],
  convert: (topic: Topic, partition: Partition) => Result | undefined,
): Promise<{ readonly topic: Topic; readonly partitions: Result[] }[]> {
  const turn = new Turn(time)
  const results: { topic: Topic; partitions: Result[] }[] = []
  for (const topic of topics) {
    if (turn.isOver()) await turn.next()
    const partitions: Result[] = []
    for (const partition of partitionsOf(topic)) {
      if (turn.isOver()) await turn.next()
      const result = convert(topic, partition)
      if (result !== undefined) partitions.push(result)
    }
    results.push({ topic, partitions })
  }
  return results
}

/** Like `mapPartitions`, but runs a bounded number of asynchronous actions at once, also across topics. */
export async function mapPartitionsInParallel<
  Topic extends { readonly partitions: readonly unknown[] },
  Result,
>(
  time: Time,
  topics: readonly Topic[],
  action: (topic: Topic, partition: Topic['partitions'][number]) => Result | Promise<Result>,
): Promise<{ readonly topic: Topic; readonly partitions: Result[] }[]> {
  function* starts(): Generator<() => Result | Promise<Result>> {
    for (const topic of topics) for (const partition of topic.partitions) yield () => action(topic, partition)
  }
  const results = await mapInTurns(time, starts(), (start) => start(), 4 * itemsPerTurn)
  let next = 0
  return await mapPartitions(
    time,
    topics,
    (topic) => topic.partitions,
    () => results[next++],
  )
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

/** Returns the first item with each key. */
export async function distinct<Item>(
  time: Time,
  items: readonly Item[],
  keyOf: (item: Item) => string = String,
): Promise<Item[]> {
  const seen = new Set<string>()
  const isFirst = await mapInTurns(time, items, (item) => seen.size < seen.add(keyOf(item)).size)
  return items.filter((_, i) => isFirst[i])
}

/** Returns the sorted names. It is a merge sort that lets other work run in between. */
export async function sortInTurns(
  time: Time,
  names: readonly string[],
  turn: Turn = new Turn(time),
): Promise<string[]> {
  if (turn.isOver()) await turn.next()
  if (names.length <= 4 * itemsPerTurn) return names.toSorted()
  const left = await sortInTurns(time, names.slice(0, names.length >> 1), turn)
  const right = await sortInTurns(time, names.slice(names.length >> 1), turn)
  const sorted: string[] = []
  for (let i = 0, j = 0; sorted.length < names.length;) {
    if (sorted.length % itemsPerTurn === 0 && turn.isOver()) await turn.next()
    const isLeft = j === right.length || (i < left.length && (left[i] as string) < (right[j] as string))
    sorted.push((isLeft ? left[i++] : right[j++]) as string)
  }
  return sorted
}
