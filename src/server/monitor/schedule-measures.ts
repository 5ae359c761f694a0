// Only a worker adds the job of a schedule. Without one, no topic shows that a job is due, but the key of the schedule does.
import type { Time } from '../../base/io/index.ts'
import { isQuorateError, latin1FromBytes, present, utf8Encode } from '../../base/util/index.ts'
import { type ConsistentCore, plainRange, prefixRange, type RangeResult } from '../../etcd/mvcc/index.ts'
import { isScheduleDue, QueueKeys, scheduleCountMax, topicsOfQueue } from '../../kafka/jobs/index.ts'

/** Of the schedules that one turn parses. */
const pageLength = 25

interface ScheduleSources {
  readonly core: Pick<ConsistentCore, 'range'>
  readonly time: Pick<Time, 'wallMs' | 'yieldBulkTurn'>
}

/** Undefined if the keys cannot be read, as while a snapshot replaces them. */
export async function countDueSchedules(
  sources: ScheduleSources,
  queue: string,
): Promise<number | undefined> {
  const prefix = utf8Encode(new QueueKeys(undefined, topicsOfQueue(queue)).schedules)
  const rangeEnd = present(prefixRange(prefix).end, 'the prefix is text')
  const nowMs = sources.time.wallMs()
  let dueCount = 0
  for (let key = prefix, readCount = 0; readCount < scheduleCountMax; readCount += pageLength) {
    const page = await readPage(sources, key, rangeEnd)
    if (page === undefined) return undefined
    // The time is ASCII, so other bytes need no decoding that could fail.
    dueCount += page.pairs.filter(({ value }) => isScheduleDue(latin1FromBytes(value), nowMs)).length
    const last = page.pairs.at(-1)
    if (last === undefined) break
    key = Buffer.concat([last.key, Uint8Array.of(0)])
    await sources.time.yieldBulkTurn()
  }
  return dueCount
}

async function readPage(
  { core, time }: ScheduleSources,
  key: Uint8Array,
  rangeEnd: Uint8Array,
): Promise<RangeResult | undefined> {
  try {
    const slices = core.range({ ...plainRange({ key, rangeEnd }), limit: pageLength })
    let step = slices.next()
    for (; step.done !== true; step = slices.next()) await time.yieldBulkTurn()
    return step.value.kind === 'range' ? step.value : undefined
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return undefined
  }
}
