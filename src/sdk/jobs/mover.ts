import { sleepUntil } from '../../base/io/index.ts'
import { assert } from '../../base/util/index.ts'
import { deleteRecords, findOffsets, type HeldRecord, offsetAt } from '../../kafka/client/index.ts'
import { levelCount, type Move, moveOf, movesAlong, releaseMs, stateOf } from '../../kafka/jobs/index.ts'
import { Failures, type Member } from './member.ts'
import type { JobStore } from './store.ts'

/** Each restart of a worker delivers the first records again. Long before the server would give one up, it is written anew. */
const deliveriesMax = 100

/**
 * Moves delayed jobs down the levels, and at last to the queue. The group delivers only the first record of each level, so the
 * worker that holds it is the only one that moves this level.
 */
export async function moveDelayedJobs(store: JobStore, member: Member, stopping: AbortSignal): Promise<void> {
  // A worker that has lost a level can get it back while it still moves a page. It must not read that page again.
  const moving = new Map<number, Promise<void>>()
  while (!stopping.aborted) {
    for (const first of await member.poll(levelCount ** 2, stopping)) {
      const before = moving.get(first.partition) ?? Promise.resolve()
      moving.set(
        first.partition,
        before.then(() => moveLevel(store, member, first, stopping)),
      )
    }
  }
  await Promise.all(moving.values())
}

/** Waits for the time of `first`, and moves it with the records behind it whose time has come too. */
async function moveLevel(
  store: JobStore,
  { client, report }: Member,
  first: HeldRecord,
  stopping: AbortSignal,
): Promise<void> {
  const { time } = client
  const isOver = (): boolean => stopping.aborted || first.lost.aborted
  const dueMs = (): number => releaseMs(first, time.wallMs())
  while (first.deliveryCount < deliveriesMax && dueMs() > time.wallMs() && !isOver())
    await sleepUntil(time, dueMs(), stopping, first.lost)

  const place = { topic: first.topic, partition: first.partition }
  const failures = new Failures(client, report)
  // A step that has succeeded is not repeated after a later one has failed: each repetition would run jobs twice.
  let page: { unwritten: Set<Move>; readonly end: number } | undefined
  while (!isOver()) {
    try {
      if (page === undefined) {
        const [start = 0] = await findOffsets(client, [place], offsetAt.start)
        if (start > first.offset) break
        const { records, end } = await store.queue.read(client, { ...place, offset: start })
        const nowMs = time.wallMs()
        const early = records.find((record) => record.offset > first.offset && !movesAlong(record, nowMs))
        const due = records.filter(({ offset }) => offset < (early?.offset ?? end))
        page = {
          unwritten: new Set(due.map((record) => moveOf(record, stateOf(record), nowMs))),
          end: early?.offset ?? end,
        }
        if (isOver()) return
      }
      await writeAll(store, page.unwritten)
      assert(page.unwritten.size === 0, 'a job is durable in its next place before it leaves the last')
      await deleteRecords(client, [{ ...place, topicId: first.topicId, offset: page.end }])
      if (page.end > first.offset) break
      page = undefined
    } catch (error) {
      await failures.failed(error, stopping, first.lost)
    }
  }
  if (!isOver()) await first.acknowledge('accept')
}

/** Leaves the moves that have failed in the set, and throws one of their errors. */
async function writeAll(store: JobStore, moves: Set<Move>): Promise<void> {
  const writes = Array.from(moves, (move) => store.queue.forward(move).then(() => moves.delete(move)))
  for (const result of await Promise.allSettled(writes)) if (result.status === 'rejected') throw result.reason
}
