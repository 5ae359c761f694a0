import type { Entropy, Time } from '../../../base/io/index.ts'
import type { WriteGuard } from '../../../base/outages/index.ts'
import { hexFromBytes, QuorateError } from '../../../base/util/index.ts'
import type { Catalog, CatalogChange, CatalogPlan } from '../../../cluster/catalog/index.ts'
import type { PlacementControl } from '../../../cluster/controller/index.ts'
import type { UnfinishedChanges } from '../../../cluster/placement/index.ts'
import { type BeginStep, restoreActionOf } from '../../backup/index.ts'
import { shareSettingsPrefix, topicSettingsPrefix } from '../../state/index.ts'
import type {
  Assignments,
  Configuration,
  CoordinatorMap,
  NewTopic,
  Topic,
  TopicConfiguration,
} from '../contract/index.ts'
import { type ConfigurationTable, type TopicTable, topicChange } from '../metadata/index.ts'
import type { PlacedGroups } from '../placement/index.ts'
import { isSameConfiguration, sharePartOf } from './logged-settings.ts'
import { shareChangeName, topicChangeName, unfinishedChange } from './unfinished-changes.ts'

export interface TopicChangesOptions {
  readonly catalog: Pick<Catalog, 'get' | 'update'>
  readonly time: Pick<Time, 'monotonicMs'>
  readonly entropy: Entropy
  readonly table: TopicTable
  readonly groupConfigurations: ConfigurationTable
  readonly coordinators: CoordinatorMap
  readonly unfinished: UnfinishedChanges
  readonly placed: PlacedGroups
  readonly controller: Pick<PlacementControl, 'activate'>
}

/** Changes the topics and the settings of consumer groups. `Broker` describes the methods. */
export class TopicChanges {
  readonly #options: TopicChangesOptions

  constructor(options: TopicChangesOptions) {
    this.#options = options
  }

