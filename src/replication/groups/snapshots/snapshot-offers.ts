import type { Time } from '../../../base/io/index.ts'
import { type NodeId, noNode } from '../../../base/util/index.ts'
import type { InstallSnapshot, RaftNode, SnapshotMetadata } from '../../raft/index.ts'
import type { SnapshotFile, SnapshotStore } from '../../wal/index.ts'
import { corruptError } from '../contract/index.ts'
import type { Applier, StateCondition, StorageQueue } from '../log/index.ts'
import type { PeerMessage } from '../wire/index.ts'
import type { SnapshotTransfer } from './snapshot-transfer.ts'
import type { SnapshotWriter } from './snapshot-writer.ts'

export interface SnapshotOffersOptions {
  readonly nodeId: NodeId
  readonly time: Time
  readonly raft: RaftNode
  readonly snapshots: SnapshotStore
  readonly condition: StateCondition
  readonly storage: Pick<StorageQueue, 'hasInstall'>
  readonly transfer: SnapshotTransfer
  readonly applier: Pick<Applier<unknown>, 'appliedEnd'>
  readonly writer: Pick<SnapshotWriter<unknown>, 'start'>
  /** False while there is no space for the files that a snapshot refers to. */
  mayFetch(): boolean
  send(to: NodeId, message: PeerMessage): boolean
}

/**
 * The pause between two reminders of one snapshot. It is longer than a refused offer lasts, because the leader saves no snapshot
 * during an offer.
 */
const remindMs = 30_000

const aloneText =
  'the state is wrong, and there is no other voter that could replace it. Restore the data directory from a backup.'

/**
 * Decides which snapshot goes to which peer. The leader announces its newest snapshot to a peer that is too far behind, and to a
 * member that lost its state. The receiver then fetches the file through `SnapshotTransfer` if it needs it.
 *
 * All methods run in the group's turn.
 */
export class SnapshotOffers {
  readonly #options: SnapshotOffersOptions
  #reminded: { readonly index: number; readonly atMs: number } | undefined

  constructor(options: SnapshotOffersOptions) {
    this.#options = options
  }

  // ---- on the leader --------------------------------------------------------------------------------------------

  /** Raft cannot continue the log of `peer`, so the peer needs a snapshot. */
  wanted(peer: NodeId): void {
    const { raft, snapshots, applier, writer } = this.#options
    const newest = snapshots.list()[0]
    if (newest === undefined) {
      // The log is released only after a snapshot is durable. So if there is none, it is still being written.
      writer.start()
      raft.snapshotSent(peer, 'failed', applier.appliedEnd)
      return
    }
    const { mark } = newest
    if (!this.#announce(peer, mark)) raft.snapshotSent(peer, 'failed', mark.end)
  }

  /** A member without a state requests one that is not older than `leastIndex`. */
  requested(by: NodeId, leastIndex: number): void {
    const { raft, snapshots, condition, applier, writer } = this.#options
    if (raft.role !== 'leader' || condition.phase !== 'serving') return
    const newest = snapshots.list()[0]
    if (newest !== undefined && newest.mark.end.index >= leastIndex) this.#announce(by, newest.mark)
    else if (applier.appliedEnd.index >= leastIndex) writer.start()
  }

  /**
   * Announces the newest snapshot to `peers`, which are out of space. They take it if it frees space. Raft alone would not offer
   * it, because it still has the entries that they lack.
   */
  remind(peers: readonly NodeId[]): void {
    const { raft, snapshots, time } = this.#options
    const mark = snapshots.list()[0]?.mark
    if (peers.length === 0 || mark === undefined || !raft.isSettledLeader) return
    const [{ index }, atMs] = [mark.end, time.monotonicMs()]
    if (this.#reminded?.index === index && atMs - this.#reminded.atMs < remindMs) return
    this.#reminded = { index, atMs }
    for (const [peer, { match }] of raft.progress())
      if (match < index && peers.includes(peer)) this.#announce(peer, mark)
  }

  #announce(to: NodeId, snapshot: SnapshotMetadata): boolean {
    const { nodeId: from, raft, transfer } = this.#options
    const { term } = raft
    const isSent = this.#options.send(to, { kind: 'installSnapshot', from, to, term, snapshot })
    if (isSent) transfer.offer(to, snapshot.end)
    return isSent
  }

  // ---- on the receiver ------------------------------------------------------------------------------------------

  /** The leader has a snapshot for this node. */
  announced(from: NodeId, message: InstallSnapshot): void {
    const { raft, transfer } = this.#options
    raft.step(message)
    if (raft.leader !== from || raft.term !== message.term) return
    if (this.isNeeded(message.snapshot)) transfer.begin(from, message.snapshot)
  }

  /** Whether this snapshot would repair or advance the state, and may be fetched. */
  isNeeded({ end: { index } }: SnapshotMetadata): boolean {
    const { raft, condition, mayFetch } = this.#options
    if (!mayFetch()) return false
    return (condition.needsState && index >= condition.leastIndex) || index > raft.commitIndex
  }

  /** A snapshot is complete and checked on this node. */
  received(file: SnapshotFile): void {
    // The list no longer has the file if this replica lost its state in the meantime.
    if (this.#options.snapshots.list().includes(file)) this.#options.raft.snapshotReceived(file.mark)
  }

  /** Requests a state from the leader. Retried with every tick, because the leader may still write one, or may change. */
  requestState(): void {
    const { raft, nodeId, storage, transfer, condition } = this.#options
    const { leader, configuration } = raft
    if (storage.hasInstall) return
    if (configuration.voters.length === 1 && configuration.voters[0] === nodeId) throw corruptError(aloneText)
    if (leader === noNode || leader === nodeId || transfer.isReceivingFrom(leader)) return
    if (!this.#options.mayFetch()) return
    this.#options.send(leader, { kind: 'stateRequest', leastIndex: condition.leastIndex })
  }
}
