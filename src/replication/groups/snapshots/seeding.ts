import { type Logger, sleep, type Time } from '../../../base/io/index.ts'
import { isQuorateError, type NodeId, noNode } from '../../../base/util/index.ts'
import type { EntryId, RaftNode, SnapshotMetadata } from '../../raft/index.ts'
import type { GroupLimits, Split } from '../contract/index.ts'
import type { StateCondition, StoreFlusher } from '../log/index.ts'
import type { AppliedMembers } from '../membership/index.ts'
import type { Seed, Seeds } from './seeds.ts'

/**
 * A child's first term is this much higher than the term of the split entry. A node that has not heard of the split still reports
 * the parent's term for the child's data, and Kafka's clients ignore a leader with a lower term than one they have seen.
 */
const termLead = 1_000
const diskFullRetryMs = 1_000
const campaignPauseMs = { first: 5, last: 250 } as const

export interface SeedingOptions {
  readonly group: number
  readonly nodeId: NodeId
  readonly time: Time
  readonly logger: Logger
  readonly seeds: Seeds
  readonly raft: Pick<RaftNode, 'role'>
  readonly members: Pick<AppliedMembers, 'index' | 'configuration'>
  readonly flusher: Pick<StoreFlusher<unknown>, 'reach'>
  readonly condition: Pick<StateCondition, 'lossCount'>
  readonly childrenChanged?: (() => void) | undefined
  isStopped(): boolean
  failed(error: unknown): void
}

/**
 * Gives each child that this group splits off its first state. The group applies further entries meanwhile.
 *
 * A state in memory is handed over: the child starts at once and saves its own snapshot. Otherwise that snapshot is written here.
 *
 * 1. A child's snapshot is saved when the files have everything up to the split entry, so its files are complete.
 * 2. Until the child has a snapshot, the parent saves and installs none, releases no log and is not dropped. After a crash, it
 *    applies the entry again. For a child that has run, `reseed` does that.
 * 3. Only a replica that is in the configuration at the entry seeds, and only if the child has never run on this node.
 * 4. The child inherits that configuration as it is. So all its seeds agree, even if a change of voters was under way.
 */
export class Seeding {
  /** The index of the last split entry that was applied since the start. */
  lastIndex = 0
  readonly #options: SeedingOptions
  readonly #stopped = Promise.withResolvers<undefined>()
  #writing: Promise<void> | undefined

  constructor(options: SeedingOptions) {
    this.#options = options
  }

  /** Called in the turn that has applied the split entry. */
  applied(split: Split, entry: EntryId): void {
    const { members, seeds, childrenChanged, failed, isStopped } = this.#options
    const { configuration } = members
    this.lastIndex = entry.index
    const mark = { end: childBaseAt(entry), configuration, configurationIndex: entry.index }
    const writing = Promise.resolve(this.#writing)
      .then(this.#seed(split, mark))
      .catch((error: unknown) => (isQuorateError(error, 'stopped') ? undefined : failed(error)))
      .then(() => {
        seeds.writing.delete(split)
        if (!isStopped()) split.release?.()
        if (this.#writing === writing) this.#writing = undefined
        childrenChanged?.()
      })
    this.#writing = writing
  }

  /**
   * A promise that resolves when all children have their snapshots, or when the group has stopped. Undefined if none lacks one.
   */
  get writing(): Promise<void> | undefined {
    return this.#writing
  }

  stop(): void {
    this.#stopped.resolve(undefined)
  }

  /**
   * Begins to seed the child. Returns the rest of the work, which runs after that of earlier splits, or undefined if this replica
   * does not seed.
   */
  #seed(split: Split, mark: SnapshotMetadata): (() => Promise<void>) | undefined {
    const { group, nodeId, seeds, members, condition } = this.#options
    const { voters, outgoing, learners } = mark.configuration
    const { child, handOver } = split
    const isNew = handOver === undefined ? !seeds.hasStarted(child) : !seeds.hasRun(child)
    if (!isNew || ![...voters, ...outgoing, ...learners].includes(nodeId)) {
      split.discard?.()
      return undefined
    }
    seeds.unstarted.add(child)
    const isOnDisk = members.index > 0 && !seeds.isUnsaved(group)
    if (handOver !== undefined && isOnDisk && voters.includes(nodeId)) {
      const saved = this.#handOver(child, { mark, handOver: (machine) => handOver(machine, mark.end) })
      return () => Promise.race([saved, this.#stopped.promise])
    }
    const { lossCount } = condition
    seeds.writing.add(split)
    return () => this.#write(split, mark, lossCount)
  }

  #handOver(child: number, seed: Seed): Promise<void> {
    const { group, seeds, raft, logger, childrenChanged } = this.#options
    if (raft.role === 'leader') seeds.favour(child)
    logger.log('info', 'group-handed-over', { child, index: seed.mark.end.index })
    // The child starts after this turn.
    void Promise.resolve().then(childrenChanged)
    return seeds.addUnsaved(child, group, seed)
  }

  async #write(split: Split, mark: SnapshotMetadata, lossCount: number): Promise<void> {
    const { time, logger, seeds, raft, flusher, condition, isStopped } = this.#options
    const { child } = split
    const startMs = time.monotonicMs()
    // A state that has proved wrong seeds nothing. The child's replica then gets its state from the child's leader.
    const isWanted = (): boolean => !isStopped() && condition.lossCount === lossCount
    if (isWanted()) await flusher.reach(mark.end.index)
    while (isWanted()) {
      try {
        const bytes = await saveSeed(seeds, split, mark)
        if (raft.role === 'leader') seeds.favour(child)
        const ms = Math.round(time.monotonicMs() - startMs)
        logger.log('info', 'group-seeded', { child, index: mark.end.index, bytes, ms })
        return
      } catch (error) {
        if (!isQuorateError(error, 'disk-full')) throw error
        await sleep(time, diskFullRetryMs)
      }
    }
  }
}

/** Where the log of a child begins. */
export function childBaseAt({ index, term, chain }: EntryId): EntryId {
  return { index, term: term + termLead, chain }
}

/** Saves the first snapshot of a child that does not run. Returns its size. */
export async function saveSeed(seeds: Seeds, split: Split, mark: SnapshotMetadata): Promise<number> {
  const snapshots = await seeds.openSnapshots(split.child)
  const chunks = split.chunks(mark.end)[Symbol.iterator]()
  return (await snapshots.save(mark, () => chunks.next().value)).sizeBytes
}

interface Campaigner {
  readonly raft: Pick<RaftNode, 'term' | 'leader' | 'tick'>
  readonly time: Time
  readonly limits: Pick<GroupLimits, 'electionTicks'>
  event(action: () => void): void
}

/**
 * Makes a new child ask for votes again and again, until its first election begins. That is safe, because it has no leader to
 * disturb. It must repeat, because the other replicas start a moment later than this one, and miss the first requests.
 */
export function campaignAtOnce({ raft, time, limits, event }: Campaigner): void {
  const { term } = raft
  const isFirst = (): boolean => raft.term === term && raft.leader === noNode
  const campaign = (pauseMs: number): void =>
    event(() => {
      for (let i = 0; i < 2 * limits.electionTicks && isFirst(); i++) raft.tick()
      if (isFirst() && pauseMs < campaignPauseMs.last)
        time.startTimer(pauseMs, () => campaign(1.25 * pauseMs))
    })
  campaign(campaignPauseMs.first)
}