  async create(wanted: NewTopic, timeoutMs: number, guard?: WriteGuard): Promise<Topic> {
    const { table, controller } = this.#options
    const { name } = wanted
    if (wanted.assignments !== undefined) await controller.activate()
    return await this.#create(name, timeoutMs, guard, (id) => {
      const found = table.anyTopic(name)
      if (found === undefined) return this.#planCreation(wanted, { id })
      const state = found.restore?.isRunning ? 'is being restored' : 'exists'
      throw new QuorateError('topic-exists', `topic ${name} ${state}`)
    })
  }

  /**
   * Creates the topic for a restore, or returns the one that an earlier attempt created. It is hidden until `finishRestore`. One
   * commit deletes the topic that it replaces and takes its name, so no client can create one in between. Errors: `conflict`,
   * those of `create`.
   */
  async beginRestore(
    wanted: NewTopic,
    restore: Pick<BeginStep, 'source' | 'replaces'>,
    timeoutMs: number,
  ): Promise<Topic> {
    const { table, unfinished } = this.#options
    const { name } = wanted
    const leftMs = this.#countDown(timeoutMs)
    const topic = await this.#create(name, timeoutMs, undefined, (id) => {
      const old = table.anyTopic(name)
      const action = restoreActionOf(old, restore)
      if (action === 'refuse')
        throw new QuorateError('conflict', `a client has just created the topic ${name}`)
      if (action === 'continue' || action === 'nothing') return { value: old, changes: [] }
      return this.#planCreation(wanted, { id, restore: { source: restore.source, isRunning: true } }, old)
    })
    // Until all groups have the deletion, a leader that is cut off could acknowledge records for the replaced topic.
    await unfinished.finish(topicChangeName(name), leftMs())
    return topic
  }

  /**
   * Ends the restore of the topic that `find` returns, which makes it visible. Errors: those of `find` and of `Catalog.update`.
   */
  finishRestore(find: () => Topic, timeoutMs: number): Promise<void> {
    const { catalog, table } = this.#options
    return catalog.update(timeoutMs, () => {
      const topic = find()
      if (!topic.restore?.isRunning) return { value: undefined, changes: [] }
      const finished = { ...topic, restore: { source: topic.restore.source } }
      return { value: undefined, changes: [topicChange(finished, table.versionOf(topic.name))] }
    })
  }

  /**
   * Commits `plan`, which gets a new topic id. If its value is undefined, waits for the unfinished change of this name and plans
   * again.
   */
  async #create(
    name: string,
    timeoutMs: number,
    guard: WriteGuard | undefined,
    plan: (id: string) => CatalogPlan<Topic | undefined>,
  ): Promise<Topic> {
    const { catalog, entropy, unfinished } = this.#options
    const bytes = new Uint8Array(16)
    entropy.fill(bytes)
    const leftMs = this.#countDown(timeoutMs)
    for (;;) {
      const topic = await catalog.update(leftMs(), () => plan(hexFromBytes(bytes)), guard)
      if (topic !== undefined) return topic
      await unfinished.finish(topicChangeName(name), leftMs())
    }
  }

  /**
   * Plans a new topic. The value is undefined while an earlier change of this name is unfinished, because a group may still take
   * a deleted topic for the one with this name.
   */
  #planCreation(
    { name, partitions: count, ...settings }: NewTopic,
    own: Pick<Topic, 'id' | 'restore'>,
    replaced?: Topic,
  ): CatalogPlan<Topic | undefined> {
    const { catalog, table, placed } = this.#options
    const noDeletion = { name: topicChangeName(name), value: undefined, expected: 0 }
    if (catalog.get(noDeletion.name) !== undefined) return { value: undefined, changes: [] }
    const last = replaced?.partitions ?? []
    const former = [...last, ...table.formerPartitions(name).slice(last.length)]
    const { partitions, changes } = placed.plan({ ...settings, present: [], count, former })
    const isSuccessor = own.restore !== undefined || table.deletedTopics.includes(name) || undefined
    const topic: Topic = {
      name,
      ...own,
      partitions,
      ...settings,
      limitsFutureTimes: true,
      ...(isSuccessor && { isSuccessor }),
    }
    const entry = topicChange(topic, table.versionOf(name))
    const deletion = replaced && this.#deletionOf(replaced).filter((change) => change.name !== entry.name)
    return { value: topic, changes: [...changes, entry, ...(deletion ?? [noDeletion])] }
  }

  async delete(name: string, timeoutMs: number, guard?: WriteGuard): Promise<void> {
    const { table, unfinished } = this.#options
    const isRestoring = table.anyTopic(name)?.restore?.isRunning
    // The restore may have replaced a topic. The unfinished deletion of that one must end first, or this one would overwrite it.
    if (isRestoring) await unfinished.finish(topicChangeName(name), timeoutMs)
    await this.#change(topicChangeName(name), timeoutMs, guard, () => ({
      value: undefined,
      changes: this.#deletionOf((isRestoring && table.anyTopic(name)) || this.#require(name)),
    }))
  }

  #deletionOf(topic: Topic): readonly CatalogChange[] {
    const { table, coordinators } = this.#options
    const groups = [...topic.partitions, ...coordinators.numbers]
    const unfinished = unfinishedChange(topicChangeName(topic.name), topicSettingsPrefix + topic.id, groups)
    return [...table.removalOf(topic), unfinished]
  }

  async addPartitions(
    name: string,
    total: number,
    timeoutMs: number,
    assignments?: Assignments,
    guard?: WriteGuard,
  ): Promise<Topic> {
    const { catalog, table, placed, controller } = this.#options
    if (assignments !== undefined) await controller.activate()
    const plan = (): CatalogPlan<Topic> => {
      const old = this.#require(name)
      const { partitions: present, replicationFactor } = old
      const count = total - present.length
      if (count <= 0 || assignments?.[present.length - 1] !== undefined)
        throw new QuorateError('invalid-argument', `topic ${name} has ${present.length} partitions already`)
      const former = table.formerPartitions(name)
      const added = placed.plan({ present, count, former, replicationFactor, assignments })
      const topic = {
        ...old,
        partitions: [...present, ...added.partitions],
        ...(assignments && { assignments: { ...old.assignments, ...assignments } }),
      }
      return { value: topic, changes: [...added.changes, topicChange(topic, table.versionOf(name))] }
    }
    return await catalog.update(timeoutMs, plan, guard)
  }

  configure(
    name: string,
    change: (configuration: TopicConfiguration) => TopicConfiguration,
    timeoutMs: number,
    guard?: WriteGuard,
  ): Promise<Topic> {
    const { table } = this.#options
    return this.#change(topicChangeName(name), timeoutMs, guard, () => {
      const old = this.#require(name)
      const topic = { ...old, configuration: change(old.configuration) }
      const unfinished = unfinishedChange(topicChangeName(name), topicSettingsPrefix + old.id, old.partitions)
      return { value: topic, changes: [topicChange(topic, table.versionOf(name)), unfinished] }
    })
  }

  /**
   * Changes the settings of a group. A share group may read any partition, so a change of its settings affects every partition
   * group.
   */
  configureGroup(
    group: string,
    change: (configuration: Configuration) => Configuration,
    timeoutMs: number,
    guard?: WriteGuard,
  ): Promise<Configuration> {
    const { table, groupConfigurations } = this.#options
    return this.#change(shareChangeName(group), timeoutMs, guard, () => {
      const plan = groupConfigurations.change(group, change)
      if (isSameConfiguration(sharePartOf(groupConfigurations.all.get(group)), sharePartOf(plan.value)))
        return plan
      const groups = table.groups.map(({ number }) => number)
      const unfinished = unfinishedChange(shareChangeName(group), shareSettingsPrefix + group, groups)
      return { ...plan, changes: [...plan.changes, unfinished] }
    })
  }

  /** Commits `plan`, and waits until the groups have the unfinished change `name`. A retry that changes nothing waits, too. */
  async #change<T>(
    name: string,
    timeoutMs: number,
    guard: WriteGuard | undefined,
    plan: () => CatalogPlan<T>,
  ): Promise<T> {
    const { catalog, unfinished } = this.#options
    const leftMs = this.#countDown(timeoutMs)
    const value = await catalog.update(timeoutMs, plan, guard)
    await unfinished.finish(name, leftMs())
    return value
  }

  #countDown(timeoutMs: number): () => number {
    const { time } = this.#options
    const endMs = time.monotonicMs() + timeoutMs
    return () => Math.max(1, endMs - time.monotonicMs())
  }

  #require(name: string): Topic {
    const topic = this.#options.table.topic(name)
    if (topic === undefined) throw new QuorateError('topic-not-found', `there is no topic ${name}`)
    return topic
  }
}
