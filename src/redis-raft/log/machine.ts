import {
  assert,
  ByteReader,
  ByteWriter,
  concatBytes,
  copyBytes,
  finish,
  QuorateError,
  type Steps,
} from '../../base/util/index.ts'
import { readList, writeList } from '../../redis/codec/index.ts'
import type { Dataset, Moment } from '../../redis/dataset/index.ts'
import type { ShardStart } from '../../redis/slots/index.ts'
import { slotCount } from '../../redis/structures/index.ts'
import type {
  CommittedCommand,
  SnapshotSink,
  SnapshotSource,
  Split,
  StateMachine,
} from '../../replication/groups/index.ts'
import {
  type CallResult,
  headOf,
  isNextPart,
  type Notice,
  type PartHead,
  recordsOf,
  splitIn,
} from './entry.ts'
import type { LogPosition } from './unit-reader.ts'

/** The uncommitted effects in the dataset of a node that leads, or has led. */
export interface Speculation {
  readonly term: number
  /** The number of commit units with uncommitted effects, including the unit that is still open. */
  readonly unitCount: number
  /** Reports that the oldest of these units is committed. */
  committed(): void
  /** Undoes the effects. `isLost`: they are known to be in no log. Otherwise a snapshot may have replaced their entries. */
  rollBack(isLost: boolean): void
}

/** Receives the events of the log. Its methods are called while an entry is applied, and must not use the dataset. */
export interface LogListener {
  /** Called when a term begins: all entries of earlier terms that will ever be committed are applied. */
  termBegan(term: number): void
  /** Called when a snapshot replaces the state, so the notices and results of some entries may never come. */
  skipped(): void
  notice(notice: Notice): void
  result(result: CallResult): void
  /** Called after each commit unit, with its time. */
  applied(timeMs: number): void
  /** Called when the shard has given slots to a child. */
  hasSplit?(): void
}

/** What a shard knows of its slots. */
interface ShardSlots {
  /** The exclusive end of the shard's slots. It is `slotCount` for a shard that has no parent and has never split. */
  readonly end: number
  readonly children: readonly ShardStart[]
}

type Position = Pick<SnapshotHead, 'index' | 'term'>

interface SnapshotHead {
  readonly index: number
  readonly term: number
  readonly sequence: number
  readonly unitCount: number
  readonly timeMs: number
  readonly digest: number
  readonly slots: ShardSlots
}

const snapshotVersion = 1
/** Small keys fill a chunk of this size in half a millisecond. During a snapshot, a write waits for one chunk in each turn. */
const snapshotChunkSize = 16 * 1024
const chunkKinds = { head: 1, effects: 2, part: 3, end: 4, slots: 5 } as const
const ignore = (): void => undefined
const noListener = { termBegan: ignore, skipped: ignore, notice: ignore, result: ignore, applied: ignore }
const allSlots: ShardSlots = { end: slotCount, children: [] }
const newHead = { sequence: 0, unitCount: 0, timeMs: 0, digest: 0, slots: allSlots }

/**
 * The state machine of the group.
 *
 * A snapshot is fuzzy: it is read while the data changes. Replaying the log from its index gives the exact state as soon as the
 * replay has passed the moment at which the snapshot ended.
 *
 * Each chunk begins with its kind. The head is `u8 version | u53 index | u53 term | varint sequence | u53 unitCount | u53 time |
 * u32 digest`. A shard may add its slots, `varint end | list of (varint child | varint first)`. Effects and the parts of an
 * incomplete commit unit follow. The end is `u53 exactFrom`.
 */
