import type { Disk, Logger, Time, Timer } from '../../../base/io/index.ts'
import {
  ByteReader,
  ByteWriter,
  crc32c,
  formatId,
  isQuorateError,
  type NodeId,
  QuorateError,
} from '../../../base/util/index.ts'
import type { LogGauges } from '../../wal/index.ts'
import type { GroupHost } from '../host/index.ts'
import type { NodeMessage } from '../wire/index.ts'
import { clearMark, hasMark, setMark } from './directory-marks.ts'

type LogPositions = Extract<NodeMessage, { kind: 'logPositions' }>

export interface OldCopyWatchOptions {
  readonly disk: Disk
  readonly time: Time
  readonly logger: Logger
  readonly dataDirectory: string
  /** Differs in each run of the process. A u32. */
  readonly run: number
  readonly gauges: Pick<LogGauges, 'position'>
  /**
   * Whether an old copy must stop the node: it is the only voter of group 0, so no other member can restore the lost entries, and
   * the operator has not accepted the loss.
   */
  mustStop(): boolean
  readonly host: Pick<GroupHost, 'isOldCopy' | 'foundOldCopy'>
  /** Whether a group still waits for entries that this node has forgotten. */
  hasLostEntries(): boolean
  failed(error: unknown): void
}

/** How far the journal of a peer had got, and in which of its runs. */
interface Seen {
  readonly run: number
  readonly position: bigint
}

const fileName = 'peer-positions'
const fileVersion = 1
const peersMax = 2_048
const seenBytes = 20
const tickMs = 2_000
/**
 * The `old-copy` mark stays for this many ticks after the repair, because the catalog may still name groups that the copy has
 * never had.
 */
const markedTicks = 60
const advice =
  'This node has started from an old copy of its data directory. It votes in a group only when it has caught up with the ' +
  'leader, or has heard from all other voters.'

/**
 * Notices that this node has started from an old copy of its disk. It has then forgotten what it acknowledged, and its vote could
 * elect a leader without those entries.
 *
 * Each node tells its peers how far its journal has got, in place of a ping, and they keep that in a file. A peer's first message
 * on a connection reports that position back. So a node learns that it is behind its own past before any request for a vote
 * arrives.
 *
 * A copy goes unnoticed if no peer that it meets has heard from the node since the copy was made.
 *
 * File: u8 version | u32 count | count times (u64 node | u32 run | u64 position) | u32 checksum. A damaged one is ignored.
 */
export class OldCopyWatch {
  readonly #options: OldCopyWatchOptions
  readonly #start: bigint
  readonly #seen = new Map<NodeId, Seen>()
  #isMarked = false
  #isChanged = false
  #wholeTicks = 0
  #timer: Timer | undefined
  #working: Promise<void> = Promise.resolve()
  #isStopped = false

  /** Call it before anything is written to the log. */
  constructor(options: OldCopyWatchOptions) {
    this.#options = options
    this.#start = options.gauges.position
  }

