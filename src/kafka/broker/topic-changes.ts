import type { Entropy } from '../../base/io/index.ts'
import { hexFromBytes, QuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { PlacementControl } from '../../cluster/controller/index.ts'
import type { Assignments, NewTopic, Topic, TopicConfiguration } from './contract.ts'
import type { GroupPlanner } from './group-planner.ts'
import { type TopicTable, topicChange } from './topic-table.ts'

export interface TopicChangesOptions {
  readonly catalog: Pick<Catalog, 'update'>
  readonly entropy: Entropy
  readonly table: TopicTable
  readonly planner: GroupPlanner
  readonly controller: Pick<PlacementControl, 'activate'>
}

/** Changes the topics in the catalog. `Broker` describes the methods. */
export class TopicChanges {
  readonly #options: TopicChangesOptions

  constructor(options: TopicChangesOptions) {
    this.#options = options
  }

  async create({ name, partitions: count, ...settings }: NewTopic, timeoutMs: number): Promise<Topic> {
    const { catalog, entropy, table, planner, controller } = this.#options
    const bytes = new Uint8Array(16)
    entropy.fill(bytes)
    if (settings.assignments !== undefined) await controller.activate()
    return await catalog.update(timeoutMs, () => {
      if (table.topic(name) !== undefined) throw new QuorateError('topic-exists', `topic ${name} exists`)
      const former = table.formerPartitions(name)
      const { partitions, changes } = planner.planPartitions({ ...settings, present: [], count, former })
      const isSuccessor = table.deletedTopics.includes(name) || undefined
      const topic = {
        name,
        id: hexFromBytes(bytes),
        partitions,
        ...settings,
        ...(isSuccessor && { isSuccessor }),
      }
      return { value: topic, changes: [...changes, topicChange(topic, table.versionOf(name))] }
    })
  }

  async delete(name: string, timeoutMs: number): Promise<void> {
    const { catalog, table } = this.#options
    await catalog.update(timeoutMs, () => ({
      value: undefined,
      changes: table.removalOf(this.#require(name)),
    }))
  }

  async addPartitions(
    name: string,
    total: number,
    timeoutMs: number,
    assignments?: Assignments,
  ): Promise<Topic> {
    const { catalog, table, planner, controller } = this.#options
    if (assignments !== undefined) await controller.activate()
    return await catalog.update(timeoutMs, () => {
      const old = this.#require(name)
      const { partitions: present, replicationFactor } = old
      const count = total - present.length
      if (count <= 0 || assignments?.[present.length - 1] !== undefined)
        throw new QuorateError('invalid-argument', `topic ${name} has ${present.length} partitions already`)
      const former = table.formerPartitions(name)
      const added = planner.planPartitions({ present, count, former, replicationFactor, assignments })
      const topic = {
        ...old,
        partitions: [...present, ...added.partitions],
        ...(assignments && { assignments: { ...old.assignments, ...assignments } }),
      }
      return { value: topic, changes: [...added.changes, topicChange(topic, table.versionOf(name))] }
    })
  }

  configure(
    name: string,
    change: (configuration: TopicConfiguration) => TopicConfiguration,
    timeoutMs: number,
  ): Promise<Topic> {
    const { catalog, table } = this.#options
    return catalog.update(timeoutMs, () => {
      const old = this.#require(name)
      const topic = { ...old, configuration: change(old.configuration) }
      return { value: topic, changes: [topicChange(topic, table.versionOf(name))] }
    })
  }

  #require(name: string): Topic {
    const topic = this.#options.table.topic(name)
    if (topic === undefined) throw new QuorateError('topic-not-found', `there is no topic ${name}`)
    return topic
  }
}
