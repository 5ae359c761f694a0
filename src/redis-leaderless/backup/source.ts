import type { Time, Timer } from '../../base/io/index.ts'
import { ByteWriter, emptyBytes, type NodeId, QuorateError } from '../../base/util/index.ts'
import type { AntiEntropy } from '../anti-entropy/index.ts'
import type { LocalStore } from '../store/index.ts'
import { readRequest, slotsWhere, writePiece, writeSlots } from './messages.ts'
import { type RecordedStore, Recording } from './recording.ts'
import { Scan, type ScanKind, type ScannedStore } from './scan.ts'

export interface BackupSourceOptions {
  readonly self: NodeId
  readonly store: ScannedStore & RecordedStore & Pick<LocalStore, 'placement' | 'mark'>
  readonly antiEntropy: Pick<AntiEntropy, 'replicas' | 'deliverTo'>
  /** Whether this node is new, and lacks data of the slots that it serves. */
  readonly isLoading: () => boolean
  readonly time: Time
}

interface OpenScan {
  readonly scan: Scan | Recording
  readonly placementVersion: number
  /** The last response, for a duplicate request. */
  last: { readonly index: number; readonly response: Uint8Array }
  idle: Timer
}

/** How long a node waits for the sources to acknowledge its writes. */
export const deliveryMsMax = 10_000
/** The most open scans. The same limit holds for recordings. */
const scanCountMax = 4
/** An idle scan is closed after this time: its caller is gone. */
const idleMsMax = 60_000

/** Serves the node that collects a backup. */
export class BackupSource {
  readonly #options: BackupSourceOptions
  readonly #scans = new Map<number, OpenScan>()

  constructor(options: BackupSourceOptions) {
    this.#options = options
  }

  /** Errors: `overloaded`, `cluster-unhealthy`, and those of `readRequest`. */
  async handle(bytes: Uint8Array): Promise<Uint8Array> {
    const request = readRequest(bytes)
    switch (request.kind) {
      case 'slots':
        return writeSlots(slotsWhere(this.#served()))
      case 'deliver':
        return Uint8Array.of(
          Number(await this.#options.antiEntropy.deliverTo(request.members, deliveryMsMax)),
        )
      case 'follow':
      case 'tail':
        this.#open(request.scan, request.slots, request.kind)
        return emptyBytes
      case 'record':
        this.#record(request.scan)
        return emptyBytes
      case 'clock': {
        const writer = new ByteWriter()
        writer.u53(this.#options.store.mark())
        return writer.view()
      }
      case 'cut': {
        const recording = this.#scans.get(request.scan)?.scan
        if (!(recording instanceof Recording)) throw closedError()
        await recording.cut(request.timestamp)
        return emptyBytes
      }
      case 'read':
        await this.#options.time.yieldBulkTurn()
        return this.#read(request.scan, request.index)
      case 'close':
        this.#close(request.scan)
        return emptyBytes
    }
  }

  stop(): void {
    for (const id of [...this.#scans.keys()]) this.#close(id)
  }

  #served(): (slot: number) => boolean {
    const { self, antiEntropy, isLoading } = this.#options
    const { replicas } = antiEntropy
    return isLoading() ? () => false : (slot) => replicas.serves(self, slot)
  }

  #open(id: number, slots: readonly number[], kind: ScanKind): void {
    const { store, time } = this.#options
    if (this.#scans.has(id)) return
    if (this.#idsOf(Scan).length >= scanCountMax)
      throw new QuorateError('overloaded', `${scanCountMax} backups are running already`)
    if (!slots.every(this.#served())) throw movedError()
    this.#add(id, new Scan(store, slots, () => time.wallMs(), kind))
  }

  /** Opens a recording. Each backup needs one at a time, so the oldest ones beyond the limit are leftovers, and are closed. */
  #record(id: number): void {
    if (this.#scans.has(id)) return
    this.#add(id, new Recording(this.#options.store))
    for (const old of this.#idsOf(Recording).slice(0, -scanCountMax)) this.#close(old)
  }

  #idsOf(kind: typeof Scan | typeof Recording): number[] {
    return [...this.#scans].flatMap(([id, { scan }]) => (scan instanceof kind ? [id] : []))
  }

  #add(id: number, scan: Scan | Recording): void {
    this.#scans.set(id, {
      scan,
      placementVersion: this.#options.store.placement.version,
      last: { index: -1, response: emptyBytes },
      idle: this.#closeLater(id),
    })
  }

  #read(id: number, index: number): Uint8Array {
    const open = this.#scans.get(id)
    if (open !== undefined && index === open.last.index) return open.last.response
    if (open === undefined || index !== open.last.index + 1) throw closedError()
    // After a rebalance, the node drops slots and gets no more changes for them.
    if (open.placementVersion !== this.#options.store.placement.version) throw movedError()
    open.last = { index, response: writePiece(open.scan.next()) }
    open.idle.cancel()
    open.idle = this.#closeLater(id)
    return open.last.response
  }

  #closeLater(id: number): Timer {
    return this.#options.time.startTimer(idleMsMax, () => this.#close(id))
  }

  #close(id: number): void {
    const open = this.#scans.get(id)
    open?.idle.cancel()
    open?.scan.close()
    this.#scans.delete(id)
  }
}

function closedError(): QuorateError {
  return new QuorateError(
    'cluster-unhealthy',
    'the member has restarted, or the backup has paused for a minute',
  )
}

function movedError(): QuorateError {
  return new QuorateError('cluster-unhealthy', 'data has moved between the members meanwhile')
}
