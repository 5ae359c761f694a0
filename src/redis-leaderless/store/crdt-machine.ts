import { ByteReader, ByteWriter, QuorateError } from '../../base/util/index.ts'
import type { HybridClock, Timestamp } from '../../redis/clocks/index.ts'
import {
  type CrdtMap,
  readUpdate,
  slotCount,
  type Update,
  withoutLargeSiblings,
  writeUpdate,
} from '../../redis/crdt/index.ts'
import type {
  CommittedCommand,
  SnapshotSink,
  SnapshotSource,
  StateMachine,
} from '../../replication/groups/index.ts'
import { readRequest, type SlotAcceptors, type SlotRequest, writeRequest } from '../paxos/index.ts'
import { decodePlacement, encodePlacement, type Placement } from '../ring/index.ts'
import { EntryParts, partVersion } from './log-entry.ts'
import type { Writer } from './writer.ts'

const formatVersion = 1
const chunkBytes = 64 * 1024
/** A larger update gets a chunk of its own. A chunk has at most 16 MiB. */
const sharedUpdateBytesMax = 1024 * 1024
const paxosRequest = 0
const stateMark = 0
const placementMark = 254
const droppedSlot = 255

interface CrdtMachineParts {
  readonly data: CrdtMap
  readonly clock: HybridClock
  readonly run: number
  readonly acceptors: SlotAcceptors
  readonly writer: Writer
  readonly placed: { placement: Placement }
  /**
   * Returns a function that tells whether all changes before this call are durable by now. That function can throw `disk-full`.
   */
  readonly followLog: () => () => boolean
}

/**
 * The state machine of the group. An entry is `u8 version | u53 run | u53 mark | update*`. `run` is the id of the
 * process that wrote it: this process has its own updates in memory already. All later writes of this node have timestamps after
 * `mark`. `log-entry` has the form of an entry that is too large for the log.
 *
 * Between the updates are the Paxos requests that the acceptors of this node have handled: `u8 0 | request`. The values that they
 * commit are also there as updates. `u8 0 | u8 0 | u8 isComplete | varint actor` says whether they have bootstrapped, and which
 * actor writes on this node. `u8 255 | varint slot` says that the node no longer stores this slot and has dropped its data. `u8
 * 254 | sized placement` is the placement from here on. No update begins with 0, 254 or 255.
 *
 * A snapshot begins with a chunk `u8 version | u53 index | u53 term | u53 mark`. The other chunks are updates.
 */
export class CrdtMachine implements StateMachine<void> {
  readonly protocol = 'redis'
  readonly commandVersion = 1
  readonly pending: StateMachine<void>['pending'] = { operations: 0, bytes: 0 }
  readonly leaderTasks = undefined
  /** Unused, because the group has only one replica. */
  readonly digest = 0
  appliedIndex = 0
  appliedTerm = 0
  readonly #data: CrdtMap
  readonly #clock: HybridClock
  readonly #run: number
  readonly #acceptors: SlotAcceptors
  readonly #writer: Writer
  readonly #placed: CrdtMachineParts['placed']
  readonly #followLog: CrdtMachineParts['followLog']
  readonly #parts = new EntryParts()

  /** `clock` learns the timestamps of everything that was stored. */
  constructor({ data, clock, run, acceptors, writer, placed, followLog }: CrdtMachineParts) {
    this.#followLog = followLog
    this.#placed = placed
    this.#data = data
    this.#writer = writer
    this.#acceptors = acceptors
    this.#clock = clock
    this.#run = run
  }

  get usedBytes(): number {
    return this.#data.usedBytes
  }

  apply({ index, term, command }: CommittedCommand): void {
    const entry = command[0] === partVersion ? this.#parts.add(command, this.#run) : command
    if (entry !== undefined) this.#applyEntry(new ByteReader(entry))
    this.applyNothing({ index, term })
  }

  #applyEntry(reader: ByteReader): void {
    this.#parts.clear()
    requireVersion(reader.u8())
    const run = reader.u53()
    this.#learn(reader.u53())
    if (run !== this.#run) this.#merge(reader)
  }

  /**
   * Call it when the log of earlier processes is applied. It drops an entry that still lacks parts, which was never acknowledged.
   */
  endReplay(): void {
    this.#parts.clear()
  }

  applyNothing({ index, term }: { index: number; term: number }): void {
    this.appliedIndex = index
    this.appliedTerm = term
  }

  takeBatch(): undefined {
    return undefined
  }

  flushed(): void {}

  maintain(): boolean {
    return false
  }

