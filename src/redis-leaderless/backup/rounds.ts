// How a backup reads scans that follow the changes. Errors: `cluster-unhealthy`.
import type { Time } from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import type { Members } from '../anti-entropy/index.ts'
import { ConsistentCut } from './consistent-cut.ts'
import type { RemoteScan } from './remote-scan.ts'

/** The interval at which finished scans are polled. A source keeps only a limited number of changes, and closes an idle scan. */
const pollMs = 1_000

/** Yields all data, one source after the other. Meanwhile it also yields the changes of the sources that are done. */
export async function* firstRound(
  scans: readonly RemoteScan[],
  time: Time,
): AsyncGenerator<Uint8Array, void, void> {
  let polledMs = time.monotonicMs()
  for (const [at, scan] of scans.entries()) {
    for await (const updates of scan.read()) {
      yield updates
      if (time.monotonicMs() - polledMs < pollMs) continue
      for (const done of scans.slice(0, at)) yield* done.read()
      polledMs = time.monotonicMs()
    }
  }
}

/** Yields the changes since the last round, with whole transactions. Returns those of `ids` whose last writes may be missing. */
export async function* cutRound(
  members: Members,
  ids: readonly NodeId[],
  scans: readonly RemoteScan[],
  recording: number,
): AsyncGenerator<Uint8Array, readonly NodeId[], void> {
  const sources = scans.map(({ source }) => source)
  const cut = ids.length === 1 ? undefined : new ConsistentCut(members, ids, sources, recording)
  try {
    await cut?.begin()
    for (const scan of scans) yield* scan.read()
    return cut === undefined ? [] : yield* cut.end()
  } finally {
    cut?.close()
  }
}
