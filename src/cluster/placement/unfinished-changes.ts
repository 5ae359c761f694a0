import { type Logger, sleep, type Time, type Timer } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { Catalog, CatalogEntry } from '../catalog/index.ts'
import type { PlacementTable } from './placement-table.ts'

export interface UnfinishedChangesOptions {
  readonly time: Time
  readonly logger: Logger
  readonly catalog: Pick<Catalog, 'get' | 'entries' | 'update' | 'onChange'>
  readonly placements: Pick<PlacementTable, 'pendingSplits'>
  readonly node: { readonly group: { readonly isSettledLeader: boolean } }
  /** This node has joined, with or without roles. */
  readonly isOutsideCore?: boolean | undefined
}

/** What one protocol knows about its changes. */
export interface ChangeKind {
  /** The names of the protocol's entries for unfinished changes begin with one of these. */
  readonly prefixes: readonly string[]
  /** The groups that must learn a change, by this node's catalog. They include the children of splits that ended after it. */
  groupsOf(entry: CatalogEntry): Iterable<number>
  /** Makes the leader of the group read the catalog, and commit the change to the group's log. */
  teach(group: number, entry: CatalogEntry, timeoutMs: number): Promise<unknown>
}

/** The prefix of all entries that mark a change as unfinished. */
export const unfinishedPrefix = 'unfinished/'

const retryMs = 50
/** The node that has made a change gets at least this long to finish it. */
const resumeEveryMs = 2_000
const resumeMsMax = 5_000
const resumedTogether = 16

/**
 * Takes changes of settings from the catalog into the logs of the groups that decide by them.
 *
 * 1. One commit of the catalog makes the change, and adds an entry that says it is unfinished.
 * 2. The leader of each affected group reads the catalog, and commits the settings or a tombstone.
 * 3. Another commit removes the entry. Only then is the change acknowledged, and the name of a deleted topic free.
 *
 * Each step can be repeated by any node, and the leader of the core continues where another node has stopped.
 */
export class UnfinishedChanges {
  readonly #options: UnfinishedChangesOptions
  readonly #kind: ChangeKind
  readonly #stopListening: () => void
  /** Set from the time when `#look` finds entries until it has resumed those that are still there after `resumeEveryMs`. */
  #timer: Timer | undefined
  #isStopped = false

  constructor(options: UnfinishedChangesOptions, kind: ChangeKind) {
    this.#options = options
    this.#kind = kind
    this.#stopListening = options.catalog.onChange((names) => {
      if (names === undefined || [...names].some((name) => name.startsWith(unfinishedPrefix))) this.#look()
    })
    this.#look()
  }

  stop(): void {
    this.#isStopped = true
    this.#stopListening()
    this.#timer?.cancel()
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
          const text = `a change of ${name.slice(unfinishedPrefix.length)} has not reached all its groups yet`
          throw new QuorateError('outcome-unknown', `${text}: ${error.message}`, { cause: error })
        }
        await sleep(time, retryMs)
      }
    }
  }

  /** Schedules the resumption of the unfinished changes. Every member of the core does so, because it may become the leader. */
  #look(): void {
    const { time, catalog, isOutsideCore } = this.#options
    if (isOutsideCore || this.#isStopped || this.#timer !== undefined) return
    const entries = this.#kind.prefixes.flatMap((prefix) => catalog.entries(prefix))
    if (entries.length > 0) this.#timer = time.startTimer(resumeEveryMs, () => void this.#resume(entries))
  }

  async #resume(seen: readonly CatalogEntry[]): Promise<void> {
    const { catalog, node, logger } = this.#options
    const resume = ({ name }: CatalogEntry): Promise<void> =>
      this.finish(name, resumeMsMax).catch((error: unknown) => {
        if (!isQuorateError(error)) throw error
        logger.log('debug', 'change-unfinished', { cause: error.message })
      })
    const waiting = seen.filter(({ name, version }) => catalog.get(name)?.version === version)
    const goesOn = (): boolean => node.group.isSettledLeader && !this.#isStopped
    for (let i = 0; i < waiting.length && goesOn(); i += resumedTogether)
      await Promise.all(waiting.slice(i, i + resumedTogether).map(resume))
    this.#timer = undefined
    this.#look()
  }

  /** Takes the change to all affected groups, and removes its entry. Resolves with false if a group was added meanwhile. */
  async #attempt(entry: CatalogEntry, taught: Set<number>, leftMs: () => number): Promise<boolean> {
    const { catalog } = this.#options
    const untaught = (): number[] => this.#affected(entry).filter((group) => !taught.has(group))
    await Promise.all(
      untaught().map((group) => this.#kind.teach(group, entry, leftMs()).then(() => taught.add(group))),
    )
    return await catalog.update(leftMs(), () => {
      const { name, version } = entry
      const isFinished = untaught().length === 0
      // The entry of a later change stays until that is finished.
      const isRemoved = isFinished && catalog.get(name)?.version === version
      return { value: isFinished, changes: isRemoved ? [{ name, value: undefined, expected: version }] : [] }
    })
  }

  /**
   * Returns the groups that must learn a change, including the children of pending splits. A child gets the settings that its
   * parent had at the split, which may lack the change. The catalog then knows the child by now: its reservation is committed
   * before the split, and its own entry replaces that.
   */
  #affected(entry: CatalogEntry): number[] {
    const groups = new Set(this.#kind.groupsOf(entry))
    for (const { parent, child } of this.#options.placements.pendingSplits())
      if (groups.has(parent)) groups.add(child)
    return [...groups]
  }
}
