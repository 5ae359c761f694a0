import type { Protocol } from '../../../base/io/index.ts'
import type { NodeId, Steps } from '../../../base/util/index.ts'
import type { StoredPart } from '../../wal/index.ts'

/** A committed command for the state machine. */
export interface CommittedCommand {
  readonly index: number
  readonly term: number
  /** Wall clock of the leader that proposed it, in milliseconds. The state machine has no other clock. */
  readonly timeMs: number
  /** Encoded by the state machine's own codec. */
  readonly command: Uint8Array
}

/**
 * Every peer that a node admits understands the commands up to this cluster version. So they are allowed at any time, whatever
 * the member list says.
 */
export const clusterVersionMin = 6

/**
 * The state that a group replicates. It is pure and deterministic: the same commands in the same order give the same state,
 * results and digest on every replica. The group applies each entry once, in the order of the log.
 *
 * `Changes` is what its backend commits. Only the caller who creates both needs to know that type.
 */
export interface StateMachine<Result, Changes = unknown> {
  /** The protocol whose share of the event loop pays for applying commands. Default: etcd, whose keys are in group 0. */
  readonly protocol?: Protocol
  /** The newest version of commands that it understands. At least 1. */
  readonly commandVersion: number
  /**
   * Returns the cluster version that a command needs, because older members would stop at it. The group refuses the command until
   * then. Default: `clusterVersionMin`.
   */
  clusterVersionFor?(command: Uint8Array): number
  /** The last applied entry. 0 for an empty state. A state that was opened from a store continues where the store ends. */
  readonly appliedIndex: number
  /** Term of that entry. */
  readonly appliedTerm: number
  /** Running checksum over everything applied up to `appliedIndex`. It is equal on all replicas. */
  readonly digest: number
  /** Applies one command. A refusal is a result. An exception ends the group, unless the store has reported damage. */
  apply(command: CommittedCommand): Result
  /**
   * Replaces `apply` if some commands take long. Such a command returns steps, and the group may pause it between two of them.
   * Until the last step, the machine shows the state before the command, returns no batch, and is not asked for a snapshot.
   * `beginRestore` abandons the command.
   */
  applyInSteps?(command: CommittedCommand): Result | Steps<Result>
  /** Returns the split that the last command has made, if any, and forgets it. The group calls it after each command. */
  takeSplit?(): Split | undefined
  /** Moves the applied index past an entry without a command, such as a configuration change. */
  applyNothing(entry: { index: number; term: number }): void
  /**
   * The size of a state that is in memory. The group only watches how it changes, and replaces the snapshots when it has shrunk.
   */
  readonly usedBytes?: number
  /** Applied operations and bytes that are not yet durable in the backend. */
  readonly pending: { operations: number; bytes: number }
  /**
   * Returns the next batch for the backend and the applied index that it makes durable. Undefined if nothing was applied since
   * the last batch, or if that one is not yet durable.
   */
  takeBatch(): { batch: Changes; appliedIndex: number } | undefined
  /** The last batch is durable. */
  flushed(): void
  /**
   * Returns the state as of now, as chunks of at most about 64 KiB. They are read lazily, while further commands are applied. The
   * caller must call `done`, also if it stops early.
   */
  openSnapshot(): SnapshotSource
  /**
   * Starts to replace the whole state. From then on reads are refused. The caller clears the backend, writes all chunks in order,
   * and calls `finish`.
   */
  beginRestore(): SnapshotSink
  /** The work that the leader does for this state. Undefined if there is none. */
  readonly leaderTasks: LeaderTasks | undefined
  /** Does a slice of background work, such as the compaction of old revisions. Returns false if nothing is left to do. */
  maintain(): boolean
}

/** A part of the state that a command has given to a new group on the same nodes. The parent's state no longer has it. */
export interface Split {
  readonly child: number
  /**
   * Returns the child's first snapshot, which ends at `position`. It is read while the parent applies further commands, and again
   * after a full disk.
   */
  chunks(position: { readonly index: number; readonly term: number }): Iterable<Uint8Array>
  /**
   * Instead of `chunks`: gives the part to the empty machine of the child, which then starts before it has a snapshot. It is
   * called again if that start fails. Only for a group without files, whose definition has `createReplayMachine`.
   */
  handOver?(child: StateMachine<unknown>, position: { readonly index: number; readonly term: number }): void
  /** Called at once instead of `chunks` if this replica does not seed the child. The files of the part are then deleted. */
  discard?(): void
  /** Called last, when nothing will ask for the part again. Not called if the group stops before that. */
  release?(): void
}

