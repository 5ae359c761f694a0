import type { NodeId } from '../../base/util/index.ts'
import type { Actor, Timestamp } from '../../redis/clocks/index.ts'
import type { CrdtMap, Update } from '../../redis/crdt/index.ts'
import type { MemberIds, Placement } from '../ring/index.ts'

/** This node's replica, in memory and on disk. */
export interface LocalReplica {
  readonly data: CrdtMap
  /** The latest placement that this node knows. It is durable before any change that it causes. */
  readonly placement: Placement
  /** A random id of this process. */
  readonly run: number
  /** Returns a timestamp after all local writes so far, and before all later ones. */
  mark(): Timestamp
  /** The timestamp of the last local write. */
  readonly lastWrite: Timestamp
  /** A timestamp that all future local writes exceed, even after a crash. */
  readonly durableMark: Timestamp
  /** True while the disk is full. Changes then wait in memory until there is space. */
  readonly isDiskFull: boolean
  /** Advances `durableMark`. */
  keepMark(): void
  /** Advances the clock to a peer's timestamp. Returns false if that is too far ahead of the wall clock. */
  accept(timestamp: Timestamp): boolean
  /** True while a transaction is open over several turns. Nothing may be merged until `released` resolves. */
  readonly isHeld: boolean
  released(): Promise<void>
  merge(updates: readonly Update[]): void
  /** Garbage-collects the tombstones below the watermark, over several turns if there are many. */
  collectTombstonesBefore(watermark: Timestamp): void
  /** Deletes a slot of which this node is no replica, without tombstones. */
  drop(slot: number): void
  /** Resolves when everything that was changed or merged so far is durable. */
  durable(): Promise<void>
}

export interface Members {
  readonly self: NodeId
  list(): MemberIds
  /** An RPC. The response may be lost, and the request may arrive more than once unless `isSentOnce`. Throws QuorateErrors. */
  ask(
    member: NodeId,
    request: Uint8Array,
    options: { readonly timeoutMs: number; readonly isSentOnce?: boolean },
  ): Promise<Uint8Array>
}

/** Returns a node's first actor id. Deriving it is safe, because a node that has lost its data rejoins with another node id. */
export function actorOf(id: NodeId): Actor {
  return Number(BigInt.asUintN(31, id))
}
