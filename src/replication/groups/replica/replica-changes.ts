import {
  ByteReader,
  ByteWriter,
  isQuorateError,
  type NodeId,
  QuorateError,
} from '../../../base/util/index.ts'
import type { ConfigurationChange } from '../../raft/index.ts'
import { callLeader, type RpcEndpoint } from '../calls/index.ts'
import type { CallOptions, Group } from '../contract/index.ts'
import {
  type AppliedMembers,
  checkMove,
  epochOf,
  type GroupVotes,
  hasParticipants,
  isResponsive,
  type MemberChanges,
  nextChange,
  nextMove,
  type Participants,
  type WantedVoters,
} from '../membership/index.ts'
import type { GroupContext } from './group-context.ts'
import type { LeadershipTransfer } from './leadership-transfer.ts'
import { logEndRequest, Stranded } from './stranded.ts'

export interface ReplicaChangesOptions extends Omit<GroupContext<unknown>, 'group'> {
  readonly group: Pick<Group<unknown>, 'readBarrier' | 'confirmLeadership' | 'isSettledLeader'>
  readonly members: Pick<AppliedMembers, 'possible'>
  readonly changes: Pick<MemberChanges, 'view'>
  readonly leadership: LeadershipTransfer
  readonly rpc: RpcEndpoint
}

/** The tag of the request whether a member has a vote: `u8 128 | u64 node`, answered with `u8 has a vote`. */
const hasVoteRequest = 128

/** Whether `respond` serves the request. Otherwise it asks for a change of the members. */
export function isReplicaRequest(request: Uint8Array): boolean {
  return (request[0] ?? 0) >= hasVoteRequest
}

/** Changes the replicas of a group beside group 0: to the voters that the catalog wants, or else to the members of group 0. */
export class ReplicaChanges implements GroupVotes {
  readonly #options: ReplicaChangesOptions
  /** The commit index at the last ticks of this leader, for one election timeout. Oldest first. */
  #commitIndexes: number[] = []
  readonly #stranded: Stranded
  #term = 0
  /** Whether this leader has read the members of group 0 since it was elected. */
  #members: 'stale' | 'reading' | 'fresh' = 'stale'

  constructor(options: ReplicaChangesOptions) {
    this.#options = options
    this.#stranded = new Stranded(options)
  }

  tick(): void {
    this.#stranded.tick()
    if (this.#options.group.isSettledLeader) this.#lead()
  }

  /** On the leader: makes one change towards the wanted replicas, then moves the leadership. */
  #lead(): void {
    const { raft, limits, participants, placement, leadership, preferredLeader } = this.#options
    if (this.#term !== raft.term) {
      this.#term = raft.term
      this.#commitIndexes = []
      this.#members = 'stale'
    }
    if (this.#commitIndexes.push(raft.commitIndex) > limits.electionTicks) this.#commitIndexes.shift()
    const placed = placement()
    if ((placed?.epoch ?? 0) < epochOf(raft.configuration.context)) return
    const followed = placed === undefined ? participants?.() : undefined
    if (placed !== undefined) this.#move(placed)
    else if (followed !== undefined) this.#follow(followed)
    leadership.tickDegraded((placed ?? followed ?? raft.configuration).voters, preferredLeader())
  }

  #move(wanted: WantedVoters): void {
    const { raft, nodeId, leadership, preferredLeader } = this.#options
    const isCaughtUp = this.#caughtUp()
    const change = nextMove(raft.configuration, wanted, { self: nodeId, isCaughtUp })
    if (change === undefined) {
      if (hasParticipants(raft.configuration, { ...wanted, learners: [] }))
        leadership.tickTowards(preferredLeader())
      return
    }
    if (!change.voters.includes(nodeId)) {
      const ready = wanted.voters.filter((id) => isCaughtUp(id) && raft.configuration.voters.includes(id))
      const preferred = preferredLeader()
      if (leadership.tickLeaving(ready.find((id) => id === preferred) ?? ready[0])) return
    }
    checkMove(raft.configuration, change, wanted)
    raft.proposeConfiguration(change)
  }

