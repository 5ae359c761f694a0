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
  /** It changes nothing. */
  readonly isRead: boolean
  /**
   * It waits while a key has ended for its owner, and not yet for others. `SET` with `NX` leaves the key alone then, so an `INCR`
   * after it would begin a new one without an end.
   */
  readonly waitsForExpiry?: boolean
  /** Bytes of the request and of its keys, about. */
  readonly size: number
  /** Runs the commands. It may be called several times, and only the updates of one call count. */
  run(keyspace: Keyspace): Reply
}

/** The data of this member. */
export interface LocalReplica {
  readonly data: CrdtMap
  readonly acceptors: SlotAcceptors
  /** The longest text, in bytes. */
  readonly stringSizeMax: number
  /** Answers a request with `acceptors`, and merges what it commits. The reply may leave when it is durable. */
  answerProposer(request: SlotRequest): ProposerReply<Updates>
  /** Resolves when everything that was changed so far is durable. */
  durable(): Promise<void>
  /** Sends updates to all members that do not have them, also to those that are away now. */
  send(updates: Updates): void
  /** Takes over what another member has accepted, with what committed requests have led to in its data. */
  adopt(requests: readonly SlotRequest[], updates: Updates): void
  /** From now on, the acceptors are complete. */
  complete(): void
  readonly identity: WriterIdentity
}

/**
 * The actor of the writes of this member. Nobody else may write with it, also not the same member with a later state of its disk.
 * So after a start, writes have another actor, until it is sure that the disk is no old copy.
 */
export interface WriterIdentity {
  readonly actor: Actor
  /** All writes that were on the disk when this process began are earlier, or the last of them. */
  readonly startedAt: Timestamp
  /** The last write of an actor that this member knows, or 0. */
  latestOf(actor: Actor): Timestamp
  /** The disk has all writes of the actor. */
  confirm(): void
  /** It has not. The actor is never used again, and what others have accepted must be copied anew. */
  replace(): void
}

/** The members, and who of them is counted for a majority. */
export interface Cluster {
  /** All of them, also this one. */
  readonly ids: readonly NodeId[]
  /** Changes with every member that comes or goes and with every placement. It is the same for all that know the same. */
  readonly epoch: number
  /** They decide about a slot. */
  readonly replicas: Replicas
}

export interface Members {
  readonly self: NodeId
  /** As this member knows it now. */
  cluster(): Cluster
  /** Whether another member has all data that this one had when it learned of these members. */
  hasData(member: NodeId): boolean
  /** Rejects with a QuorateError if there is no answer in time. The question may arrive more than once. */
  ask(member: NodeId, question: Uint8Array, options: { readonly timeoutMs: number }): Promise<Uint8Array>
}
