import { type NodeId, QuorateError } from '../../../base/util/index.ts'
import type { RpcEndpoint } from '../calls/index.ts'
import type { Group } from '../contract/index.ts'
import {
  checkMove,
  epochOf,
  isResponsive,
  isSameSet,
  type MemberChanges,
  nextMove,
  type WantedVoters,
} from '../membership/index.ts'
import type { GroupContext } from './group-context.ts'
import type { LeadershipTransfer } from './leadership-transfer.ts'
import { logEndRequest, Stranded } from './stranded.ts'

export interface ReplicaChangesOptions extends Omit<GroupContext<unknown>, 'group'> {
  readonly group: Pick<Group<unknown>, 'isSettledLeader'>
  readonly changes: Pick<MemberChanges, 'view'>
  readonly leadership: LeadershipTransfer
  readonly rpc: RpcEndpoint
}

/** Requests with a lower tag ask for a change of the members. */
const replicaRequestFirst = 128

/** Whether `respond` serves the request. Otherwise it asks for a change of the members. */
export function isReplicaRequest(request: Uint8Array): boolean {
  return (request[0] ?? 0) >= replicaRequestFirst
}

/** Changes the replicas of a group beside group 0 to those that the catalog wants. */
export class ReplicaChanges {
  readonly #options: ReplicaChangesOptions
  /** The commit index at the last ticks of this leader, for one election timeout. Oldest first. */
  #commitIndexes: number[] = []
  readonly #stranded: Stranded
  #term = 0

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
    const { raft, limits, placement, leadership, preferredLeader } = this.#options
    if (this.#term !== raft.term) {
      this.#term = raft.term
      this.#commitIndexes = []
    }
    if (this.#commitIndexes.push(raft.commitIndex) > limits.electionTicks) this.#commitIndexes.shift()
    const placed = placement()
    if ((placed?.epoch ?? 0) < epochOf(raft.configuration.context)) return
    if (placed !== undefined) this.#move(placed)
    else leadership.tickTowards(preferredLeader())
    leadership.tickDegraded((placed ?? raft.configuration).voters, preferredLeader())
  }

  #move(wanted: WantedVoters): void {
    const { raft, nodeId, leadership, preferredLeader } = this.#options
    const isCaughtUp = this.#caughtUp()
    const change = nextMove(raft.configuration, wanted, { self: nodeId, isCaughtUp })
    if (change === undefined) {
      const { voters, outgoing } = raft.configuration
      if (outgoing.length === 0 && isSameSet(voters, wanted.voters)) leadership.tickTowards(preferredLeader())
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
      id === nodeId || (isResponsive(id, view) && (view.progress.get(id)?.match ?? 0) >= neededIndex)
  }

  /** Responds to the requests of `Stranded`. */
  async respond(request: Uint8Array): Promise<Uint8Array> {
    if (request[0] !== logEndRequest) throw new QuorateError('frame-malformed', 'a request is unknown')
    return this.#stranded.respond()
  }
}
