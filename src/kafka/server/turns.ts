import type { Time } from '../../base/io/index.ts'

/** Topics or partitions that a request handles before other work may run. */
export const itemsPerTurn = 256

/**
 * The results of `action` for the items of a request, of which there can be 200,000. They start in their order, at most
 * `parallelMax` run at a time, and other work runs in between.
 */
export async function mapInTurns<Item, Result>(
  time: Time,
  items: readonly Item[],
  parallelMax: number,
  action: (item: Item) => Result | Promise<Result>,
): Promise<Result[]> {
  const results = new Array<Result>(items.length)
  let next = 0
  let pause: Promise<void> | undefined
  const endPause = (): void => {
    pause = undefined
  }
  const work = async (): Promise<void> => {
    for (;;) {
      while (pause !== undefined) await pause
      const index = next++
      if (index >= items.length) return
      if (next % itemsPerTurn === 0) pause = time.yieldTurn().then(endPause)
      results[index] = await action(items[index] as Item)
    }
  }
  await Promise.all(Array.from({ length: Math.min(parallelMax, items.length) }, work))
  return results
}

/** The same for the partitions of all topics of a request. Returns the results of each topic. */
export async function mapPartitions<Topic extends { readonly partitions: readonly unknown[] }, Result>(
  time: Time,
  topics: readonly Topic[],
  action: (topic: Topic, partition: Topic['partitions'][number]) => Result | Promise<Result>,
): Promise<{ readonly topic: Topic; readonly partitions: Result[] }[]> {
  const all = topics.flatMap((topic) => topic.partitions.map((partition) => ({ topic, partition })))
  const results = await mapInTurns(time, all, 4 * itemsPerTurn, ({ topic, partition }) =>
    action(topic, partition),
  )
  let end = 0
  return topics.map((topic) => {
    end += topic.partitions.length
    return { topic, partitions: results.slice(end - topic.partitions.length, end) }
  })
}