export class RedisMachine implements StateMachine<void> {
  readonly protocol = 'redis'
  readonly commandVersion = 1
  readonly pending: StateMachine<void>['pending'] = { operations: 0, bytes: 0 }
  readonly leaderTasks = undefined
  appliedIndex = 0
  appliedTerm = 0
  digest = 0
  /** The sequence of the last part of `appliedTerm` that has taken effect. */
  sequence = 0
  /** The time of the last commit unit. */
  timeMs = 0
  /** Rises whenever the log changes the dataset. A read that has paused must not go on then. */
  changeCount = 0
  /** True if this replica's checksum after the last commit unit differs from the leader's. */
  hasDiverged = false
  speculation: Speculation | undefined
  slots: ShardSlots = allSlots
  /** Callbacks that get the parts of each commit unit when it is applied. The parts are valid only during the call. */
  readonly followers: Set<(parts: readonly Uint8Array[]) => void> = new Set()
  readonly #dataset: Dataset
  readonly #listener: LogListener
  /** The parts so far of the commit unit that is incomplete. */
  #parts: Uint8Array[] = []
  #unitCount = 0
  /** After a fuzzy snapshot, the dataset may show later commit units in part, until `#unitCount` reaches this number. */
  #exactFrom = 0
  #isApplying = false
  /** The moment of the dataset before the commit unit that is being applied. */
  #unitStart: Moment | undefined
  #isRestoring = false
  #rollBackCount = 0
  #split: Split | undefined

  constructor(dataset: Dataset, listener: LogListener = noListener) {
    this.#dataset = dataset
    this.#listener = listener
  }

  /** Whether the dataset is the result of a prefix of the committed log. */
  get isExact(): boolean {
    return this.isAtRest && this.#unitCount >= this.#exactFrom
  }

  /** Whether the dataset shows no commit unit in part. Unlike `isExact`, it allows uncommitted effects. */
  get isWhole(): boolean {
    return !this.#isApplying && !this.#isRestoring && this.#unitCount >= this.#exactFrom
  }

  /** Whether nobody is changing the dataset, and it has no uncommitted effects. */
  get isAtRest(): boolean {
    return !this.#isApplying && !this.#isRestoring && this.speculation === undefined
  }

  /** Whether a script has paused after a change, which it may still undo. */
  get hasOpenChanges(): boolean {
    return this.#dataset.hasOpenChanges
  }

  /** The position of the last applied entry. Undefined within a commit unit, and while a snapshot is installed. */
  get position(): LogPosition | undefined {
    if (this.#parts.length > 0 || this.#isRestoring) return undefined
    return { index: this.appliedIndex, term: this.appliedTerm, sequence: this.sequence }
  }

  apply(command: CommittedCommand): void {
    finish(this.applyInSteps(command))
  }

  applyInSteps({ index, term, command }: CommittedCommand): undefined | Steps<void> {
    this.#enter(term)
    const child = splitIn(command)
    if (child !== undefined) return this.#applySplit(child, index)
    const head = headOf(command)
    if (isNextPart(head, term, this.sequence)) {
      if (head.isFirst) this.#parts = []
      if (head.isLast) return this.#applyUnit([...this.#parts, command], head, index)
      this.#parts.push(copyBytes(command))
      this.sequence++
    }
    this.appliedIndex = index
    return undefined
  }

  applyNothing({ index, term }: { index: number; term: number }): void {
    this.#enter(term)
    this.appliedIndex = index
  }

  /**
   * Undoes the speculation. `isLost` says that its entries cannot be committed any more. Entries that are committed after a
   * rollback are applied as on a follower.
   */
  rollBack(isLost: boolean): void {
    if (this.speculation === undefined) return
    this.speculation.rollBack(isLost)
    this.speculation = undefined
    this.#voidReaders()
  }

  /** Call it when the replica has ended. The reads and images that have paused then fail instead of going on. */
  abandon(): void {
    this.rollBack(false)
    this.#voidReaders()
  }

  #voidReaders(): void {
    this.#rollBackCount++
    this.changeCount++
  }

