import type { Logger, Maybe, Time } from '../../../base/io/index.ts'
import { freeMemory, isQuorateError, type NodeId, QuorateError } from '../../../base/util/index.ts'
import type { EntryId, SnapshotMetadata } from '../../raft/index.ts'
import type { SnapshotFile, SnapshotReceiver, SnapshotStore } from '../../wal/index.ts'
import type { GroupFiles } from '../contract/index.ts'
import type { MoveCopy } from '../host/index.ts'
import { framePayloadMax, type NodeMessage } from '../wire/index.ts'

export interface SnapshotTransferOptions {
  readonly time: Time
  readonly logger: Logger
  readonly maybe?: Maybe | undefined
  readonly snapshots: SnapshotStore
  /** Sends a message, and keeps no reference to its bytes. */
  send(to: NodeId, message: NodeMessage): boolean
  /** Fetches the files that a snapshot refers to. Undefined if snapshots contain the whole state. */
  readonly complete: GroupFiles<unknown>['complete'] | undefined
  readonly copy?: Pick<MoveCopy, 'fetched'>
  /**
   * Whether the replica still needs the snapshot. False once it has caught up through the log, and may have deleted data that the
   * snapshot refers to.
   */
  isNeeded(mark: SnapshotMetadata): boolean
  hasRoomFor(sizeBytes: number): boolean
  /** A snapshot is complete and checked on this node. */
  received(file: SnapshotFile): void
  /** Called once for each snapshot that was announced to a peer. */
  sent(to: NodeId, result: 'delivered' | 'failed', end: EntryId): void
  failed(error: unknown): void
}

const partBytesMax = 256 * 1024
/** How many parts are requested ahead, because a busy leader responds late. They are as large as a few append messages. */
const windowParts = 32
/** The receiver retries a request that has no response after this time. */
const stalledMs = 1_000
/** The sender ends a transfer if the peer has requested nothing for this time. */
const abandonedMs = 10_000
/** The log is kept for this time while a peer installs a snapshot and catches up. A slower peer needs the next snapshot. */
const catchUpMs = 60_000

interface PartRequest {
  readonly end: EntryId
  readonly position: number
  readonly bytesMax: number
}

interface Pull {
  readonly from: NodeId
  readonly mark: SnapshotMetadata
  receiver: SnapshotReceiver | undefined
  /** End of the last requested part. */
  requestedBytes: number
  lastProgressMs: number
  /** All parts are here, and the data that the snapshot refers to is being fetched. */
  isCompleting: boolean
  /** The pace of moves holds back the next request. */
  isPaced: boolean
  isOver: boolean
}

/**
 * Transfers snapshot files between nodes. The receiver requests the parts, a limited number at a time. Received parts survive a
 * lost connection and a restart, and the next transfer continues after them.
 *
 * A snapshot is listed only when the data that it refers to is complete, because the next start may use any listed snapshot.
 *
 * An _offer_ is a transfer on the sender, a _pull_ one on the receiver.
 */
export class SnapshotTransfer {
  readonly #options: SnapshotTransferOptions
  #pull: Pull | undefined
  /** The last write to the disk. Writes of all pulls run one after the other, because two pulls may use the same file. */
  #writing: Promise<void> = Promise.resolve()
  /** A part was requested since the files were last closed. */
  #isServing = false
  #closing: Promise<void> = Promise.resolve()
  /** Snapshots that were announced to peers, until their transfer ends. */
  readonly #offers = new Map<NodeId, { readonly end: EntryId; lastRequestMs: number }>()
  /** The last response to each peer. */
  readonly #responses = new Map<NodeId, Promise<void>>()
  /** The last snapshot that was sent completely to each peer. */
  readonly #delivered = new Map<NodeId, EntryId>()
  /** Peers that install a snapshot, or catch up after it. */
  readonly #catchingUp = new Map<NodeId, { readonly end: EntryId; readonly sinceMs: number }>()

