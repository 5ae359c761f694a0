/** A group clock ignores a jump of the wall clock, so that a wrong clock deletes nothing. This file makes a test's jump count. */
import { isQuorateError } from '../../../base/util/index.ts'
import { clockSteps } from '../../state/index.ts'
import { type Topic, topicIdOf } from '../contract/index.ts'
import { retentionOf } from '../metadata/index.ts'
import type { PartitionGroup } from '../partitions/index.ts'

const dayMs = 86_400_000
/** The commands for this time are proposed together. */
const partMs = dayMs / 2
const timeoutMs = 5_000

/** Makes the groups that this node leads count the `skippedMs` before `nowMs`, as far as it matters for their records. */
export async function countSkippedTime(
  groups: Iterable<PartitionGroup>,
  topicById: (id: string) => Topic | undefined,
  { skippedMs, nowMs }: { readonly skippedMs: number; readonly nowMs: number },
): Promise<void> {
  const count = async (group: PartitionGroup): Promise<void> => {
    const firstMs = Math.floor(nowMs - Math.min(skippedMs, longestStayMs(group, topicById)))
    try {
      for (let startMs = firstMs; startMs < Math.floor(nowMs) && group.isReady; startMs += partMs) {
        const times = clockSteps(startMs, Math.min(startMs + partMs, Math.floor(nowMs)))
        await Promise.all(times.map((timeMs) => group.tickAt(timeMs, timeoutMs)))
      }
    } catch (error) {
      // A group that loses its leader is left as it is, since time without a leader never counts.
      if (!isQuorateError(error)) throw error
    }
  }
  await Promise.all(Array.from(groups, count))
}

/** Returns the time after which all records of the group that can expire have expired. */
function longestStayMs({ log }: PartitionGroup, topicById: (id: string) => Topic | undefined): number {
  let longestMs = 0
  for (const name of log.partitions()) {
    const [partition, topic] = [log.partition(name), topicById(topicIdOf(name))]
    if (partition === undefined || topic === undefined || partition.startOffset === partition.endOffset)
      continue
    const { retentionMs } = retentionOf(topic.configuration)
    if (retentionMs !== undefined) longestMs = Math.max(longestMs, retentionMs + dayMs)
  }
  return longestMs
}