  #enter(term: number): void {
    if (term === this.appliedTerm) return
    this.rollBack(true)
    this.appliedTerm = term
    this.sequence = 0
    this.#parts = []
    this.#listener.termBegan(term)
  }

  /**
   * Applies a complete commit unit. If a speculation has outlived `#enter`, it is of this term, and the dataset already has the
   * effects.
   */
  *#applyUnit(parts: readonly Uint8Array[], head: PartHead, index: number): Steps<void> {
    const { speculation } = this
    assert(speculation === undefined || speculation.term === head.term, 'a speculation ends with its term')
    this.#isApplying = speculation === undefined
    if (this.#isApplying) this.changeCount++
    this.#unitStart = this.#dataset.committed
    for (const record of recordsOf(parts)) {
      if ('result' in record) this.#listener.result(record.result)
      else if ('notice' in record) this.#listener.notice(record.notice)
      else if (speculation === undefined) this.#dataset.apply(record.effects)
      if (parts.length > 1 || 'notice' in record || (speculation === undefined && 'effects' in record)) yield
    }
    this.#isApplying = false
    this.#unitStart = undefined
    this.#parts = []
    this.#unitCount++
    this.sequence++
    this.appliedIndex = index
    this.timeMs = head.timeMs
    const checksum = this.isExact ? this.#dataset.checksum : head.checksum
    this.hasDiverged = checksum !== head.checksum
    this.digest = (Math.imul(this.digest, 31) + checksum) >>> 0
    for (const follower of this.followers) follower(parts)
    speculation?.committed()
    this.#listener.applied(head.timeMs)
  }

  /** Gives the slots from `child.first` on to the child. A split that was proposed twice finds them gone, and does nothing. */
  *#applySplit(child: ShardStart, index: number): Steps<void> {
    const { end, children } = this.slots
    if (child.first < end) {
      this.rollBack(true)
      assert(this.#dataset.pendingBytes === 0, 'a child gets only committed data')
      this.#voidReaders()
      this.#isApplying = true
      const data = yield* this.#dataset.detach(child.first)
      this.#isApplying = false
      // An image may have begun between the steps.
      this.#voidReaders()
      this.#parts = []
      this.sequence++
      this.slots = { end: child.first, children: [...children, child] }
      this.digest = (Math.imul(this.digest, 31) + this.#dataset.checksum) >>> 0
      const head = { ...newHead, timeMs: this.timeMs, digest: this.digest, slots: { end, children: [] } }
      this.#split = {
        child: child.group,
        chunks: (position) => snapshotChunks({ ...head, ...position }, [], data.chunks(), () => 0),
        handOver: (machine, position) => {
          assert(machine instanceof RedisMachine, 'the child of a shard is a shard')
          const sink = machine.beginRestore()
          for (const chunk of snapshotChunks({ ...head, ...position }, [], [], () => 0)) sink.write(chunk)
          data.moveTo(machine.#dataset)
          sink.finish()
        },
        release: () => data.release(),
      }
      this.#listener.hasSplit?.()
    }
    this.appliedIndex = index
  }

  takeSplit(): Split | undefined {
    const split = this.#split
    this.#split = undefined
    return split
  }

  takeBatch(): undefined {
    return undefined
  }

  flushed(): void {}

  /**
   * Does a step of background work. Dividing the keys after a split asks for no further turn: the snapshots after a split visit
   * all keys, and so do most of that work.
   */
  maintain(): boolean {
    this.#dataset.divideSome()
    return this.#dataset.tidySome()
  }

  get usedBytes(): number {
    return this.#dataset.usedBytes
  }

  openSnapshot(): SnapshotSource {
    const { appliedIndex, appliedTerm, sequence, timeMs, digest, slots } = this
    const rollBackCount = this.#rollBackCount
    let exactFrom = Number.POSITIVE_INFINITY
    const head = {
      index: appliedIndex,
      term: appliedTerm,
      sequence,
      unitCount: this.#unitCount,
      timeMs,
      digest,
      slots,
    }
    const data = this.#dataset.snapshot(snapshotChunkSize, this.#unitStart)
    const chunks = snapshotChunks(head, [...this.#parts], data, () => {
      const uncommitted = this.speculation?.unitCount ?? Number(this.#isApplying)
      exactFrom = Math.max(this.#exactFrom, this.#unitCount + uncommitted)
      return exactFrom
    })
    const assertValid = (): void => {
      if (rollBackCount !== this.#rollBackCount)
        throw new QuorateError('leader-changed', 'the snapshot may contain changes that were rolled back')
    }
    return {
      appliedIndex,
      appliedTerm,
      next: () => {
        assertValid()
        assert(!this.hasOpenChanges, 'a snapshot has no change that a script may still undo')
        return chunks.next().value
      },
      isReadable: () => !this.hasOpenChanges,
      isLogged: () => {
        assertValid()
        return this.#unitCount >= exactFrom
      },
      givesChunks: true,
      done: () => undefined,
    }
  }

  beginRestore(): SnapshotSink {
    this.rollBack(false)
    this.#voidReaders()
    this.#isApplying = false
    this.#unitStart = undefined
    this.#isRestoring = true
    this.hasDiverged = false
    this.#parts = []
    this.slots = allSlots
    this.#dataset.clear()
    this.#listener.skipped()
    return {
      write: (chunk) => this.#restore(chunk),
      finish: () => {
        this.#isRestoring = false
        this.#listener.termBegan(this.appliedTerm)
      },
    }
  }

  #restore(chunk: Uint8Array): void {
    const reader = new ByteReader(chunk)
    const kind = reader.u8()
    if (kind === chunkKinds.effects) this.#dataset.apply(chunk.subarray(1))
    else if (kind === chunkKinds.part) this.#parts.push(copyBytes(chunk.subarray(1)))
    else if (kind === chunkKinds.end) this.#exactFrom = reader.u53()
    else if (kind === chunkKinds.slots)
      this.slots = {
        end: reader.varint(),
        children: readList(reader, () => ({ group: reader.varint(), first: reader.varint() })),
      }
    else if (kind !== chunkKinds.head || reader.u8() !== snapshotVersion)
      throw new QuorateError('format-unsupported', 'this snapshot of Redis data needs a newer build')
    else {
      this.appliedIndex = reader.u53()
      this.appliedTerm = reader.u53()
      this.sequence = reader.varint()
      this.#unitCount = reader.u53()
      this.timeMs = reader.u53()
      this.digest = reader.u32()
    }
  }
}

/** The first snapshot of a new cluster, from the chunks of an image. */
export function restoredSnapshot(position: Position, image: Iterable<Uint8Array>): Iterable<Uint8Array> {
  return snapshotChunks({ ...newHead, ...position }, [], image, () => 0)
}

/** The effects in a chunk of a snapshot, if it has any. */
export function effectsIn(chunk: Uint8Array): Uint8Array | undefined {
  return chunk[0] === chunkKinds.effects ? chunk.subarray(1) : undefined
}

function* snapshotChunks(
  { index, term, sequence, unitCount, timeMs, digest, slots }: SnapshotHead,
  parts: readonly Uint8Array[],
  data: Iterable<Uint8Array>,
  exactFrom: () => number,
): Generator<Uint8Array, undefined, void> {
  const head = new ByteWriter(64)
  head.u8(chunkKinds.head)
  head.u8(snapshotVersion)
  head.u53(index)
  head.u53(term)
  head.varint(sequence)
  head.u53(unitCount)
  head.u53(timeMs)
  head.u32(digest)
  yield head.view()
  if (slots !== allSlots) yield slotsChunk(slots)
  for (const part of parts) yield concatBytes([Uint8Array.of(chunkKinds.part), part])
  for (const effects of data) yield concatBytes([Uint8Array.of(chunkKinds.effects), effects])
  const end = new ByteWriter(16)
  end.u8(chunkKinds.end)
  end.u53(exactFrom())
  yield end.view()
}

function slotsChunk({ end, children }: ShardSlots): Uint8Array {
  const writer = new ByteWriter(64)
  writer.u8(chunkKinds.slots)
  writer.varint(end)
  writeList(writer, children, ({ group, first }) => {
    writer.varint(group)
    writer.varint(first)
  })
  return writer.view()
}
