import { copyBytes, QuorateError } from '../../../base/util/index.ts'
import { type BackupRow, LastRows } from '../../../kafka/backup/index.ts'
import { decodeJson, type Frame, framesIn } from './frames.ts'
import { groupsOf, type OfflinePart, offlinePartsRow, partitionGroupsIn } from './offline-parts.ts'
import { momentRow, topicRows } from './topic-changes.ts'

/** Named lists of chunks, which need not fit into memory. */
export interface Spool {
  append(name: string, chunk: Uint8Array): void
  clear(name: string): void
  read(name: string): Iterable<Uint8Array>
}

/** The series in which the frames of an increment wait for its commit. */
export const pendingSeries = 'pending'

/** Collects increments: their series in a spool, and their rows in memory. */
export class Replay {
  readonly spool: Spool
  /** Called after each increment at which a restore can end, with the time for that. */
  readonly reached: (endedMs: number) => void
  /** The rows of the topics from before each outage. */
  readonly lastRows: LastRows = new LastRows()
  readonly #rows = new Map<string, Uint8Array>()
  readonly #restarted = new Set<string>()
  readonly #baseCounts = new Map<string, number>()
  #hasAllRows = false

  constructor(spool: Spool, reached: Replay['reached'] = () => undefined) {
    this.spool = spool
    this.reached = reached
  }

  /** `bytes` has whole frames. Errors: those of `framesIn` and the spool. */
  add(bytes: Uint8Array): void {
    for (const frame of framesIn(bytes)) this.#apply(frame)
  }

  /** Appends a chunk of the base to a series. Call it before the first increment. */
  addBase(series: string, chunk: Uint8Array): void {
    this.spool.append(series, chunk)
    this.#baseCounts.set(series, this.baseCountOf(series) + 1)
  }

  /** How many of the first chunks of the series are from `addBase`. */
  baseCountOf(series: string): number {
    return this.isRestarted(series) ? 0 : (this.#baseCounts.get(series) ?? 0)
  }

  /** Whether the series no longer continues the base. */
  isRestarted(series: string): boolean {
    return this.#restarted.has(series)
  }

  find(name: string): Uint8Array | undefined {
    return this.#rows.get(name)
  }

  /** Returns a row that must exist. Error: `data-damaged`. */
  row(name: string): Uint8Array {
    const bytes = this.#rows.get(name)
    if (bytes !== undefined) return bytes
    throw new QuorateError('data-damaged', `the increments lack the row ${name}`)
  }

  /** Returns the rows under a prefix, with the prefix cut from their names. */
  rows(prefix: string): (readonly [name: string, bytes: Uint8Array])[] {
    return [...this.#rows]
      .filter(([name]) => name.startsWith(prefix))
      .map(([name, bytes]) => [name.slice(prefix.length), bytes])
  }

  /** The list of topics that the last increment has read, without the schema registry. */
  topicList(): BackupRow[] {
    const lines = this.rows(topicRows.prefix).map(([, line]) => decodeJson<BackupRow>(line))
    return [...decodeJson<BackupRow[]>(this.row(momentRow)), ...lines]
  }

  /** Remembers the rows of the topics before an increment deletes those of groups that have gone offline. */
  #keepRows(offline: readonly number[]): void {
    const before = offlineParts(this)
    const known = groupsOf(before)
    if (this.#hasAllRows && offline.some((group) => !known.includes(group)))
      this.lastRows.add(this.topicList(), partitionGroupsIn(before))
  }

  #apply({ kind, name, bytes }: Frame): void {
    switch (kind) {
      case 'append':
      case 'jobs':
        this.spool.append(name, bytes)
        return
      case 'restart':
        this.spool.clear(name)
        this.#restarted.add(name)
        return
      case 'put':
      case 'note':
        this.#rows.set(name, copyBytes(bytes))
        return
      case 'delete':
        this.#rows.delete(name)
        return
      case 'offline':
        this.#keepRows(decodeJson(bytes))
        return
      case 'reset':
        this.#hasAllRows = true
        this.#rows.clear()
    }
  }
}

/** Returns the offline parts of the last increment that was replayed. */
export function offlineParts(replay: Replay): readonly OfflinePart[] {
  const row = replay.find(offlinePartsRow.prefix)
  return row === undefined ? [] : decodeJson(row)
}