  openSnapshot(): SnapshotSource {
    const { appliedIndex, appliedTerm } = this
    const head = snapshotHead({ index: appliedIndex, term: appliedTerm, mark: this.#clock.last })
    const lacksParts = !this.#parts.isEmpty
    const updates = allUpdates(this.#data)
    const requests = this.#acceptors.requests()
    let [isFirst, hasMark] = [true, false]
    let isDurable: (() => boolean) | undefined
    let large: Uint8Array | undefined
    // One buffer for all chunks, and copies that the reader frees: garbage would count against the memory budget.
    const chunk = new ByteWriter(chunkBytes)
    return {
      appliedIndex,
      appliedTerm,
      next: () => {
        // The snapshot would replace log entries whose changes are not in the data yet.
        if (lacksParts) throw new QuorateError('no-leader', 'an entry in several parts is being replayed')
        if (isFirst) {
          isFirst = false
          return head
        }
        if (large !== undefined) {
          const update = large
          large = undefined
          return update
        }
        chunk.reset()
        if (!hasMark) writeMemberState(chunk, this.#acceptors, this.#writer)
        if (!hasMark && this.#placed.placement.version > 0) writePlacement(chunk, this.#placed.placement)
        hasMark = true
        while (chunk.size < chunkBytes) {
          const next = updates.next()
          if (next.done !== true) {
            const before = chunk.size
            writeUpdate(chunk, next.value)
            if (before === 0 || chunk.size - before < sharedUpdateBytesMax) continue
            // A large update gets its own chunk: together with others it could exceed the 16 MiB of one.
            large = chunk.view().slice(before)
            return chunk.view().slice(0, before)
          }
          const request = requests.next()
          if (request.done === true) break
          writePaxosRequest(chunk, request.value)
        }
        return chunk.size === 0 ? undefined : chunk.copy()
      },
      givesChunks: true,
      // The chunks can hold half of a change, such as a renamed key under neither name. The snapshot counts once the log has the
      // rest.
      isLogged: () => {
        isDurable ??= this.#followLog()
        return isDurable()
      },
      done: () => undefined,
    }
  }

  beginRestore(): SnapshotSink {
    let isFirst = true
    return {
      write: (chunk) => {
        const reader = new ByteReader(chunk)
        if (isFirst) {
          requireVersion(reader.u8())
          this.applyNothing({ index: reader.u53(), term: reader.u53() })
          this.#learn(reader.u53())
        }
        isFirst = false
        this.#merge(reader)
      },
      finish: () => undefined,
    }
  }

  #merge(reader: ByteReader): void {
    while (reader.remaining > 0) {
      if (reader.peek() === paxosRequest) {
        this.#readPaxosRequest(reader)
        continue
      }
      if (reader.peek() === droppedSlot) {
        reader.u8()
        const slot = reader.varint()
        if (slot >= slotCount) throw new QuorateError('frame-malformed', 'a dropped slot does not exist')
        this.#data.drop(slot)
        continue
      }
      if (reader.peek() === placementMark) {
        reader.u8()
        const placement = decodePlacement(reader.sized())
        // Only a later version counts, because the snapshot can be newer than this entry.
        if (placement.version > this.#placed.placement.version) this.#placed.placement = placement
        continue
      }
      const update = readUpdate(reader)
      this.#data.merge(update)
      for (const { through } of update.register.seen) this.#learn(through)
      this.#writer.learn(update.register.seen)
    }
  }

  /**
   * Replays a Paxos request or the member's state. A committed value is not merged again: it may have been deleted since, and its
   * tombstone collected.
   */
  #readPaxosRequest(reader: ByteReader): void {
    reader.u8()
    if (reader.peek() !== stateMark) {
      this.#acceptors.handle(readRequest(reader))
      return
    }
    reader.u8()
    this.#acceptors.isBootstrapped = reader.u8() === 1
    this.#writer.actor = reader.varint()
  }

  #learn(timestamp: Timestamp): void {
    this.#clock.accept(timestamp, Number.POSITIVE_INFINITY)
  }
}

/** The first chunk of a snapshot. */
export function snapshotHead({
  index,
  term,
  mark,
}: {
  index: number
  term: number
  mark: Timestamp
}): Uint8Array {
  const head = new ByteWriter(25)
  head.u8(formatVersion)
  head.u53(index)
  head.u53(term)
  head.u53(mark)
  return head.copy()
}

export function writePaxosRequest(writer: ByteWriter, request: SlotRequest): void {
  writer.u8(paxosRequest)
  writeRequest(writer, request)
}

export function writeMemberState(
  writer: ByteWriter,
  { isBootstrapped }: Pick<SlotAcceptors, 'isBootstrapped'>,
  { actor }: Pick<Writer, 'actor'>,
): void {
  writer.u8(paxosRequest)
  writer.u8(stateMark)
  writer.u8(isBootstrapped ? 1 : 0)
  writer.varint(actor)
}

export function writePlacement(writer: ByteWriter, placement: Placement): void {
  writer.u8(placementMark)
  writer.sized(encodePlacement(placement))
}

export function writeDroppedSlot(writer: ByteWriter, slot: number): void {
  writer.u8(droppedSlot)
  writer.varint(slot)
}

export function writeEntryHead(writer: ByteWriter, run: number, mark: Timestamp): void {
  writer.u8(formatVersion)
  writer.u53(run)
  writer.u53(mark)
}

function requireVersion(version: number): void {
  if (version === formatVersion) return
  throw new QuorateError('frame-malformed', `shared data of version ${version} needs a newer build`)
}

function* allUpdates(data: CrdtMap): Generator<Update, void, void> {
  for (let slot = 0; slot < slotCount; slot++) {
    for (const update of data.updatesOf(slot)) yield* withoutLargeSiblings(update)
  }
}
