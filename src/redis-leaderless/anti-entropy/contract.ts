import type { NodeId } from '../../base/util/index.ts'
import type { Actor, Timestamp } from '../../redis/clocks/index.ts'
import type { CrdtMap, Update } from '../../redis/crdt/index.ts'
import type { MemberIds, Placement } from '../ring/index.ts'

/** The data of this member, in memory and on its disk. */
export interface LocalReplica {
  readonly data: CrdtMap
  /** The last one that this member has heard of. It is durable before anything that follows from it. */
  readonly placement: Placement
  /** A random number of this process. */
  readonly run: number
  /** A stamp after those of all own writes so far, and before those of all later ones. */
  mark(): Timestamp
  /** The stamp of the last own write. */
  readonly lastWrite: Timestamp
  /** After a crash, too, all own writes get later stamps than this. */
  readonly durableMark: Timestamp
  /** Changes wait in memory until there is space. */
  readonly isDiskFull: boolean
  /** Makes a later `durableMark`. */
  keepMark(): void
  /** Learns a stamp of another member. Returns false if it is too far ahead of the clock of this machine. */
  accept(timestamp: Timestamp): boolean
  /** A transaction is open over several turns. Nothing may be merged until `released` resolves. */
  readonly isHeld: boolean
  released(): Promise<void>
  merge(updates: readonly Update[]): void
  /** Forgets tombstones from before the horizon. Many take several turns. */
  collectTombstonesBefore(watermark: Timestamp): void
  /** Forgets everything in a slot, because others keep it. */
  drop(slot: number): void
  /** Resolves when everything that was changed or merged so far is durable. */
  durable(): Promise<void>
}

export interface Members {
  readonly self: NodeId
  list(): MemberIds
  /** The answer may be lost, and the question may arrive more than once, unless `isSentOnce`. Its errors are QuorateErrors. */
  ask(
    member: NodeId,
    request: Uint8Array,
    options: { readonly timeoutMs: number; readonly isSentOnce?: boolean },
  ): Promise<Uint8Array>
}

/** The first number of a member in stamps. A member that lost its data has another id when it comes back. */
export function actorOf(id: NodeId): Actor {
  return Number(BigInt.asUintN(31, id))
}