  constructor(options: SnapshotTransferOptions) {
    this.#options = options
  }

  /**
   * Whether a peer still needs the log after the newest snapshot, which ends at `index`. A peer needs it during a transfer, and
   * then until it has caught up to `index`, for `catchUpMs` at most. `matchOf` returns the last entry that the peer is known to
   * have, or undefined if the peer does not matter.
   */
  needsLog(index: number, matchOf: (peer: NodeId) => number | undefined): boolean {
    const nowMs = this.#options.time.monotonicMs()
    let isNeeded = this.#offers.size > 0
    for (const [peer, { end, sinceMs }] of this.#catchingUp) {
      const isPast = (matchOf(peer) ?? index) >= index
      if (!isPast && nowMs - sinceMs < catchUpMs) isNeeded = true
      else if (!isPast || index > end.index) this.#catchingUp.delete(peer)
    }
    return isNeeded
  }

  /**
   * Starts to pull the snapshot that the leader announced, unless that is already running. Any other pull ends, because an
   * earlier leader may be gone, and a newer announcement replaces an older one. But a snapshot of this leader whose data is being
   * fetched is completed first. Otherwise no member could catch up with a leader that saves snapshots often.
   */
  begin(from: NodeId, mark: SnapshotMetadata): void {
    const current = this.#pull
    if (current?.from === from && (current.isCompleting || isSameEnd(current.mark.end, mark.end))) return
    if (current !== undefined) this.#abandon(current)
    this.#options.logger.log('info', 'snapshot-receiving', { from, index: mark.end.index })
    const pull: Pull = {
      from,
      mark,
      receiver: undefined,
      requestedBytes: 0,
      lastProgressMs: this.#options.time.monotonicMs(),
      isCompleting: false,
      isPaced: false,
      isOver: false,
    }
    this.#pull = pull
    this.#request(pull, 0, 1)
  }

  isReceivingFrom(peer: NodeId): boolean {
    return this.#pull?.from === peer
  }

  /** On the sender: a snapshot was announced to `to`, which will request its parts. */
  offer(to: NodeId, end: EntryId): void {
    this.#offers.set(to, { end, lastRequestMs: this.#options.time.monotonicMs() })
    const before = this.#delivered.get(to)
    if (before !== undefined && isSameEnd(before, end)) this.#check(to, end)
  }

