import { assert, isQuorateError } from '../../../base/util/index.ts'
import type { LogRead } from '../../raft/index.ts'
import type { SnapshotWriter } from '../snapshots/index.ts'
import type { GroupContext } from './group-context.ts'

/** Reads entries that raft no longer has in memory, and gives them to raft in a later turn. */
export function readLog(
  { group, nodeId, log, raft, event, failed }: GroupContext<unknown>,
  writer: Pick<SnapshotWriter<unknown>, 'lowWaterMark'>,
  { to, first, end, bytesMax }: LogRead,
): void {
  const { term } = raft
  const isOwn = to === nodeId
  // Entries for a peer belong to one leadership. In a later term they may have been cut and replaced.
  const isWanted = (): boolean => isOwn || raft.term === term
  log.read(group, first, end, bytesMax).then(
    ({ previous, entries }) =>
      event(() => {
        if (isWanted()) raft.entriesRead({ to, entries, previous })
      }),
    (error: unknown) => {
      // The peer gets a snapshot instead of damaged entries. The log has already asked for one that replaces them.
      const isReplaced = !isOwn && isQuorateError(error, 'data-damaged')
      if (!isReplaced && !isQuorateError(error, 'log-released', 'log-index-out-of-range')) {
        failed(error)
        return
      }
      event(() => {
        // Entries to apply here disappear only if a snapshot replaces them. Then nothing waits for them.
        if (isOwn) assert(first <= writer.lowWaterMark, 'the log keeps entries until they are applied')
        else if (isWanted()) raft.entriesRead({ to, entries: [], previous: undefined })
      })
    },
  )
}
