import type { Time } from '../../../base/io/index.ts'
import { QuorateError } from '../../../base/util/index.ts'
import type { Catalog, ConfirmedCatalog } from '../../../cluster/catalog/index.ts'
import type { NodeTable } from '../../../cluster/nodes/index.ts'
import { type Settings, shareSettingsPrefix, topicSettingsPrefix } from '../../state/index.ts'
import type { Configuration, TopicConfiguration } from '../contract/index.ts'
import type { ConfigurationTable, TopicTable } from '../metadata/index.ts'
import type { Replica } from '../partitions/index.ts'
import { shareChangeName } from './unfinished-changes.ts'

export interface LoggedSettingsOptions {
  readonly time: Pick<Time, 'monotonicMs'>
  readonly catalog: Pick<Catalog, 'confirm'>
  readonly nodes: Pick<NodeTable, 'clusterVersion'>
  readonly table: TopicTable
  readonly groupConfigurations: Pick<ConfigurationTable, 'all' | 'versionOf'>
}

/**
 * Settings that are current enough to delete records by: they include every change that was acknowledged before `bind`. A leader
 * must propose the deletion in the turn in which it reads them, and only for its own term. A later change then follows the
 * deletion in the log.
 */
export interface BindingSettings {
  /** Returns the configuration of a topic, or undefined if this node knows no such topic. */
  configurationOf(topicId: string): TopicConfiguration | undefined
}

/** Changes from before this cluster version are only in the catalog. A stored catalog from that time can lack some of them. */
const loggedSinceVersion = 6

/** The prefixes of the group settings that the leaders of partitions need. */
const sharePrefixes: readonly string[] = ['share.', 'errors.deadletterqueue.', '@dead-letters.']

/**
 * The settings of topics and share groups in the logs of partition groups. A change is acknowledged only when these have it, so a
 * replica follows it however old the catalog of its node is. Where a log and the catalog differ, the higher version counts.
 */
export class LoggedSettings {
  readonly #options: LoggedSettingsOptions

  constructor(options: LoggedSettingsOptions) {
    this.#options = options
  }

  /**
   * Catches up, and returns the settings by which records may be deleted. Errors: those of a read barrier, in the group or in the
   * core.
   */
  async bind(replica: Pick<Replica, 'catchUp'>, timeoutMs: number): Promise<BindingSettings> {
    const { nodes, catalog, table } = this.#options
    if (nodes.clusterVersion < loggedSinceVersion) await catalog.confirm(timeoutMs)
    await replica.catchUp(timeoutMs)
    return { configurationOf: (id) => table.topicById(id)?.configuration }
  }

  /**
   * Returns the settings of a share group for the partitions of this replica. Those without one of `sharePrefixes` may be
   * missing.
   */
  ofShareGroup(replica: Pick<Replica, 'log'> | undefined, group: string): Configuration {
    const { groupConfigurations } = this.#options
    const row = replica?.log.settings.get(shareSettingsPrefix + group)
    const isNewer = row !== undefined && row.version > groupConfigurations.versionOf(group)
    return (isNewer ? row.configuration : groupConfigurations.all.get(group)) ?? {}
  }

  /**
   * On the leader: resolves when the group's log has these settings as the catalog had them at the call, or later. Errors: those
   * of `Catalog.confirm` and `PartitionGroup.propose`; `format-unsupported`.
   *
   * A command names the row that it replaces, and that row was read before the catalog. So no row is replaced by an older one.
   * Versions could not tell that: they fall when a forced new cluster has lost changes.
   */
  async learn(replica: Replica, names: readonly string[], timeoutMs: number): Promise<void> {
    const { time, catalog } = this.#options
    const endMs = time.monotonicMs() + timeoutMs
    const leftMs = (): number => Math.max(1, endMs - time.monotonicMs())
    const isMissing = (wanted: Settings): boolean => !isSame(replica.log.settings.get(wanted.name), wanted)
    for (let open = names; open.length > 0;) {
      const { term } = replica
      const rows = open.map((name) => ({ name, row: replica.log.settings.get(name) }))
      const confirmed = await catalog.confirm(leftMs())
      const commands = rows
        .map(({ name, row }) => ({ ...this.#wanted(name, row, confirmed), replaces: row?.index ?? 0 }))
        .filter(isMissing)
      await Promise.all(
        commands.map((command) => replica.propose({ kind: 'configure', ...command }, 'done', leftMs(), term)),
      )
      open = commands.filter(isMissing).map(({ name }) => name)
    }
  }

  /**
   * Returns the names of the settings in the log that differ from this node's catalog. A split may have left them where no change
   * reaches them, a forced new cluster may have lost their change, or the catalog lags.
   */
  doubtful({ log }: Pick<Replica, 'log'>): readonly string[] {
    const { table, groupConfigurations } = this.#options
    const listed = (name: string): Configuration | undefined =>
      name.startsWith(topicSettingsPrefix)
        ? table.listedSettings(name.slice(topicSettingsPrefix.length))?.configuration
        : sharePartOf(groupConfigurations.all.get(name.slice(shareSettingsPrefix.length)))
    const names: string[] = []
    for (const { name, configuration } of log.settings.values())
      if (!isSameConfiguration(configuration, listed(name))) names.push(name)
    return names
  }

  #wanted(name: string, row: Settings | undefined, confirmed: ConfirmedCatalog): Settings {
    const { table, groupConfigurations } = this.#options
    if (name.startsWith(shareSettingsPrefix)) {
      const group = name.slice(shareSettingsPrefix.length)
      // A group without settings has no entry, and so no version of its own.
      const removal = confirmed.get(shareChangeName(group)) ?? row
      const version = groupConfigurations.versionOf(group) || (removal?.version ?? 0)
      return { name, version, configuration: sharePartOf(groupConfigurations.all.get(group)) }
    }
    const id = name.slice(topicSettingsPrefix.length)
    if (table.confirmed(confirmed).isDeleted(id)) return { name, version: 0, configuration: undefined }
    const listed = table.listedSettings(id)
    if (listed !== undefined) return { name, ...listed }
    throw new QuorateError('format-unsupported', 'this version cannot read all topics')
  }
}

export function sharePartOf(configuration: Configuration = {}): Configuration {
  const isShared = (name: string): boolean => sharePrefixes.some((prefix) => name.startsWith(prefix))
  return Object.fromEntries(Object.entries(configuration).filter(([name]) => isShared(name)))
}

export function isSameConfiguration(
  left: Configuration | undefined,
  right: Configuration | undefined,
): boolean {
  if (left === undefined || right === undefined) return left === right
  return Object.keys({ ...left, ...right }).every((name) => left[name] === right[name])
}

function isSame(row: Settings | undefined, wanted: Settings): boolean {
  return row?.version === wanted.version && isSameConfiguration(row.configuration, wanted.configuration)
}
