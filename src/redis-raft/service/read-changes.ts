import type { Time } from '../../base/io/index.ts'
import { emptyBytes, isQuorateError, present } from '../../base/util/index.ts'
import type { Group, LoggedEntry } from '../../replication/groups/index.ts'
import { type LogPosition, type RedisMachine, UnitReader } from '../log/index.ts'
import { waitMsMax } from './call.ts'
import { readImage } from './read-image.ts'

/** Where changes begin. `start` asks for a whole image. `now` asks for no changes, only for the current position. */
export type Since = LogPosition | 'start' | 'now'

interface LoggedReplica {
  readonly group: Group<void>
  readonly machine: RedisMachine
  readLog(first: number, end: number, bytesMax: number): Promise<readonly LoggedEntry[]>
}

const stepBytes = 256 * 1024

/**
 * Yields the effects that were committed since a position, with all writes that the replica has applied so far. If the log no
 * longer has them, an empty chunk and an image follow. Returns the position for the next call.
 * Errors: those of `readImage`, a read barrier and `Group.waitApplied`.
 */
export async function* readChanges(
  replica: LoggedReplica,
  since: Since,
  time: Time,
): AsyncGenerator<Uint8Array, LogPosition, void> {
  const position = await currentPosition(replica)
  if (since === 'now' || (since !== 'start' && (yield* readEffects(replica, since, position, time))))
    return position
  yield emptyBytes
  // The replica can have moved away while the caller took the last chunk, and its dataset is then empty.
  await replica.group.readBarrier({ timeoutMs: waitMsMax })
  return yield* readImage(replica.machine, time)
}

async function currentPosition({ group, machine }: LoggedReplica): Promise<LogPosition> {
  let position: LogPosition | undefined
  const isBetweenUnits = (): boolean => {
    position ??= machine.position
    return position !== undefined
  }
  await group.waitApplied(isBetweenUnits, { timeoutMs: waitMsMax })
  return present<LogPosition>(position, 'the wait has found a position')
}

/** Yields the effects from `since` up to `last`. Returns false if the log does not have them all, or has a split between them. */
async function* readEffects(
  { readLog }: LoggedReplica,
  since: LogPosition,
  last: LogPosition,
  time: Time,
): AsyncGenerator<Uint8Array, boolean, void> {
  const reader = new UnitReader(since)
  let { index } = since
  while (index < last.index) {
    const entries = await readLog(index + 1, last.index + 1, stepBytes).catch(noEntries)
    const chunks = reader.read(entries)
    if (entries.length === 0 || chunks === undefined) return false
    yield* chunks
    index += entries.length
    await time.yieldBulkTurn()
  }
  return index === last.index
}

function noEntries(error: unknown): readonly LoggedEntry[] {
  if (!isQuorateError(error, 'log-released', 'log-index-out-of-range', 'data-damaged')) throw error
  return []
}
