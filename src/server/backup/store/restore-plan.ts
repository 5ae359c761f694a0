// Which backup and which increments a restore reads.
import { isQuorateError, QuorateError } from '../../../base/util/index.ts'
import type { Replay } from '../increments/index.ts'
import type { BackupStore } from './backup-store.ts'
import { type ClockReading, readClock } from './clock-steps.ts'
import { backupAt, isBase, type StoredBackup, type StoreIndex } from './store-index.ts'
import type { StoredDirectory } from './stored-directory.ts'
import type { Replayed } from './timeline.ts'

export interface RestorePlan extends ClockReading {
  readonly index: StoreIndex
  readonly backup: StoredBackup
  /** Undefined for the newest state. */
  readonly atMs: number | undefined
}

/** One way to the planned state. */
export interface StateSource {
  readonly backup: StoredBackup
  readonly stored: StoredDirectory
  /** Undefined for a backup that was saved by hand. */
  readonly addIncrements: ((replay: Replay) => Promise<Replayed>) | undefined
}

/** How many bases are tried. Each can take as long as a restore. */
const readBasesMax = 3

/** Errors: those of the store; `flag-invalid` if all backups are later than `atMs`. */
export async function planRestore(store: BackupStore, atMs: number | undefined): Promise<RestorePlan> {
  const index = await store.index()
  const { backups } = index
  // The time of a base may be wrong in either direction, so the corrected time of its `exact` increment decides.
  const latest = backupAt(backups, atMs ?? Number.POSITIVE_INFINITY)
  for (const backup of backups.slice(0, latest ? backups.indexOf(latest) + 1 : 1).reverse()) {
    const plan = { index, backup, atMs, shiftsMs: new Map<number, number>() }
    if (atMs === undefined || (!isBase(backup) && backup.endedMs <= atMs)) return plan
    if (!isBase(backup)) continue
    const { exact } = backup.timeline
    const stamps = await store.timeline.stamps(backup.timeline, atMs)
    const clock = readClock(stamps, atMs)
    const { endedMs } = stamps.find(({ number }) => number === exact) ?? backup
    if (endedMs + (clock.shiftsMs.get(exact) ?? 0) <= atMs) return { ...plan, ...clock }
  }
  const [at, oldest] = [atMs, backups[0]?.endedMs].map((ms = 0) => new Date(ms).toJSON())
  throw new QuorateError(
    'flag-invalid',
    `--at ${at} is too early: the oldest backup in ${store.url} ended at ${oldest}`,
  )
}

/**
 * Lets `read` build the planned state. If the base is damaged, an older one and more increments give the same state, and `detour`
 * says so. Errors: those of the store and of `read`.
 */
export async function readPlanned<Result>(
  store: BackupStore,
  { index, backup: planned, atMs = Number.POSITIVE_INFINITY, shiftsMs }: RestorePlan,
  read: (source: StateSource) => Promise<Result>,
): Promise<{ readonly result: Result; readonly detour?: string }> {
  const older = index.backups.filter(
    (each) => isBase(planned) && isBase(each) && each.number < planned.number,
  )
  const damagedKeys = new Set<string>()
  const problems: string[] = []
  let readCount = 0
  let isTimelineDamaged = false
  for (const backup of [planned, ...older.reverse()]) {
    const link = backup.timeline && { ...backup.timeline, exact: planned.timeline?.exact ?? 0 }
    const addIncrements: StateSource['addIncrements'] =
      link &&
      ((replay) =>
        store.timeline.replay(link, { atMs, shiftsMs }, replay).catch((error: unknown) => {
          isTimelineDamaged = true
          throw error
        }))
    let stored: StoredDirectory | undefined
    try {
      stored = await store.open(index, backup)
      if (stored.files().some(({ key }) => damagedKeys.has(key))) continue
      readCount++
      const result = await read({ backup, stored, addIncrements })
      if (backup === planned) return { result }
      const way = `The older base ${backup.number} and the increments since have the same state`
      return { result, detour: `the base ${planned.number} cannot be used: ${problems[0]}. ${way}` }
    } catch (error) {
      if (!isQuorateError(error, 'data-damaged')) throw error
      problems.push(error.message)
      for (const key of stored?.damagedKeys ?? []) damagedKeys.add(key)
    }
    // An older base needs all these increments, too.
    if (isTimelineDamaged || readCount === readBasesMax) break
  }
  const last = problems.length > 1 ? `. An older base does not help: ${problems.at(-1)}` : ''
  throw new QuorateError('data-damaged', problems[0] + last)
}