  async open(): Promise<void> {
    const { disk, dataDirectory } = this.#options
    this.#isMarked = await hasMark(disk, dataDirectory, 'old-copy')
    this.#options.host.isOldCopy = this.#isMarked
    if (this.#options.host.isOldCopy) this.#schedule()
    if (!(await disk.exists(this.#path))) return
    const file = await disk.open(this.#path, { create: false })
    try {
      const bytes = new Uint8Array(Math.min(await file.size(), 9 + peersMax * seenBytes))
      await file.read(0, bytes)
      for (const [id, seen] of decodeSeen(bytes)) this.#seen.set(id, seen)
    } finally {
      await file.close()
    }
  }

  messageFor(peer: NodeId): LogPositions {
    const { run, gauges } = this.#options
    const { run: peerRun, position: peerPosition } = this.#seen.get(peer) ?? { run: 0, position: 0n }
    const own = { run, start: this.#start, position: gauges.position, isMarked: this.#isMarked }
    return { kind: 'logPositions', ...own, peerRun, peerPosition }
  }

  received(from: NodeId, { run, start, position, isMarked, peerRun, peerPosition }: LogPositions): void {
    const { logger, host, mustStop, failed } = this.#options
    if (this.#isStopped) return
    if (peerRun !== this.#options.run && peerPosition > this.#start && !this.#options.host.isOldCopy) {
      // The node stops without setting the mark, so the peer keeps the newer position and reports it again at the next start.
      if (mustStop()) {
        failed(loneCopyError(from))
        return
      }
      logger.log('error', 'old-copy-of-log', { peer: formatId(from), advice })
      host.foundOldCopy()
      this.#work()
    }
    const seen = this.#seen.get(from)
    // A position that shows a peer to be an old copy is kept until that peer has made its `old-copy` mark durable.
    const isOld = seen !== undefined && seen.run !== run && start < seen.position
    if ((isOld && !isMarked) || (seen?.run === run && seen.position === position)) return
    this.#seen.delete(from)
    this.#seen.set(from, { run, position })
    for (const id of this.#seen.keys()) if (this.#seen.size > peersMax) this.#seen.delete(id)
    this.#isChanged = true
    this.#schedule()
  }

  /** `isOrderly`: the node has not failed. */
  stop(isOrderly: boolean): Promise<void> {
    if (isOrderly) this.#work()
    this.#isStopped = true
    this.#timer?.cancel()
    return this.#working
  }

  get #path(): string {
    return `${this.#options.dataDirectory}/${fileName}`
  }

  #schedule(): void {
    if (this.#isStopped) return
    this.#timer ??= this.#options.time.startTimer(tickMs, () => {
      this.#timer = undefined
      this.#wholeTicks =
        this.#options.host.isOldCopy && !this.#options.hasLostEntries() ? this.#wholeTicks + 1 : 0
      this.#work()
    })
  }

  #work(): void {
    this.#working = this.#working
      .then(() => this.#save())
      .catch((error: unknown) => {
        if (!isQuorateError(error, 'disk-full')) this.#options.failed(error)
      })
      .then(() => {
        if (this.#options.host.isOldCopy || this.#isChanged) this.#schedule()
      })
  }

  async #save(): Promise<void> {
    const { disk, dataDirectory } = this.#options
    if (this.#isMarked && this.#wholeTicks >= markedTicks) {
      await clearMark(disk, dataDirectory, 'old-copy')
      this.#options.host.isOldCopy = false
      this.#isMarked = false
      this.#wholeTicks = 0
    } else if (this.#options.host.isOldCopy && !this.#isMarked) {
      await setMark(disk, dataDirectory, 'old-copy')
      this.#isMarked = true
    }
    if (!this.#isChanged) return
    this.#isChanged = false
    const isNew = !(await disk.exists(this.#path))
    const file = await disk.open(this.#path, { create: isNew, durableWrites: true })
    try {
      await file.write(0, [encodeSeen(this.#seen)])
    } finally {
      await file.close()
    }
    if (isNew) await disk.syncDirectory(dataDirectory)
  }
}

function loneCopyError(peer: NodeId): QuorateError {
  return new QuorateError(
    'data-wiped',
    `the only voter has gone back in time, as after a start from an old copy of its disk: node ${formatId(peer)} knows a later ` +
      'state. If the cluster has other voters by now, remove this member there and add it again with an empty data ' +
      'directory. Otherwise start it with --force-new-cluster, which gives up the writes since the copy.',
  )
}

function encodeSeen(all: ReadonlyMap<NodeId, Seen>): Uint8Array {
  const writer = new ByteWriter(9 + all.size * seenBytes)
  writer.u8(fileVersion)
  writer.u32(all.size)
  for (const [id, { run, position }] of all) {
    writer.u64(id)
    writer.u32(run)
    writer.u64(position)
  }
  writer.u32(crc32c(writer.view()))
  return writer.copy()
}

function decodeSeen(bytes: Uint8Array): [NodeId, Seen][] {
  if (bytes.length < 9 || bytes[0] !== fileVersion) return []
  const reader = new ByteReader(bytes, 1)
  const length = reader.u32()
  const end = 5 + length * seenBytes
  if (end + 4 > bytes.length || new ByteReader(bytes, end).u32() !== crc32c(bytes, 0, 0, end)) return []
  return Array.from({ length }, () => [reader.u64(), { run: reader.u32(), position: reader.u64() }])
}
