import type { NodeId } from '../../base/util/index.ts'
import type { Actor, Timestamp } from '../../redis/clocks/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import type { Keyspace } from '../../redis/commands/index.ts'
import type { CrdtMap } from '../../redis/crdt/index.ts'
import type { Reply as ProposerReply, SlotAcceptors, SlotRequest, Updates } from '../paxos/index.ts'
import type { Replicas } from '../ring/index.ts'

/** Commands that run together. All their keys are in one slot. */
export interface CasRequest {
  readonly keys: readonly string[]
  /** True if the request changes nothing. */
  readonly isRead: boolean
  /**
   * True if the request will probably change nothing, like `SET NX` of a key that is taken. It is then first tried as a read,
   * without a ballot.
   */
  readonly mayOnlyRead?: boolean
  /**
   * True if this node could also run the request alone, so it gives up soon without a majority. Such a request makes no key
   * linearizable and changes no list.
   */
  readonly isOptional?: boolean
  /**
   * True if the request waits while a key has expired but the clock-skew margin has not passed. `SET NX` leaves the key alone
   * during that time, so an `INCR` after it would otherwise create a new key without a TTL.
   */
  readonly waitsForExpiry?: boolean
  /** The approximate size of the request and its values, in bytes. */
  readonly size: number
  /**
   * Runs the commands on `keyspace`, whose data is `scratch`. It may be called for several attempts, of which only one takes
   * effect.
   */
  run(keyspace: Keyspace, scratch: CrdtMap): Reply
}

/** The data and the acceptors of this node. */
export interface LocalReplica {
  readonly data: CrdtMap
  readonly acceptors: SlotAcceptors
  /** The longest string, in bytes. */
  readonly stringSizeMax: number
  /** Handles a request with `acceptors`, and merges a committed value. The response may leave when it is durable. */
  handleProposer(request: SlotRequest): ProposerReply<Updates>
  /** Resolves when everything that was changed so far is durable. */
  durable(): Promise<void>
  /** Replicates updates to all nodes that lack them, also to those that are down now. */
  send(updates: Updates): void
  /** Adopts the proposals that another node has accepted, with the current registers of those that are committed. */
  adopt(requests: readonly SlotRequest[], updates: Updates): void
  /** Records that the acceptors have bootstrapped. */
  complete(): void
  readonly identity: WriterIdentity
}

/**
 * The actor id of this node. No other writer may have used it, not even this node with a later state of its disk.
 * So after a restart, writes use a temporary actor until the peers confirm that the disk is no old copy.
 */
export interface WriterIdentity {
  readonly actor: Actor
  /** The latest timestamp that was on the disk when this process began. It is 0 for a new disk. */
  readonly startedAt: Timestamp
  /** Returns the timestamp of an actor's last write that this node knows, or 0. */
  latestOf(actor: Actor): Timestamp
  /** Records that the disk has all writes of the actor, which this node then uses again. */
  confirm(): void
  /** Records that the disk lacks writes of the actor. The actor is never used again, and the acceptors must bootstrap again. */
  replace(): void
}

/** The nodes, and the voters of each slot. */
export interface Cluster {
  /** The ids of all nodes, including this one. */
  readonly ids: readonly NodeId[]
  /** Changes with the membership and the placement. Nodes with the same view have the same epoch. */
  readonly epoch: number
  /** The replicas of a slot are its acceptors. */
  readonly replicas: Replicas
}

export interface Members {
  readonly self: NodeId
  /** The current view of this node. */
  cluster(): Cluster
  /** Whether another node has all data that this one had when it learned of this membership. */
  hasData(member: NodeId): boolean
  /** Rejects with a QuorateError on a timeout. The request may arrive more than once. */
  ask(member: NodeId, rpc: Uint8Array, options: { readonly timeoutMs: number }): Promise<Uint8Array>
}
