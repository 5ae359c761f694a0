import type { SimulatedMachine } from '../environment/index.ts'
import type { ServerMember, SimulatedServer } from './server-interface.ts'

/** The peer port of every server until its member moves. */
export const peerPort = 2380

/** One life of a server, from the start of its program to its end. */
export interface ServerLife {
  readonly node: ClusterNode
  readonly number: number
  /** Undefined until the server has recovered. */
  server: SimulatedServer | undefined
  /** The server's Raft state. It is checked until the life ends, because a leader can still commit while it stops. */
  raft: SimulatedServer['raft']
  isOver: boolean
  /** Called once when the life ends. */
  readonly onOver: Set<() => void>
}

/** A machine of the cluster. It belongs to at most one member at a time. */
export interface ClusterNode {
  readonly name: string
  readonly machine: SimulatedMachine
  life: ServerLife | undefined
  /** The files were damaged. The server may refuse to start, and then becomes `isLost`. */
  isDamaged: boolean
  isLost: boolean
  /** The node stays faulty after the others are healed. */
  isLeftOut: boolean
  /** The newest command version that the build on this machine understands. */
  version: number
  /** Number of starts so far. */
  lives: number
  /** Undefined if the machine belongs to no member. Its server is not started then. */
  membership: Membership | undefined
}

/** The member that runs on a machine, and how its server starts. */
export interface Membership {
  /** 0n for the first members until the operator has seen a member list. */
  memberId: bigint
  /** The members that the server knows at its first start. */
  members: readonly ServerMember[]
  readonly isJoining: boolean
  /** True if it has no replica of group 0, and serves only Redis clients. */
  readonly isOutsideCore: boolean
  port: number
  /** Stands for the data directory, as in `ServerSetup`. */
  data: object
  /** `wiped`: a used data directory was lost, and the others must reject the old identity. `refused`: they did. */
  wipe: 'none' | 'wiped' | 'refused'
  /** The server has written its name and its build into the member list. */
  isPublished: boolean
  /** The removal was requested. The server may stop by itself when it learns of it. */
  isRemoved: boolean
  /** Every start forces a new cluster. */
  isForced: boolean
}

export function newMembership(options: Pick<Membership, 'memberId' | 'members' | 'isJoining'>): Membership {
  return {
    ...options,
    isOutsideCore: false,
    port: peerPort,
    data: {},
    wipe: 'none',
    isPublished: false,
    isRemoved: false,
    isForced: false,
  }
}

/**
 * Whether this node runs a cluster of its own. A member that bootstrapped its cluster alone and lost its disk starts a new
 * cluster with the same name: it knows no peer to ask. It ends when a member that joined the old cluster rejects it.
 */
export function runsOtherCluster({ membership }: ClusterNode): boolean {
  return (
    membership !== undefined &&
    membership.wipe !== 'none' &&
    membership.members.length === 1 &&
    !membership.isJoining
  )
}

/** Whether this node has a replica of the cluster's group 0. */
export function isInCore(node: ClusterNode): boolean {
  return node.membership?.isOutsideCore !== true && !runsOtherCluster(node)
}