/** A state machine that keeps its state in a store, and parts of it only in memory. */
export interface StoredStateMachine<Result> extends StateMachine<Result> {
  /**
   * Rebuilds in slices what is kept only in memory. Must run first if the store is not empty. Yields how many of all rows were
   * read. Returns false if the store lacks rows that were written to it. After a clean close, this is not checked.
   *
   * Error: `data-damaged` if the store cannot be read.
   */
  load(wasClosedCleanly: boolean): Generator<{ readonly read: number; readonly all: number }, boolean, void>
  /** Rebuilds in slices what `saveKeys` leaves out. Must run too if the store is not empty. Error: `data-damaged`. */
  loadIndexes?(): Steps<void>
  /**
   * Verifies the store in slices while entries are applied, and yields the bytes of each. Returns false if its rows differ from
   * those that were written, and true if a snapshot replaces them meanwhile. One at a time.
   */
  scrub(): Generator<number, boolean, void>
  /** Identifies the state in the store. Undefined while applied changes are not yet written there. */
  readonly storedState: Uint8Array | undefined
  /** Returns the live keys, which exist only in memory, as chunks for the next start. Nothing may be applied meanwhile. */
  saveKeys(): Iterable<Uint8Array>
  /** Reads these chunks back instead of `load`. If they are incomplete, the caller runs `load` after all. */
  beginLoadKeys(): SnapshotSink
}

/** Makes the changes of a state machine durable: the store of group 0, or the files of another group. */
export interface StateBackend<Changes = unknown> {
  /** Resolves when the batch is durable. After `disk-full`, the same batch is committed again. */
  commit(batch: Changes): Promise<void>
  /** Called before a snapshot replaces the state. */
  clear(): Promise<void>
  /** Returns the size of the state, which then counts instead of `StateMachine.usedBytes`. */
  sizeBytes?(): { readonly used: number }
}

/**
 * Data of a group that is too large for its snapshots, such as the records of topics. Its snapshots only refer to this data. So a
 * snapshot is saved when the files have everything up to its index, and installed when this node has fetched what it lacks.
 */
export interface GroupFiles<Changes> {
  /** As in `StateBackend`. The first batch after a start or a restore says which data the files must have. */
  commit(changes: Changes): Promise<void>
  /**
   * Fetches what the received snapshot refers to and this node lacks. `read` passes the chunks of the snapshot. The node may
   * start from this snapshot as soon as this resolves, so the data must be durable. `fetched` is awaited after each part,
   * and sets the pace of a move. `replicas` are those of the snapshot, which the log of this node may not have.
   *
   * Ends with an error soon after `isWanted` has become false. Other errors: those of `Group.askLeader`, `disk-full`. The leader
   * then offers a snapshot again.
   */
  complete(
    read: (visit: (chunk: Uint8Array) => void) => Promise<void>,
    isWanted: () => boolean,
    fetched?: (bytes: number) => Promise<void>,
    replicas?: readonly NodeId[],
  ): Promise<void>
  /**
   * Frees the space of data that the leader has deleted, before this replica has the entries that delete it. `lastIndex` is the
   * end of this replica's log, so the files have nothing newer. Changes nothing once `isWanted` has become false. Errors: those
   * of `Group.askLeader` and of the disk.
   */
  discardDeleted?(lastIndex: number, isWanted: () => boolean): Promise<void>
  /** The files that a scrub should check. */
  parts?(): readonly StoredPart[]
  /** Called after the group has stopped. */
  close(): Promise<void>
}

export interface SnapshotSource {
  readonly appliedIndex: number
  readonly appliedTerm: number
  /** Returns the next chunk, or undefined at the end. Takes at most a few milliseconds. */
  next(): Uint8Array | undefined
  /** Whether each chunk has a buffer of its own, which the reader may free. */
  readonly givesChunks?: boolean | undefined
  /** `next` must not be called while this is false. Default: always true. */
  readonly isReadable?: (() => boolean) | undefined
  /**
   * Only for chunks that can contain changes after `appliedIndex`: whether all those changes are durable in the log. It is polled
   * after the last chunk, until it is true. Errors: `disk-full`.
   */
  readonly isLogged?: (() => boolean) | undefined
  done(): void
}

export interface SnapshotSink {
  /** Does not keep a reference to the memory of `chunk`. */
  write(chunk: Uint8Array): void
  finish(): void
}

/**
 * Work of the leader that leads to commands, such as the expiry of leases. Its deadlines use the monotonic clock of the leader
 * and are not part of the state.
 */
export interface LeaderTasks {
  /** Called when the leadership is settled. Deadlines count from `nowMs`. `wallMs` is the same moment on the wall clock. */
  start(nowMs: number, wallMs: number): void
  stop(): void
  /**
   * Extends the deadlines after the process has stood still for `stalledMs`, about an election timeout or more, in which no
   * renewal could arrive.
   */
  postpone(nowMs: number, stalledMs: number): void
  /** Returns the commands to propose now. Their number is limited. Nothing expires before it is `graceMs` overdue. */
  tick(nowMs: number, graceMs?: number): readonly Uint8Array[]
  /** A command of `tick` was not accepted. A later `tick` returns it again. */
  refused(command: Uint8Array): void
}
