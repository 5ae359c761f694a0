import { type Logger, sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError, QuorateError, utf8Encode } from '../../base/util/index.ts'
import {
  arrayOf,
  type Catalog,
  type CatalogChange,
  type CatalogEntry,
  countOf,
  objectOf,
  textOf,
} from '../../cluster/catalog/index.ts'
import type { ClusterVersion } from '../../cluster/nodes/index.ts'
import type { PlacementServices } from '../../cluster/placement/index.ts'
import { settingsClusterVersion } from '../state/index.ts'
import type { Ask } from './group-access.ts'
import type { TopicTable } from './topic-table.ts'

export interface UnfinishedChangesOptions {
  readonly time: Time
  readonly logger: Logger
  readonly catalog: Pick<Catalog, 'get' | 'entries' | 'update'>
  readonly clusterVersion: Pick<ClusterVersion, 'reach'>
  readonly placements: Pick<PlacementServices['placements'], 'pendingSplits'>
  readonly table: Pick<TopicTable, 'groups' | 'versionOfGroup'>
  /** Has the leader of a group call `LoggedSettings.learn` for this name. */
  readonly teach: Ask<string, unknown>
}

const prefix = 'unfinished/'
const retryMs = 50
/** The node that has made a change gets at least this long to finish it. */
const resumeEveryMs = 2_000
const resumeMsMax = 5_000
const resumedTogether = 16

export function topicChangeName(topic: string): string {
  return `${prefix}topic/${topic}`
}

export function shareChangeName(group: string): string {
  return `${prefix}group/${group}`
}

/** The entry `name`, which says that these groups must learn the settings `row`. It replaces that of an earlier change. */
export function unfinishedChange(name: string, row: string, groups: Iterable<number>): CatalogChange {
  return {
    name,
    value: utf8Encode(JSON.stringify({ row, groups: [...new Set(groups)] })),
    expected: undefined,
  }
}

/**
 * Takes changes of topics and share groups from the catalog into the logs of the partition groups.
 *
 * 1. One commit of the catalog makes the change, and adds an entry that names the groups that it affects.
 * 2. The leader of each of them reads the catalog, and commits the settings or a tombstone.
 * 3. Another commit removes the entry. Only then is the change acknowledged, and the name of a deleted topic free.
 *
 * Each step can be repeated by any node, and the leader of the core continues where another node has stopped. While a node runs
 * an older build, step 2 is left out.
 */
export class UnfinishedChanges {
  readonly #options: UnfinishedChangesOptions
  /** The versions of the entries at the last look. */
  #seen: ReadonlySet<number> = new Set()
  #lookMs = 0
  #isResuming = false
  #isStopped = false

  constructor(options: UnfinishedChangesOptions) {
    this.#options = options
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Resolves when the change that this node's catalog has under `name` is finished. Error: `outcome-unknown`. */
  async finish(name: string, timeoutMs: number): Promise<void> {
    const { time, catalog } = this.#options
    const entry = catalog.get(name)
    if (entry === undefined) return
    const endMs = time.monotonicMs() + timeoutMs
    const leftMs = (): number => Math.max(1, endMs - time.monotonicMs())
    const taught = new Set<number>()
    for (;;) {
      try {
        if (await this.#attempt(entry, taught, leftMs)) return
      } catch (error) {
        if (!isQuorateError(error)) throw error
        if (this.#isStopped || leftMs() <= retryMs) {
          const text = `a change of ${name.slice(prefix.length)} has not reached all its partition groups yet`
          throw new QuorateError('outcome-unknown', `${text}: ${error.message}`, { cause: error })
        }
        await sleep(time, retryMs)
      }
    }
  }

  /** On the leader of the core: finishes the changes that have been waiting. */
  poll(): void {
    const { time, catalog } = this.#options
    if (this.#isResuming || time.monotonicMs() < this.#lookMs) return
    this.#lookMs = time.monotonicMs() + resumeEveryMs
    const entries = catalog.entries(prefix)
    const waiting = entries.filter(({ version }) => this.#seen.has(version))
    this.#seen = new Set(entries.map(({ version }) => version))
    if (waiting.length > 0) void this.#resume(waiting)
  }

  async #resume(entries: readonly CatalogEntry[]): Promise<void> {
    const resume = ({ name }: CatalogEntry): Promise<void> =>
      this.finish(name, resumeMsMax).catch((error: unknown) => {
        if (!isQuorateError(error)) throw error
        this.#options.logger.log('debug', 'change-unfinished', { cause: error.message })
      })
    this.#isResuming = true
    for (let i = 0; i < entries.length && !this.#isStopped; i += resumedTogether)
      await Promise.all(entries.slice(i, i + resumedTogether).map(resume))
    this.#isResuming = false
  }

  /** Resolves with false if a split has added a group meanwhile. */
  async #attempt(entry: CatalogEntry, taught: Set<number>, leftMs: () => number): Promise<boolean> {
    const { catalog, clusterVersion, teach } = this.#options
    const isLogged = await clusterVersion.reach(settingsClusterVersion)
    const untaught = (): number[] =>
      isLogged ? this.#affected(entry).filter((group) => !taught.has(group)) : []
    const row = textOf(objectOf(entry.value).row)
    await Promise.all(untaught().map((group) => teach(group, row, leftMs()).then(() => taught.add(group))))
    return await catalog.update(leftMs(), () => {
      const { name, version } = entry
      const isFinished = untaught().length === 0
      // The entry of a later change stays until that is finished.
      const isRemoved = isFinished && catalog.get(name)?.version === version
      return { value: isFinished, changes: isRemoved ? [{ name, value: undefined, expected: version }] : [] }
    })
  }

  /**
   * A child gets the settings that its parent had at the split. If that was too early, the catalog has the child by now: its
   * reservation is committed before the split, and its own entry replaces that.
   */
  #affected({ value, version }: CatalogEntry): number[] {
    const { table, placements } = this.#options
    const groups = new Set(arrayOf(objectOf(value).groups).map(countOf))
    for (const { number } of table.groups) if (table.versionOfGroup(number) > version) groups.add(number)
    for (const { parent, child } of placements.pendingSplits()) if (groups.has(parent)) groups.add(child)
    return [...groups]
  }
}