  /**
   * Returns the test whether a replica has caught up: it responds, knows the current configuration, and is at most an election
   * timeout behind. The configuration is needed for its epoch, which keeps a replica with a stale catalog from dropping what it
   * has acknowledged.
   */
  #caughtUp(): (id: NodeId) => boolean {
    const { raft, nodeId, changes } = this.#options
    const neededIndex = Math.max(raft.configurations.at(-1)?.index ?? 0, this.#commitIndexes[0] ?? 0)
    const { view } = changes
    return (id) =>
      id === nodeId || (isResponsive(id, nodeId, view) && (view.progress.get(id)?.match ?? 0) >= neededIndex)
  }

  #follow(wanted: Participants): void {
    const { raft, nodeId, changes, leadership, preferredLeader } = this.#options
    const change = nextChange(raft.configuration, wanted, nodeId, changes.view)
    if (change === undefined) {
      if (hasParticipants(raft.configuration, wanted)) leadership.tickTowards(preferredLeader())
      return
    }
    if (!change.voters.includes(nodeId) && leadership.tickLeaving(preferredLeader())) return
    if (this.#mayGiveVotes(change)) raft.proposeConfiguration(change)
  }

  /**
   * Whether this leader may propose the change. Before it adds a voter, it reads the members of group 0 once: an earlier leader
   * may have told group 0 that a member has no vote here, and a leader that has missed that removal would give the vote back.
   */
  #mayGiveVotes({ voters }: ConfigurationChange): boolean {
    const { raft, readMembers, failed } = this.#options
    if (this.#members === 'fresh' || voters.every((id) => raft.configuration.voters.includes(id))) return true
    if (this.#members === 'reading') return false
    this.#members = 'reading'
    const term = this.#term
    const end = (members: 'stale' | 'fresh'): void => {
      if (this.#term === term) this.#members = members
    }
    readMembers(this.#timeout).then(
      () => end('fresh'),
      (error: unknown) => (isQuorateError(error) ? end('stale') : failed(error)),
    )
    return false
  }

  // ---- for the leader of group 0 --------------------------------------------------------------------------------

  isVoter(id: NodeId): boolean {
    const { possible } = this.#options.members
    return possible.every(({ voters, outgoing }) => outgoing.length === 0 && voters.includes(id))
  }

  hasVote(id: NodeId): boolean {
    const { possible } = this.#options.members
    return possible.some(({ voters, outgoing }) => voters.includes(id) || outgoing.includes(id))
  }

  readBarrier(options: CallOptions): Promise<void> {
    return this.#options.group.readBarrier(options)
  }

  async askForVote(id: NodeId, options: CallOptions): Promise<boolean> {
    const writer = new ByteWriter(9)
    writer.u8(hasVoteRequest)
    writer.u64(id)
    const { rpc, raft } = this.#options
    return (await callLeader(rpc, raft, 'node', writer.copy(), options))[0] !== 0
  }

  /** Responds to the requests of `askForVote` and of `Stranded`. */
  async respond(request: Uint8Array): Promise<Uint8Array> {
    const { readMembers, group } = this.#options
    if (request[0] === logEndRequest) return this.#stranded.respond()
    const reader = new ByteReader(request)
    if (reader.u8() !== hasVoteRequest) throw new QuorateError('frame-malformed', 'a question is unknown')
    const id = reader.u64()
    await readMembers(this.#timeout)
    await group.confirmLeadership(this.#timeout)
    return Uint8Array.of(this.hasVote(id) ? 1 : 0)
  }

  get #timeout(): CallOptions {
    const { tickMs, electionTicks } = this.#options.limits
    return { timeoutMs: tickMs * electionTicks }
  }
}
