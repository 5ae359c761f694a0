import { zeroUuid } from '../codec/index.ts'

export interface PartitionPlace {
  /** The node id of the leader. Undefined while there is none. */
  readonly leader: number | undefined
  /** Grows with each new leader. -1: the broker does not know it. */
  readonly leaderEpoch: number
  readonly replicas: readonly number[]
  readonly inSync: readonly number[]
}

export interface ClusterTopic {
  readonly name: string
  /** 32 hex digits. */
  readonly id: string
  readonly isInternal: boolean
  /** The leader and the replicas of each partition, by its number. */
  readonly partitions: readonly PartitionPlace[]
}

/** What one broker says about a name. Undefined: there is no such topic. */
export type TopicView = ClusterTopic | undefined

interface Entry {
  /** The newest state of the last topic with this name. It stays when the topic goes missing, which may be an error. */
  topic: TopicView
  isMissing: boolean
  /** The ids of earlier topics with this name. They never return. */
  formerIds: readonly string[]
  /** The time since which every view has been behind this entry. Undefined if the last one was not. */
  behindSinceMs: number | undefined
}

/** If no broker confirms for this long what the client knows, the cluster itself has gone back, as after a forced recovery. */
export const lagMsMax = 30_000
const formerIdsMax = 8
/** Only this many names are kept: those that were looked up last. */
const entriesMax = 10_000

/**
 * The newest that a client has heard about each topic. Brokers learn of changes one after the other, and one that is cut off does
 * not learn them at all, so a later response can describe an earlier state. It does no I/O.
 *
 * 1. Under one id, the number of partitions and the leader epoch of each never decrease.
 * 2. Ids have no order. So a name gets another id, or none, only by a vote of the brokers, and a replaced id has no vote.
 * 3. Servers without topic ids are believed: a smaller topic may be a new one.
 */
export class KnownTopics {
  readonly #entries = new Map<string, Entry>()
  #clusterId: string | undefined

  get clusterId(): string | undefined {
    return this.#clusterId
  }

  /**
   * Notes the id of the cluster, and forgets everything if it has changed: the same address may serve another cluster, such as
   * one that was restored from a backup.
   */
  enter(clusterId: string | undefined): void {
    if (clusterId !== this.#clusterId) this.#entries.clear()
    this.#clusterId = clusterId
  }

  /** The id of the last topic with this name. */
  idOf(name: string): string | undefined {
    return this.#entries.get(name)?.topic?.id
  }

  /** Notes that the topic with this id is certainly deleted. */
  retire(name: string, id: string | undefined): void {
    const entry = this.#entries.get(name)
    if (entry?.topic === undefined || entry.topic.id !== id) return
    replace(entry, undefined)
    entry.isMissing = true
  }

  /** Whether `learn` needs the views of several brokers, because this one would replace what is known. */
  needsVote(name: string, view: TopicView, nowMs: number): boolean {
    const entry = this.#entries.get(name)
    if (entry === undefined) return false
    if (isBehind(entry, view)) return isOverdue(entry, nowMs)
    return entry.topic !== undefined && view?.id !== currentIdOf(entry)
  }

  /** Returns the newest state, given the views of one or more brokers. */
  learn(name: string, views: readonly TopicView[], nowMs: number): TopicView {
    let entry = this.#entries.get(name) ?? newEntry()
    if (!views.every((view) => isBehind(entry, view))) entry.behindSinceMs = undefined
    else if (isOverdue(entry, nowMs)) entry = newEntry()
    else entry.behindSinceMs ??= nowMs

    const votes = views.filter((view) => !isFormer(entry, view))
    const id = winnerOf(votes, currentIdOf(entry))
    entry.isMissing = id === undefined
    for (const view of votes) {
      if (view === undefined || view.id !== id) continue
      if (entry.topic?.id === id && id !== zeroUuid) entry.topic = merged(entry.topic, view)
      else replace(entry, view)
    }
    this.#keep(name, entry)
    return entry.isMissing ? undefined : entry.topic
  }

  /** Whether a broker with this view knows all that the client knows. */
  isUpToDate(name: string, view: TopicView): boolean {
    const entry = this.#entries.get(name)
    return entry === undefined || (view?.id === currentIdOf(entry) && !isBehind(entry, view))
  }

  #keep(name: string, entry: Entry): void {
    this.#entries.delete(name)
    if (entry.topic !== undefined || entry.formerIds.length > 0) this.#entries.set(name, entry)
    for (const oldest of this.#entries.keys()) {
      if (this.#entries.size <= entriesMax) return
      this.#entries.delete(oldest)
    }
  }
}

function newEntry(): Entry {
  return { topic: undefined, isMissing: true, formerIds: [], behindSinceMs: undefined }
}

function currentIdOf({ topic, isMissing }: Entry): string | undefined {
  return isMissing ? undefined : topic?.id
}

function replace(entry: Entry, topic: TopicView): void {
  const id = entry.topic?.id ?? zeroUuid
  if (id !== zeroUuid) entry.formerIds = [...entry.formerIds, id].slice(-formerIdsMax)
  entry.topic = topic
}

function isFormer({ formerIds }: Entry, view: TopicView): boolean {
  return view !== undefined && formerIds.includes(view.id)
}

/** Whether the view is certainly older than the entry, in any part. */
function isBehind(entry: Entry, view: TopicView): boolean {
  const { topic } = entry
  if (view === undefined || view.id === zeroUuid) return false
  if (view.id !== topic?.id) return isFormer(entry, view)
  return topic.partitions.some((known, i) => isOlder(view.partitions[i], known))
}

function isOlder(seen: PartitionPlace | undefined, known: PartitionPlace): boolean {
  return seen === undefined || seen.leaderEpoch < known.leaderEpoch
}

function isOverdue({ behindSinceMs }: Entry, nowMs: number): boolean {
  return behindSinceMs !== undefined && nowMs - behindSinceMs >= lagMsMax
}

/** The id that most views have; undefined for a missing topic. A tie changes nothing. */
function winnerOf(views: readonly TopicView[], currentId: string | undefined): string | undefined {
  const countOf = (id: string | undefined): number => views.filter((view) => view?.id === id).length
  let winner = currentId
  for (const view of views) if (countOf(view?.id) > countOf(winner)) winner = view?.id
  return winner
}

function merged(known: ClusterTopic, view: ClusterTopic): ClusterTopic {
  const partitions = [...known.partitions]
  for (const [i, seen] of view.partitions.entries()) {
    const before = partitions[i]
    if (before !== undefined && isOlder(seen, before)) continue
    // An epoch counts only with its leader. A candidate that is cut off can have a higher one than the leader that serves.
    partitions[i] = seen.leader === undefined ? { ...seen, leaderEpoch: before?.leaderEpoch ?? -1 } : seen
  }
  return { ...view, partitions }
}
