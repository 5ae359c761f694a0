import type { Logger } from '../../../base/io/index.ts'
import { type NodeId, QuorateError, utf8Decode, utf8Encode } from '../../../base/util/index.ts'
import type {
  CatalogChange,
  CatalogEntry,
  CatalogReads,
  ConfirmedCatalog,
} from '../../../cluster/catalog/index.ts'
import { type Settings, topicSettingsPrefix } from '../../state/index.ts'
import type { BrokerAddress, Topic } from '../contract/index.ts'
import { groupsAfter, type TopicSplit } from './split-part.ts'

/**
 * The topics, the partition groups and the brokers of the cluster, as the catalog of group 0 has them. Values are JSON, so
 * that a later release can add fields. docs/internals/formats/catalog.md has the names and fields.
 */
const topicPrefix = 'topic/'
const groupPrefix = 'event-group/'
const brokersName = 'brokers'
const deletedTopicsName = 'deleted-topics'
const deletedTopicsMax = 100
const formerPrefix = 'former-partitions/'
/**
 * The limits for the tombstones of deleted topics. A deletion removes the oldest entries beyond that, but not more than a command
 * can hold.
 */
const formerLimits = { count: 2_000, bytes: 4 * 1024 * 1024, removals: 500 } as const

export interface PartitionGroupEntry {
  readonly number: number
  /** The voters at the creation of the group. */
  readonly voters: readonly NodeId[]
  /** The member that should lead the group, as `placement` has chosen it. */
  readonly leader?: NodeId
}

export interface RegisteredBroker extends BrokerAddress {
  readonly member: NodeId
  /** The node has no Kafka listener any more. It keeps its id for a later one. */
  readonly isClosed?: true
}

/** What can be known only from a `ConfirmedCatalog`, which lacks no acknowledged change. */
export interface ConfirmedTopics {
  /**
   * Whether the topic is known to be deleted. The caller must have seen the id before the catalog was confirmed. False while any
   * entry is unreadable, because that may be this topic.
   */
  isDeleted(id: string): boolean
}

/** A topic as its catalog entry has it, without newer settings from the logs of partition groups. */
interface ListedTopic extends Pick<Topic, 'name' | 'configuration'> {
  readonly version: number
}

/**
 * The tables of the catalog as values. An entry is decoded again only after it has changed. One that this build cannot read is
 * left out: a wrong entry must not stop every node at once.
 *
 * The logs of this node's groups may be ahead of its catalog. The topics then have the settings from there, and those with a
 * tombstone are left out.
 *
 * A topic whose restore runs is hidden. Only `allTopics`, `anyTopic` and `anyTopicById` have it.
 */
export class TopicTable {
  readonly #catalog: CatalogReads
  readonly #logger: Logger
  readonly #logged: (name: string) => Settings | undefined
  /** The catalog's form of each topic by its id. `#listedIds` has these ids by the names of their entries. */
  readonly #listed = new Map<string, ListedTopic>()
  readonly #listedIds = new Map<string, string>()
  readonly #byName = new Map<string, Topic>()
  readonly #byId = new Map<string, Topic>()
  readonly #reassigning = new Set<Topic>()
  readonly #partitionCounts = new Map<number, number>()
  readonly #byNumber = new Map<number, PartitionGroupEntry>()
  /** Both lists are made on demand. */
  #topics: readonly Topic[] | undefined
  #groups: readonly PartitionGroupEntry[] | undefined
  #splits: readonly TopicSplit[] = []
  #brokers: readonly RegisteredBroker[] = []
  #deletedTopics: readonly string[] = []
  /** Names of the entries that this build cannot read. */
  readonly #unreadable = new Set<string>()

  /** `logged` returns the newest settings of this name in the logs of this node's partition groups. */
  constructor(
    catalog: CatalogReads,
    logger: Logger,
    logged: (name: string) => Settings | undefined = () => undefined,
  ) {
    this.#logged = logged
    this.#catalog = catalog
    this.#logger = logger
    this.changed(undefined)
  }

