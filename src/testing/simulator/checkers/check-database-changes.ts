import type { Violation } from './history.ts'

export const databasePromises = {
  kept: 'no key is evicted or refused under a limit whose end was acknowledged',
  changed: 'an acknowledged flush, swap or move holds, and changes no other key',
} as const

export type DatabaseChange =
  | { readonly kind: 'limit' | 'lift' | 'flushAll' | 'swap' }
  | { readonly kind: 'flush'; readonly database: number }
  | { readonly kind: 'move'; readonly key: string; readonly from: number }

/** The two databases that change. */
export const changedDatabases: readonly [number, number] = [1, 2]

/** The write of a key. Each key is written once. */
export interface KeyWrite {
  readonly key: string
  readonly database: number
  readonly calledAt: number
  readonly answeredAt: number
  /** True if the write got the error `OOM`. */
  readonly isRefused: boolean
}

/** The database of each key. */
export type SeenKeys = ReadonlyMap<string, number>

/** The time from the acknowledgement of a change until the operator began to read all keys. No other change was under way. */
export interface DatabasePhase {
  readonly change: DatabaseChange
  readonly since: number
  readonly until: number
  /** True if the last change of the settings was acknowledged and has lifted the memory limit, so nothing may be evicted. */
  readonly keepsAll: boolean
  /** The keys at the previous read. Undefined if anything but this change may have removed or moved keys since. */
  readonly before: SeenKeys | undefined
  readonly after: SeenKeys
}

export interface DatabaseHistory {
  readonly writes: readonly KeyWrite[]
  readonly phases: readonly DatabasePhase[]
}

export function checkDatabaseChanges({ writes, phases }: DatabaseHistory): Violation[] {
  return phases.flatMap((phase) =>
    [...lostWrites(phase, writes), ...misplacedKeys(phase)].slice(0, 1).map(({ promise, facts }) => ({
      promise,
      facts: `${facts}; ${JSON.stringify(phase.change)} was acknowledged at ${Math.round(phase.since)} ms`,
    })),
  )
}

function lostWrites(
  { since, until, keepsAll, after }: DatabasePhase,
  writes: readonly KeyWrite[],
): Violation[] {
  return writes
    .filter(({ calledAt, answeredAt }) => keepsAll && calledAt >= since && answeredAt <= until)
    .filter(({ key, database }) => after.get(key) !== database)
    .map(({ key, isRefused }) => ({
      promise: databasePromises.kept,
      facts: `${key} ${isRefused ? 'was refused' : 'is missing'}`,
    }))
}

function misplacedKeys({ change, keepsAll, before = new Map(), after }: DatabasePhase): Violation[] {
  return [...before].flatMap(([key, database]) => {
    const [expected, found] = [placeAfter(change, key, database), after.get(key)]
    if (found === expected || (found === undefined && !keepsAll)) return []
    return [{ promise: databasePromises.changed, facts: `${key} is in ${found}, not in ${expected}` }]
  })
}

function placeAfter(change: DatabaseChange, key: string, database: number): number | undefined {
  if (change.kind === 'flushAll' || (change.kind === 'flush' && change.database === database))
    return undefined
  const isMoved = change.kind === 'swap' || (change.kind === 'move' && change.key === key)
  return isMoved ? otherDatabase(database) : database
}

export function otherDatabase(database: number): number {
  return changedDatabases[database === changedDatabases[0] ? 1 : 0]
}
