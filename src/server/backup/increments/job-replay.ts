// Sorts the rows of the job queues through a spool, because they need not fit into memory.
import { compareBytes } from '../../../base/util/index.ts'
import {
  type Backup,
  type JobRowChange,
  jobChangesIn,
  jobChunksOf,
  withoutDeleted,
} from '../../../etcd/backup/index.ts'
import type { JobTableRow } from '../../../etcd/mvcc/index.ts'
import { jobSeries } from './job-changes.ts'
import type { Replay, Spool } from './replay.ts'

const runBytesMax = 64 * 1024 * 1024
/** What a row in memory costs besides its bytes. */
const rowBytes = 256

/** Yields the table at the end of a replay, in the order of its keys. Errors: those of the base and the spool. */
export function replayedJobs(replay: Replay, base: Pick<Backup, 'jobRows'>): Iterable<JobTableRow> {
  function* changes(): Iterable<JobRowChange> {
    if (!replay.isRestarted(jobSeries)) yield* base.jobRows()
    yield* jobChangesIn(replay.spool.read(jobSeries))
  }
  return sortedJobRows(changes(), replay.spool)
}

/** Yields the last row of each key, unless that was deleted, in the order of the keys. */
export function* sortedJobRows(
  changes: Iterable<JobRowChange>,
  spool: Spool,
  bytesMax: number = runBytesMax,
): Generator<JobTableRow, void, void> {
  const runs: string[] = []
  let open: JobRowChange[] = []
  let bytes = 0
  try {
    for (const change of changes) {
      open.push(change)
      bytes += rowBytes + (change.value?.length ?? 0)
      if (bytes < bytesMax) continue
      const name = `${jobSeries}/run/${runs.length}`
      runs.push(name)
      for (const chunk of jobChunksOf(lastOfEach(open))) spool.append(name, chunk)
      open = []
      bytes = 0
    }
    yield* withoutDeleted(merged([...runs.map((name) => jobChangesIn(spool.read(name))), lastOfEach(open)]))
  } finally {
    for (const name of runs) spool.clear(name)
  }
}

function* lastOfEach(changes: JobRowChange[]): Generator<JobRowChange, void, void> {
  // The sort is stable.
  changes.sort((one, other) => compareBytes(one.key, other.key))
  for (const [at, change] of changes.entries()) {
    const next = changes[at + 1]
    if (next === undefined || compareBytes(change.key, next.key) !== 0) yield change
  }
}

/** Merges sorted runs. Of rows with one key, that of the last run counts. */
function* merged(runs: readonly Generator<JobRowChange, void, void>[]): Generator<JobRowChange, void, void> {
  if (runs.length <= 1) return yield* runs[0] ?? []
  const half = runs.length >> 1
  const older = merged(runs.slice(0, half))
  try {
    let old = older.next().value
    for (const change of merged(runs.slice(half))) {
      for (; old !== undefined; old = older.next().value) {
        const order = compareBytes(old.key, change.key)
        if (order > 0) break
        if (order < 0) yield old
      }
      yield change
    }
    if (old !== undefined) yield old
    yield* older
  } finally {
    older.return()
  }
}