  /** Reads these entries of the catalog again after they have changed; with undefined, all entries. */
  changed(names: Iterable<string> | undefined): void {
    for (const name of names ?? this.#allNames()) {
      this.#unreadable.delete(name)
      if (name.startsWith(topicPrefix)) this.#readTopic(name)
      else if (name.startsWith(groupPrefix)) this.#readGroup(name)
      else if (name === brokersName) this.#brokers = this.#decode(name, decodeBrokers) ?? []
      else if (name === deletedTopicsName) this.#deletedTopics = this.#decode(name, decode<string[]>) ?? []
    }
  }

  /** Makes the topics show these splits, although their entries do not have them yet. Parents must come before their children. */
  showSplits(splits: readonly TopicSplit[]): void {
    const names = [...this.#splits, ...splits].flatMap(({ topics }) =>
      topics.map(({ name }) => topicPrefix + name),
    )
    this.#splits = splits
    this.changed(new Set(names))
  }

  /** Updates the topics after these settings have changed in the log of one of this node's groups. */
  showSettings(names: Iterable<string>): void {
    for (const name of names) {
      const id = name.slice(topicSettingsPrefix.length)
      const listed = name.startsWith(topicSettingsPrefix) ? this.#listed.get(id) : undefined
      if (listed === undefined) continue
      const known = this.anyTopicById(id)
      if (isAhead(this.#logged(name), listed) || known?.configuration !== listed.configuration)
        this.#readTopic(topicPrefix + listed.name)
    }
  }

  /** Returns the settings of a topic as the catalog has them, even if the logs have newer ones. */
  listedSettings(id: string): Omit<ListedTopic, 'name'> | undefined {
    const listed = this.#listed.get(id)
    return listed && { version: listed.version, configuration: listed.configuration }
  }

  confirmed(_: ConfirmedCatalog): ConfirmedTopics {
    return { isDeleted: (id) => this.isWhole && !this.#listed.has(id) }
  }

  /** False if there are entries that this build cannot read. Then a topic that is not in the table may exist. */
  get isWhole(): boolean {
    return this.#unreadable.size === 0
  }

  /** The topics that are not hidden, sorted by name. */
  get topics(): readonly Topic[] {
    this.#topics ??= this.allTopics.filter((topic) => shown(topic) !== undefined)
    return this.#topics
  }

  get allTopics(): readonly Topic[] {
    return this.#catalog
      .entries(topicPrefix)
      .flatMap(({ name }) => this.anyTopic(name.slice(topicPrefix.length)) ?? [])
  }

  /** The topics with a reassignment that is not finished. */
  get reassigning(): ReadonlySet<Topic> {
    return this.#reassigning
  }

  /** The partition groups, sorted by number. It is the same array until a group changes. */
  get groups(): readonly PartitionGroupEntry[] {
    this.#groups ??= [...this.#byNumber.values()].sort((left, right) => left.number - right.number)
    return this.#groups
  }

  get brokers(): readonly RegisteredBroker[] {
    return this.#brokers
  }

  /** The names of the topics that were deleted last. */
  get deletedTopics(): readonly string[] {
    return this.#deletedTopics
  }

  topic(name: string): Topic | undefined {
    return shown(this.#byName.get(name))
  }

  topicById(id: string): Topic | undefined {
    return shown(this.#byId.get(id))
  }

  anyTopic(name: string): Topic | undefined {
    return this.#byName.get(name)
  }

  anyTopicById(id: string): Topic | undefined {
    return this.#byId.get(id)
  }

  group(number: number): PartitionGroupEntry | undefined {
    return this.#byNumber.get(number)
  }

  /** Returns how many partitions, of all topics, the group holds. */
  partitionsIn(group: number): number {
    return this.#partitionCounts.get(group) ?? 0
  }

  /** Whether the catalog has this partition group, also in an entry that cannot be read. */
  hasGroup(number: number): boolean {
    return this.#catalog.get(groupPrefix + number) !== undefined
  }

  /** Version of the entry of a topic, for a change. 0: there is none. Error: `format-unsupported` if it cannot be read. */
  versionOf(topicName: string): number {
    return this.#versionOf(topicPrefix + topicName)
  }

  /** Like `versionOf`, for the entry of a partition group. */
  versionOfGroup(number: number): number {
    return this.#versionOf(groupPrefix + number)
  }

  /** Like `versionOf`, for the entry with the brokers. */
  get brokersVersion(): number {
    return this.#versionOf(brokersName)
  }

  /** The partition groups in which deleted topics of this name last had their partitions. */
  formerPartitions(topicName: string): readonly number[] {
    const entry = this.#catalog.get(formerPrefix + topicName)
    try {
      return entry === undefined ? [] : [...decode<Pick<Topic, 'partitions'>>(entry).partitions]
    } catch {
      // An unreadable entry is ignored, because it is only a hint for the placement of partitions.
      return []
    }
  }

  /** The changes that delete a topic. */
  removalOf(topic: Topic): readonly CatalogChange[] {
    const topicName = topic.name
    const names = [...this.deletedTopics.filter((name) => name !== topicName), topicName]
    const value = encode(names.slice(-deletedTopicsMax))
    return [
      { name: topicPrefix + topicName, value: undefined, expected: this.versionOf(topicName) },
      { name: deletedTopicsName, value, expected: this.#versionOf(deletedTopicsName) },
      ...this.#rememberPartitions(topic),
    ]
  }

  #rememberPartitions(topic: Topic): CatalogChange[] {
    const name = formerPrefix + topic.name
    const partitions = [
      ...topic.partitions,
      ...this.formerPartitions(topic.name).slice(topic.partitions.length),
    ]
    const others = this.#catalog.entries(formerPrefix).filter((entry) => entry.name !== name)
    let bytes = 0
    const forgotten = others
      .sort((left, right) => right.version - left.version)
      .filter((entry, i) => {
        bytes += entry.value.length
        return i + 1 >= formerLimits.count || bytes > formerLimits.bytes
      })
      .slice(-formerLimits.removals)
    return [
      formerChange(topic.name, partitions),
      ...forgotten.map((entry) => ({ name: entry.name, value: undefined, expected: undefined })),
    ]
  }

  /**
   * Returns the version that a change must expect. It throws for an unreadable entry, whose content the change would overwrite.
   */
  #versionOf(name: string): number {
    if (this.#unreadable.has(name)) {
      throw new QuorateError('format-unsupported', `this version cannot read the catalog entry ${name}`)
    }
    return this.#catalog.get(name)?.version ?? 0
  }

  /** Returns the names of all entries that the table has read, and of all that the catalog has for it. */
  #allNames(): ReadonlySet<string> {
    const entries = [topicPrefix, groupPrefix].flatMap((prefix) => this.#catalog.entries(prefix))
    return new Set([
      ...this.#listedIds.keys(),
      ...Array.from(this.#byNumber.keys(), (number) => groupPrefix + number),
      ...this.#unreadable,
      ...entries.map(({ name }) => name),
      brokersName,
      deletedTopicsName,
    ])
  }

  #readTopic(entryName: string): void {
    const old = this.anyTopic(entryName.slice(topicPrefix.length))
    const decoded = this.#decode(entryName, (entry) => this.#splits.reduce(afterSplit, decodeTopic(entry)))
    this.#listed.delete(this.#listedIds.get(entryName) ?? '')
    this.#listedIds.delete(entryName)
    const topic = decoded && this.#list(entryName, decoded)
    this.#topics = undefined
    if (old !== undefined) {
      this.#byName.delete(old.name)
      this.#byId.delete(old.id)
      this.#reassigning.delete(old)
      for (const group of old.partitions) this.#partitionCounts.set(group, this.partitionsIn(group) - 1)
    }
    if (topic === undefined) return
    this.#byName.set(topic.name, topic)
    this.#byId.set(topic.id, topic)
    if (topic.reassigned !== undefined) this.#reassigning.add(topic)
    for (const group of topic.partitions) this.#partitionCounts.set(group, this.partitionsIn(group) + 1)
  }

  /**
   * Notes the catalog's form of a topic, and returns the topic with any newer settings from the logs. Undefined if a log has its
   * tombstone.
   */
  #list(entryName: string, topic: Topic): Topic | undefined {
    const { id, name, configuration } = topic
    const listed = { name, configuration, version: this.#versionOf(entryName) }
    this.#listed.set(id, listed)
    this.#listedIds.set(entryName, id)
    const logged = this.#logged(topicSettingsPrefix + id)
    if (!isAhead(logged, listed)) return topic
    return logged?.configuration && { ...topic, configuration: logged.configuration }
  }

  #readGroup(entryName: string): void {
    const group = this.#decode(entryName, decodeGroup)
    this.#groups = undefined
    if (group === undefined) this.#byNumber.delete(Number(entryName.slice(groupPrefix.length)))
    else this.#byNumber.set(group.number, group)
  }

  /** Returns the decoded entry. Undefined if there is no such entry, or if it cannot be read. */
  #decode<T>(name: string, decodeEntry: (entry: CatalogEntry) => T): T | undefined {
    const entry = this.#catalog.get(name)
    if (entry === undefined) return undefined
    try {
      return decodeEntry(entry)
    } catch (error) {
      this.#unreadable.add(entry.name)
      this.#logger.log('error', 'catalog-entry-unreadable', { name: entry.name, cause: String(error) })
      return undefined
    }
  }
}

function shown(topic: Topic | undefined): Topic | undefined {
  return topic?.restore?.isRunning ? undefined : topic
}

function isAhead(logged: Settings | undefined, { version }: ListedTopic): boolean {
  return logged !== undefined && (logged.configuration === undefined || logged.version > version)
}

function afterSplit(topic: Topic, split: TopicSplit): Topic {
  const given = split.topics.find(({ id }) => id === topic.id)?.partitions
  return given === undefined ? topic : { ...topic, partitions: groupsAfter(topic.partitions, split, given) }
}

/** Whether a change of these entries may have deleted a topic. Undefined: all entries were replaced. */
export function deletesTopic(names: ReadonlySet<string> | undefined): boolean {
  return names?.has(deletedTopicsName) !== false
}

// ---- changes ----------------------------------------------------------------------------------------------

export function topicChange(topic: Topic, expected: number): CatalogChange {
  // Fields that a later release has added stay as they are.
  const { name, ...value } = topic
  return { name: topicPrefix + name, value: encode(value), expected }
}

export function formerChange(topicName: string, partitions: readonly number[]): CatalogChange {
  return { name: formerPrefix + topicName, value: encode({ partitions }), expected: undefined }
}

export function groupChange(
  { number, voters, leader, ...others }: PartitionGroupEntry,
  expected: number,
): CatalogChange {
  const hexLeader = leader === undefined ? undefined : hexOf(leader)
  const value = encode({ ...others, voters: voters.map(hexOf), leader: hexLeader })
  return { name: groupPrefix + number, value, expected }
}

export function brokersChange(brokers: readonly RegisteredBroker[], expected: number): CatalogChange {
  const value = encode(brokers.map((broker) => ({ ...broker, member: hexOf(broker.member) })))
  return { name: brokersName, value, expected }
}

// ---- encoding ---------------------------------------------------------------------------------------------

function encode(value: object): Uint8Array {
  return utf8Encode(JSON.stringify(value))
}

/** An exception means that the entry cannot be read. */
function decode<T>({ value }: CatalogEntry): T {
  return JSON.parse(utf8Decode(value) ?? '') as T
}

function decodeTopic(entry: CatalogEntry): Topic {
  const topic = decode<Omit<Topic, 'name'>>(entry)
  const isTopic = typeof topic.id === 'string' && Array.isArray(topic.partitions)
  if (!isTopic) throw new QuorateError('format-unsupported', 'the topic has no id or no partitions')
  return { ...topic, configuration: topic.configuration ?? {}, name: entry.name.slice(topicPrefix.length) }
}

function decodeGroup(entry: CatalogEntry): PartitionGroupEntry {
  const { voters, leader, ...others } = decode<{ voters: string[]; leader?: string }>(entry)
  const number = Number(entry.name.slice(groupPrefix.length))
  const known = { ...others, number, voters: voters.map(idOf) }
  return leader === undefined ? known : { ...known, leader: idOf(leader) }
}

function decodeBrokers(entry: CatalogEntry): RegisteredBroker[] {
  const brokers = decode<(BrokerAddress & { member: string })[]>(entry)
  return brokers.map(({ member, ...address }) => ({ ...address, member: idOf(member) }))
}

function hexOf(id: NodeId): string {
  return id.toString(16)
}

function idOf(hex: string): NodeId {
  return BigInt(`0x${hex}`)
}