  /** Checks the file of a snapshot that was already sent completely. If the peer needs it again, it may be damaged here. */
  #check(to: NodeId, end: EntryId): void {
    const { snapshots } = this.#options
    this.#delivered.delete(to)
    const file = snapshots.list().find((candidate) => isSameEnd(candidate.mark.end, end))
    if (file === undefined) return
    // Reading a damaged file removes it from the list.
    snapshots
      .load(file, () => undefined)
      .catch((error: unknown) => {
        if (isQuorateError(error, 'data-damaged')) this.#close(to, 'failed')
        else this.#options.failed(error)
      })
  }

  /**
   * On the sender: responds with the requested bytes, or that the snapshot no longer exists. Requests are read from disk in
   * parallel and served in order, because the peer accepts the parts only in order.
   */
  async serve(to: NodeId, request: PartRequest): Promise<void> {
    this.#isServing = true
    const response = this.#response(to, request, this.#responses.get(to))
    this.#responses.set(to, response)
    await response
  }

  async #response(to: NodeId, request: PartRequest, before: Promise<void> | undefined): Promise<void> {
    const { snapshots, send, time, maybe } = this.#options
    const offer = this.#offers.get(to)
    if (offer !== undefined) offer.lastRequestMs = time.monotonicMs()
    const file = snapshots.list().find((candidate) => isSameEnd(candidate.mark.end, request.end))
    if (file === undefined || request.position > file.sizeBytes || maybe?.('snapshot-gone')) {
      send(to, { kind: 'snapshotGone', end: request.end })
      this.#close(to, 'failed')
      return
    }
    try {
      const bytesMax = maybe?.('snapshot-part-short') ? 1 : partBytesMax
      const bytes = await snapshots.readPart(file, request.position, Math.min(request.bytesMax, bytesMax))
      await before
      const { end, position } = request
      send(to, { kind: 'snapshotPart', end, position, sizeBytes: file.sizeBytes, bytes })
      const isLast = position + bytes.length >= file.sizeBytes
      freePart(bytes)
      if (!isLast) return
      this.#delivered.set(to, end)
      // The time starts only once for each snapshot: a peer that fails to install it again and again must not keep the log for
      // ever.
      if (this.#catchingUp.get(to)?.end.index !== end.index)
        this.#catchingUp.set(to, { end, sinceMs: this.#options.time.monotonicMs() })
      this.#close(to, 'delivered')
    } catch (error) {
      if (!isQuorateError(error)) throw error
      this.#options.logger.log('warn', 'snapshot-part-unreadable', { path: file.path, cause: error.message })
      send(to, { kind: 'snapshotGone', end: request.end })
      this.#close(to, 'failed')
    }
  }

  part(from: NodeId, part: { end: EntryId; position: number; sizeBytes: number; bytes: Uint8Array }): void {
    const pull = this.#pull
    if (pull === undefined || pull.from !== from || !isSameEnd(pull.mark.end, part.end)) return
    pull.lastProgressMs = this.#options.time.monotonicMs()
    if (pull.isCompleting) return
    this.#writing = this.#writing
      .then(() => this.#write(pull, part))
      .catch((error) => this.#pullFailed(pull, error))
  }

  gone(from: NodeId, end: EntryId): void {
    const pull = this.#pull
    if (pull === undefined || pull.from !== from || !isSameEnd(pull.mark.end, end)) return
    if (!pull.isCompleting) this.#abandon(pull)
  }

  /** Abandons a pull that is fetching files: the state was wrong, so what was fetched to complete it is wrong too. */
  stateLost(): void {
    if (this.#pull?.isCompleting === true) this.#abandon(this.#pull)
  }

  /** On the sender: messages to this peer may be lost, so raft must announce the snapshot again. */
  peerLost(to: NodeId): void {
    this.#catchingUp.delete(to)
    this.#close(to, 'failed')
  }

  /** Resolves when nothing is written any more. Received parts stay for a later transfer. */
  async stop(): Promise<void> {
    if (this.#pull !== undefined) this.#abandon(this.#pull)
    await Promise.all([this.#writing, this.#closeParts()])
  }

  #closeParts(): Promise<void> {
    this.#isServing = false
    const closing = this.#options.snapshots
      .closeParts()
      .catch((error: unknown) => this.#options.failed(error))
    this.#closing = this.#closing.then(() => closing)
    return this.#closing
  }

  /** Retries stalled requests, ends transfers to peers that have stopped requesting, and closes the files that were read. */
  tick(): void {
    const pull = this.#pull
    const { time } = this.#options
    for (const [to, { lastRequestMs }] of this.#offers) {
      if (time.monotonicMs() - lastRequestMs > abandonedMs) this.#close(to, 'failed')
    }
    if (this.#isServing) void this.#closeParts()
    if (pull === undefined || time.monotonicMs() - pull.lastProgressMs < stalledMs) return
    pull.lastProgressMs = time.monotonicMs()
    const position = pull.receiver?.receivedBytes ?? 0
    // A pull that waits for the throttle has lost no part. Its request only keeps the offer open.
    if (!pull.isPaced) pull.requestedBytes = position
    this.#request(pull, position, 1)
  }

  #close(to: NodeId, result: 'delivered' | 'failed'): void {
    const offer = this.#offers.get(to)
    if (offer === undefined) return
    this.#offers.delete(to)
    this.#options.sent(to, result, offer.end)
  }

  async #write(pull: Pull, part: { position: number; sizeBytes: number; bytes: Uint8Array }): Promise<void> {
    if (pull.isOver) return
    if (pull.receiver === undefined) {
      if (!this.#options.hasRoomFor(part.sizeBytes))
        throw new QuorateError('disk-full', `the disk has no room for a snapshot of ${part.sizeBytes} bytes`)
      pull.receiver = await this.#options.snapshots.beginReceive(pull.mark, part.sizeBytes)
      pull.requestedBytes = pull.receiver.receivedBytes
    }
    const { receiver } = pull
    if (part.position === receiver.receivedBytes && part.bytes.length > 0) {
      const { length } = part.bytes
      await receiver.write(part.position, part.bytes)
      freePart(part.bytes)
      pull.isPaced = true
      await this.#fetched(pull, length)
      pull.isPaced = false
      if (pull.isOver) return
    }
    if (receiver.receivedBytes >= part.sizeBytes) {
      await this.#complete(pull, receiver)
      return
    }
    const windowEnd = receiver.receivedBytes + windowParts * partBytesMax
    while (pull.requestedBytes < Math.min(windowEnd, part.sizeBytes)) {
      const position = Math.max(pull.requestedBytes, receiver.receivedBytes)
      this.#request(pull, position, partBytesMax)
      pull.requestedBytes = position + partBytesMax
    }
  }

  /** Lists the snapshot when nothing is missing that it refers to. */
  async #complete(pull: Pull, receiver: SnapshotReceiver): Promise<void> {
    const { complete, isNeeded, received, snapshots } = this.#options
    const { voters, outgoing, learners } = pull.mark.configuration
    pull.isCompleting = complete !== undefined
    const file = await receiver.finish(
      complete &&
        ((read) =>
          complete(
            read,
            () => !pull.isOver && isNeeded(pull.mark),
            (bytes) => this.#fetched(pull, bytes),
            [...voters, ...outgoing, ...learners],
          )),
    )
    const isCurrent = this.#pull === pull
    this.#finish(pull)
    if (isCurrent) received(file)
    else if (pull.isCompleting) snapshots.forget(file)
  }

  async #fetched(pull: Pull, bytes: number): Promise<void> {
    await this.#options.copy?.fetched(bytes, () => !pull.isOver)
  }

  #request(pull: Pull, position: number, bytesMax: number): void {
    this.#options.send(pull.from, { kind: 'snapshotRequest', end: pull.mark.end, position, bytesMax })
  }

  /**
   * A wrong part, a damaged file, a full disk or missing data ends the pull. The leader announces the snapshot again, because
   * this replica stays behind.
   */
  async #pullFailed(pull: Pull, error: unknown): Promise<void> {
    this.#finish(pull)
    await this.#release(pull)
    const isExpected = pull.isCompleting
      ? !isQuorateError(error, 'disk-failed')
      : isQuorateError(error, 'data-damaged', 'invalid-argument', 'disk-full')
    if (isExpected && isQuorateError(error)) {
      this.#options.logger.log('warn', 'snapshot-receive-failed', { cause: error.message })
    } else this.#options.failed(error)
  }

  /** Ends an incomplete pull. */
  #abandon(pull: Pull): void {
    this.#finish(pull)
    this.#writing = this.#writing.then(() => this.#release(pull))
  }

  async #release(pull: Pull): Promise<void> {
    try {
      await pull.receiver?.abandon()
    } catch (error) {
      this.#options.failed(error)
    }
  }

  #finish(pull: Pull): void {
    pull.isOver = true
    if (this.#pull === pull) this.#pull = undefined
  }
}

/**
 * Frees a part at once, because the garbage collector would run for every 64 MiB of them. Only a part larger than one frame is
 * freed: a smaller one may share its memory with other messages.
 */
function freePart(bytes: Uint8Array): void {
  if (bytes.length > framePayloadMax) freeMemory(bytes)
}

function isSameEnd(left: EntryId, right: EntryId): boolean {
  return left.index === right.index && left.term === right.term && left.chain === right.chain
}
