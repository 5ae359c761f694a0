import { type Logger, sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError, type NodeId, noNode } from '../../base/util/index.ts'
import type { EntryId, RaftNode, SnapshotMetadata } from '../raft/index.ts'
import type { SnapshotStore } from '../wal/index.ts'
import type { AppliedMembers } from './applied-members.ts'
import type { StoreFlusher } from './applier.ts'
import type { GroupLimits } from './options.ts'
import type { StateCondition } from './state-condition.ts'
import type { Split } from './state-machine.ts'

/**
 * A child's first term is so much higher than the term of the split entry. A node that has not heard of the split still reports
 * the parent's term for the child's data, and Kafka's clients ignore a leader with a lower term than one they have seen.
 */
const termLead = 1_000
const diskFullRetryMs = 1_000
const campaignPauseMs = { first: 5, last: 250 } as const

/** The children that the groups of a node seed. */
export class Seeds {
  readonly #isInLog: (group: number) => boolean
  readonly openSnapshots: (group: number) => Promise<SnapshotStore>
  /** Groups that have begun to start since the node opened. */
  readonly #started = new Set<number>()
  /** Splits whose child has no durable snapshot yet. */
  readonly writing: Set<Split> = new Set()
  /** Children that were seeded since the node opened, and have neither started nor been dropped. */
  readonly unstarted: Set<number> = new Set()
  /** Seeded children whose parent this node led. */
  readonly #favoured = new Set<number>()

  constructor(isInLog: (group: number) => boolean, openSnapshots: Seeds['openSnapshots']) {
    this.#isInLog = isInLog
    this.openSnapshots = openSnapshots
  }

  /** Whether this node has ever run a replica of the group. Such a group may have voted, and is never seeded. */
  hasRun(group: number): boolean {
    return this.#started.has(group) || this.#isInLog(group)
  }

  isSeeding(group: number): boolean {
    return [...this.writing].some(({ child }) => child === group)
  }

  favour(child: number): void {
    this.#favoured.add(child)
  }

  /** Returns whether the replica should campaign at once. */
  starting(group: number): boolean {
    this.#started.add(group)
    this.unstarted.delete(group)
    return this.#favoured.delete(group)
  }
}

export interface SeedingOptions {
  readonly nodeId: NodeId
  readonly time: Time
  readonly logger: Logger
  readonly seeds: Seeds
  readonly raft: Pick<RaftNode, 'role'>
  readonly members: Pick<AppliedMembers, 'configuration'>
  readonly flusher: Pick<StoreFlusher<unknown>, 'reach'>
  readonly condition: Pick<StateCondition, 'lossCount'>
  readonly childrenChanged?: (() => void) | undefined
  isStopped(): boolean
  failed(error: unknown): void
}

/**
 * Writes the first snapshot of each child that this group splits off. The group applies further entries meanwhile.
 *
 * 1. A child's snapshot is saved when the files have everything up to the split entry, so its files are complete.
 * 2. No snapshot of the parent is saved or installed until then. After a crash, the parent applies the entry again.
 * 3. Only a replica that is in the configuration at the entry seeds, and only if the child has never run on this node.
 * 4. The child inherits that configuration as it is. So all its seeds agree, even if a change of voters was under way.
 */
export class Seeding {
  /** The last split entry that was applied since the start. */
  lastIndex = 0
  readonly #options: SeedingOptions
  #writing: Promise<void> | undefined

  constructor(options: SeedingOptions) {
    this.#options = options
  }

  /** Called in the turn that has applied the split entry. */
  applied(split: Split, entry: EntryId): void {
    const { nodeId, seeds, members, condition, childrenChanged, failed } = this.#options
    const { configuration } = members
    const { voters, outgoing, learners } = configuration
    const { child } = split
    this.lastIndex = entry.index
    const isSeeded = [...voters, ...outgoing, ...learners].includes(nodeId) && !seeds.hasRun(child)
    if (isSeeded) seeds.unstarted.add(child)
    if (isSeeded) seeds.writing.add(split)
    else split.discard?.()
    const end = { ...entry, term: entry.term + termLead }
    const mark = { end, configuration, configurationIndex: entry.index }
    const { lossCount } = condition
    const writing = Promise.resolve(this.#writing)
      .then(() => (isSeeded ? this.#write(split, mark, lossCount) : undefined))
      .catch((error: unknown) => (isQuorateError(error, 'stopped') ? undefined : failed(error)))
      .then(() => {
        seeds.writing.delete(split)
        if (this.#writing === writing) this.#writing = undefined
        childrenChanged?.()
      })
    this.#writing = writing
  }

  /** Undefined unless a child is being seeded. Resolves when that has ended, also if the group has stopped first. */
  get writing(): Promise<void> | undefined {
    return this.#writing
  }

  async #write(split: Split, mark: SnapshotMetadata, lossCount: number): Promise<void> {
    const { time, logger, seeds, raft, flusher, condition, isStopped } = this.#options
    const { child } = split
    const startMs = time.monotonicMs()
    // A state that has proved wrong seeds nothing. The child then comes from its leader.
    const isWanted = (): boolean => !isStopped() && condition.lossCount === lossCount
    if (isWanted()) await flusher.reach(mark.end.index)
    while (isWanted()) {
      try {
        const snapshots = await seeds.openSnapshots(child)
        const chunks = split.chunks(mark.end)[Symbol.iterator]()
        const { sizeBytes: bytes } = await snapshots.save(mark, () => chunks.next().value)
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

interface Campaigner {
  readonly raft: Pick<RaftNode, 'term' | 'leader' | 'tick'>
  readonly time: Time
  readonly limits: Pick<GroupLimits, 'electionTicks'>
  event(action: () => void): void
}

/**
 * Asks for votes until the first election of a child begins, because no leader exists that it could disturb. The other replicas
 * start a moment later than this one, and miss the first requests.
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
