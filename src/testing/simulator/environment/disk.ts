/**
 * A disk in memory that fails like a real one. A seed decides how.
 *
 * The disk has two layers. Programs read the *cache*. A power cut leaves only the *medium*. A write, truncation, creation,
 * rename or removal changes the cache when its operation completes. These operations make changes durable:
 * - `sync`: the writes and truncations of the file that completed before the sync began
 * - a write to a file opened with `durableWrites`: this write and all earlier changes of the file
 * - `preallocate`: the size and all earlier changes of the file
 * - `syncDirectory`: the names in the directory that were created, renamed or removed before it began
 * - `makeDirectory`: the names that it created
 *
 * `crash()` cuts the power. Each 512-byte sector of a file then holds one of its pending versions, and the file has one of its
 * pending sizes. The changes of names in a directory survive up to some point, or any subset of them survives. A synced file
 * may therefore vanish if its directory was not synced, a rename may be undone, and a removed file may return. Running
 * operations took effect or did not. `kill()` ends only the process: the cache stays, and a later power cut can still lose it.
 * After both, operations of the old process never resolve, neither on its files nor on the disks it got from `mount()`.
 *
 * Faults:
 * - `failNext`, `errorChance`: operations fail
 * - `bytesMax`: the disk is full at this size
 * - `rot`: bits flip
 * - `setLatency`, `hang`: operations are slow or do not end
 * - `strayNext`: a write is lost or lands in the wrong place
 * - `haltAt`: the power fails at the k-th operation, for tests that try every one
 *
 * A failed sync or durable write leaves the pages marked as clean, as Linux does. Some of their data is on the medium, and the
 * rest never reaches it; later syncs succeed, and the cache still shows everything. The program must stop then. If it writes or
 * syncs the file again, `misuse` records that, and tests expect `misuse` to be empty.
 *
 * A stray write looks durable and the cache shows it, but the medium does not have it; a power cut reveals that. It goes astray
 * only once a later write to the same file is durable. Before that, a power cut finds the write in its place, because a node
 * cannot detect the loss of its very last write (docs/internals/design/storage.md).
 *
 * Assertions reject programs for which a real disk would return garbage: bytes that change during their write, simultaneous
 * writes to the same bytes, use after close.
 *
 * Without a scheduler, operations complete within promise jobs. Unit tests can then try every crash point:
 *
 *   for (let k = 1; ; k++) {
 *     const disk = createSimulatedDisk({ random: new SeededRandom(k) })
 *     disk.haltAt(k)
 *     const outcome = await Promise.race([workload(disk).then(() => 'done'), disk.halted])
 *     disk.crash()
 *     await checkRecovery(disk)
 *     if (outcome === 'done') break
 *   }
 */

import type { Disk, DiskFile, OpenOptions } from '../../../base/io/index.ts'
import { assert, isQuorateError, QuorateError, type SeededRandom } from '../../../base/util/index.ts'
import { checkOptions } from '../../../sdk/api/index.ts'
import {
  type DiskAction,
  type DiskFileHost,
  type DiskOperation,
  type DiskProcess,
  openDiskFile,
} from './disk-file.ts'
import type { FileNode, Survival } from './disk-nodes.ts'
import { DiskTree } from './disk-tree.ts'
import type { Scheduler } from './scheduler.ts'

export { type DiskOperation, diskOperations } from './disk-file.ts'

/** Operations that write to the medium. */
export const durableOperations: ReadonlySet<DiskOperation> = new Set([
  'sync',
  'write',
  'syncDirectory',
  'makeDirectory',
  'preallocate',
])

/** Operations that may find the disk full. */
export const growingOperations: readonly DiskOperation[] = [
  'open',
  'makeDirectory',
  'rename',
  'syncDirectory',
  'write',
  'sync',
  'truncate',
  'preallocate',
]

/** Returns the duration of an operation in milliseconds. `isDurable`: it writes to the medium before it resolves. */
export type DiskLatency = (operation: DiskOperation, bytes: number, isDurable: boolean) => number

export interface SimulatedDiskOptions {
  readonly random: SeededRandom
  /** Default: none. Operations then complete within promise jobs. */
  readonly scheduler?: Scheduler
  /** Default: a solid-state disk with jitter. */
  readonly latency?: DiskLatency
  readonly faults?: DiskFaults
}

export interface DiskFaults {
  /** Probability that an operation of this kind fails with `disk-failed`. */
  readonly errorChance?: Partial<Record<DiskOperation, number>>
  /** Upper limit for the bytes of all files. An operation that would exceed it fails with `disk-full`. */
  readonly bytesMax?: number
}

export interface SimulatedDisk extends Disk {
  /**
   * Returns a disk for one process. It is dead after the next `crash` or `kill`; the methods of this object keep working.
   * `deliver` runs the continuation of each operation, at once or, if the process is paused, later.
   */
  mount(deliver?: (callback: () => void) => void): Disk
  /** Cuts the power. `survival` decides about changes that were not durable: some of them, none or all survive. */
  crash(survival?: Survival): void
  /** Ends the process. The operating system and its cache stay intact. */
  kill(): void

  /**
   * Fails the `nth` operation of this kind (1: the next one), if given only on paths that contain `path`. After `disk-full` the
   * program may write to the same file again.
   */
  failNext(failure: DiskFailure): void
  /** Blocks operations of these kinds (default: all), including running ones, until `resume`. */
  hang(operations?: ReadonlySet<DiskOperation>): void
  resume(): void
  /** Makes the `nth` write from now on go astray: it is lost, or it overwrites another place of this disk. */
  strayNext(kind: StrayKind, nth: number, onStray?: () => void): void
  setFaults(faults: DiskFaults): void
  setLatency(latency: DiskLatency): void
  /** Ends `failNext`, `setFaults`, `setLatency`, `hang` and a pending `strayNext`. Damage that was done stays. */
  clearFaults(): void
  /** Removes all files and a pending `strayNext`, as if the disk was replaced. No process may use the disk. */
  wipe(): void
  /** Copies the current contents for a later `restore`. No process may use the disk. */
  copy(): DiskCopy
  /** Replaces the contents by those of `copy`, all of them durable. No process may use the disk. */
  restore(copy: DiskCopy): void
  /** Flips one bit in each byte of [first, end), on the medium and in the cache. */
  rot(path: string, range: { first: number; end: number }): void

  /** Cuts the power when the k-th operation of this disk (counted from 1) has begun. Nothing resolves from then on. */
  haltAt(operation: number): void
  /** Resolves when `haltAt` has struck. After `crash` or `kill` the disk works again, and this is a new promise. */
  readonly halted: Promise<'halted'>
  /** Number of operations that have begun on this disk. */
  readonly operationCount: number
  /** Number of operations of one kind that have begun on this disk. */
  countOf(operation: DiskOperation): number
  /** Descriptions of writes and syncs to a file after one of them had failed. */
  readonly misuse: readonly string[]
  /** Bytes of all files, as `bytesMax` counts them. */
  readonly usedBytes: number
  /** Number of files that the current process has open. */
  readonly openFiles: number

  /** The bytes that surely survive a power cut. Undefined if the name of the file is not durable. */
  durableBytes(path: string): Uint8Array | undefined
  /** The bytes that programs read. Undefined if the file does not exist. */
  cachedBytes(path: string): Uint8Array | undefined
  /** Sorted paths of all files in one layer. */
  paths(layer: 'durable' | 'cached'): string[]
}

export function createSimulatedDisk(options: SimulatedDiskOptions): SimulatedDisk {
  checkOptions('createSimulatedDisk', options, ['random', 'scheduler', 'latency', 'faults'])
  return new MemoryDisk(options)
}

export interface DiskFailure {
  readonly operation: DiskOperation
  readonly nth?: number
  readonly path?: string
  /** Default: `disk-failed`. */
  readonly code?: 'disk-failed' | 'disk-full'
}

export type StrayKind = 'lost' | 'misdirected'

/** The contents of a disk, as made by `SimulatedDisk.copy`. */
export type DiskCopy = DiskTree

interface InFlight {
  /** Applies the operation, or part of it, when the process or the power ends. */
  readonly interrupt: () => void
}

interface Failure {
  readonly failure: DiskFailure
  left: number
}

interface Hang {
  readonly operations: ReadonlySet<DiskOperation> | undefined
  /** Functions that let the blocked operations continue. */
  readonly waiting: (() => void)[]
}

class MemoryDisk implements SimulatedDisk {
  readonly #random: SeededRandom
  readonly #scheduler: Scheduler | undefined
  readonly #healthyLatency: DiskLatency
  #latency: DiskLatency
  #faults: DiskFaults
  #failures: Failure[] = []
  #tree = new DiskTree()
  readonly #fileHost: DiskFileHost
  readonly #inFlight = new Set<InFlight>()
  #process: DiskProcess = newProcess()
  #hang: Hang | undefined
  #stray: { readonly kind: StrayKind; left: number; readonly onStray: () => void } | undefined
  #haltAt = Number.POSITIVE_INFINITY
  #isHalted = false
  #halted = Promise.withResolvers<'halted'>()
  readonly #counts = new Map<DiskOperation, number>()
  readonly misuse: string[] = []
  operationCount = 0

  constructor(options: SimulatedDiskOptions) {
    this.#random = options.random
    this.#scheduler = options.scheduler
    this.#healthyLatency = options.latency ?? solidStateLatency(options.random.fork())
    this.#latency = this.#healthyLatency
    this.#faults = options.faults ?? {}
    this.#fileHost = {
      random: this.#random,
      misuse: this.misuse,
      perform: (process, action) => this.#perform(process, action),
      freeBytes: () => this.#freeBytes(),
      written: (file) => this.#written(file),
      note: (value) => this.#scheduler?.note(value),
    }
  }

  // ---- operations of the current process ----

  open(path: string, options: OpenOptions): Promise<DiskFile> {
    return this.mount().open(path, options)
  }
  list(directory: string): Promise<string[]> {
    return this.mount().list(directory)
  }
  exists(path: string): Promise<boolean> {
    return this.mount().exists(path)
  }
  makeDirectory(path: string): Promise<void> {
    return this.mount().makeDirectory(path)
  }
  rename(from: string, to: string): Promise<void> {
    return this.mount().rename(from, to)
  }
  remove(path: string): Promise<void> {
    return this.mount().remove(path)
  }
  removeTree(path: string): Promise<void> {
    return this.mount().removeTree(path)
  }
  syncDirectory(path: string): Promise<void> {
    return this.mount().syncDirectory(path)
  }
  freeBytes(path: string): Promise<number> {
    return this.mount().freeBytes(path)
  }

  mount(deliver?: (callback: () => void) => void): Disk {
    const process = this.#process
    if (deliver !== undefined) process.deliver = deliver
    const tree = this.#tree
    const run = <T>(action: DiskAction<T>): Promise<T> => this.#perform(process, action)
    return {
      open: (path, options) => {
        const effect = (): DiskFile => {
          const file = options.create ? tree.createFile(path) : tree.file(path)
          return openDiskFile(this.#fileHost, process, file, { ...options, path })
        }
        return run({ operation: 'open', path, effect, needsSpace: options.create })
      },
      list: (path) =>
        run({ operation: 'list', path, effect: () => [...tree.directory(path).cache.keys()].sort() }),
      exists: (path) =>
        run({ operation: 'exists', path, effect: () => tree.find(path, 'cache') !== undefined }),
      makeDirectory: (path) =>
        run({ operation: 'makeDirectory', path, effect: () => tree.makeDirectory(path) }),
      rename: (from, to) => run({ operation: 'rename', path: from, effect: () => tree.rename(from, to) }),
      remove: (path) => run({ operation: 'remove', path, effect: () => tree.remove(path) }),
      removeTree: (path) => run({ operation: 'removeTree', path, effect: () => tree.removeTree(path) }),
      syncDirectory: (path) => {
        // Changes that complete during the sync are not part of it.
        const node = tree.find(path, 'cache')
        const end = node?.kind === 'directory' ? node.changeEnd : 0
        const effect = (): void => tree.directory(path).flush(end)
        return run({ operation: 'syncDirectory', path, effect })
      },
      freeBytes: (path) => run({ operation: 'freeBytes', path, effect: () => this.#freeBytes() }),
    }
  }

  // ---- power cuts and killed processes ----

  crash(survival: Survival = 'chance'): void {
    this.#endProcess(survival)
    this.#tree.powerCut(this.#random, survival)
  }

  kill(): void {
    this.#endProcess('chance')
  }

  #endProcess(survival: Survival): void {
    this.#process.isAlive = false
    this.#process = newProcess()
    for (const operation of this.#inFlight) {
      const happens = survival === 'chance' ? this.#random.chance(0.5) : survival === 'everything'
      if (happens) operation.interrupt()
    }
    this.#inFlight.clear()
    if (this.#isHalted) this.#halted = Promise.withResolvers()
    this.#isHalted = false
    this.#haltAt = Number.POSITIVE_INFINITY
  }

  // ---- faults ----

  failNext(failure: DiskFailure): void {
    this.#failures.push({ failure, left: failure.nth ?? 1 })
  }

  hang(operations?: ReadonlySet<DiskOperation>): void {
    this.resume()
    this.#hang = { operations, waiting: [] }
  }

  resume(): void {
    const waiting = this.#hang?.waiting ?? []
    this.#hang = undefined
    for (const end of waiting) {
      if (this.#scheduler === undefined) end()
      else this.#scheduler.after(0, end)
    }
  }

  strayNext(kind: StrayKind, nth: number, onStray: () => void = () => undefined): void {
    this.#stray = { kind, left: nth, onStray }
  }

  setFaults(faults: DiskFaults): void {
    this.#faults = faults
  }

  setLatency(latency: DiskLatency): void {
    this.#latency = latency
  }

  clearFaults(): void {
    this.#failures = []
    this.#faults = {}
    this.#latency = this.#healthyLatency
    this.#stray = undefined
    this.resume()
  }

  wipe(): void {
    assert(this.#inFlight.size === 0, 'no process uses a disk that is wiped')
    this.#tree = new DiskTree()
    this.#stray = undefined
  }

  copy(): DiskCopy {
    assert(this.#inFlight.size === 0, 'no process uses a disk that is copied')
    return this.#tree.clone()
  }

  restore(copy: DiskCopy): void {
    assert(this.#inFlight.size === 0, 'no process uses a disk that is replaced')
    this.#tree = copy.clone()
  }

  rot(path: string, range: { first: number; end: number }): void {
    const file = this.#tree.file(path)
    assert(range.first < range.end && range.end <= file.cache.size, 'rot lies inside the file')
    const bits = new Uint8Array(range.end - range.first)
    for (let i = 0; i < bits.length; i++) bits[i] = 1 << this.#random.between(0, 8)
    for (const layer of [file.cache, file.durable]) {
      const bytes = new Uint8Array(bits.length)
      const count = layer.read(range.first, bytes)
      for (let i = 0; i < count; i++) bytes[i] = (bytes[i] as number) ^ (bits[i] as number)
      if (count > 0) layer.write(range.first, bytes.subarray(0, count))
    }
  }

  haltAt(operation: number): void {
    assert(operation > this.operationCount, 'the operation has not begun yet')
    this.#haltAt = operation
  }

  get halted(): Promise<'halted'> {
    return this.#halted.promise
  }

  // ---- inspection ----

  countOf(operation: DiskOperation): number {
    return this.#counts.get(operation) ?? 0
  }

  get openFiles(): number {
    return this.#process.openFiles
  }

  durableBytes(path: string): Uint8Array | undefined {
    const node = this.#tree.find(path, 'durable')
    return node?.kind === 'file' ? node.durable.toBytes() : undefined
  }

  cachedBytes(path: string): Uint8Array | undefined {
    const node = this.#tree.find(path, 'cache')
    return node?.kind === 'file' ? node.cache.toBytes() : undefined
  }

  get usedBytes(): number {
    return this.#tree.usedBytes
  }

  paths(layer: 'durable' | 'cached'): string[] {
    return this.#tree.paths(layer)
  }

  // ---- operations ----

  #freeBytes(): number {
    const { bytesMax } = this.#faults
    return bytesMax === undefined ? unlimitedBytes : Math.max(0, bytesMax - this.usedBytes)
  }

  async #perform<T>(process: DiskProcess, action: DiskAction<T>): Promise<T> {
    if (!process.isAlive) return never()
    this.operationCount++
    this.#counts.set(action.operation, this.countOf(action.operation) + 1)
    if (this.operationCount >= this.#haltAt && !this.#isHalted) {
      this.#isHalted = true
      this.#halted.resolve('halted')
    }
    const failure = this.#failureOf(action)
    const entry: InFlight = {
      interrupt: () => {
        try {
          if (action.interrupted === undefined) action.effect()
          else action.interrupted()
        } catch (error) {
          if (!isQuorateError(error)) throw error
        }
      },
    }
    this.#inFlight.add(entry)
    await this.#delay(process, action)
    while (this.#isHanging(action)) await this.#untilResumed(process)
    if (!process.isAlive || this.#isHalted) return never()
    this.#inFlight.delete(entry)
    if (failure !== undefined) {
      action.failed?.()
      const code = failure.code ?? 'disk-failed'
      const cause = code === 'disk-failed' ? 'input/output error' : 'no space'
      throw new QuorateError(code, `${action.operation} of ${action.path} failed: ${cause}`)
    }
    return action.effect()
  }

  #isHanging({ operation }: DiskAction<unknown>): boolean {
    return this.#hang !== undefined && this.#hang.operations?.has(operation) !== false
  }

  #untilResumed(process: DiskProcess): Promise<void> {
    return new Promise((resolve) => {
      this.#hang?.waiting.push(() => process.deliver(resolve))
    })
  }

  /** Called after each write to the cache. The write may be the one that goes astray. */
  #written(file: FileNode): void {
    const stray = this.#stray
    if (stray === undefined || --stray.left > 0) return
    this.#stray = undefined
    stray.onStray()
    const bytes = file.loseNewest()
    if (stray.kind === 'lost') return
    const victims = this.#tree.paths('durable').flatMap((path) => {
      const node = this.#tree.find(path, 'durable')
      return node?.kind === 'file' && node.durable.size > 0 ? [node] : []
    })
    if (victims.length > 0) this.#random.pick(victims).overwrite(bytes, this.#random)
  }

  #delay(process: DiskProcess, action: DiskAction<unknown>): Promise<void> {
    const scheduler = this.#scheduler
    if (scheduler === undefined) return Promise.resolve()
    const isDurable =
      action.isDurable ?? (action.operation !== 'write' && durableOperations.has(action.operation))
    const delayMs = this.#latency(action.operation, action.bytes ?? 0, isDurable)
    return new Promise((resolve) => {
      scheduler.after(delayMs, () => process.deliver(resolve))
    })
  }

  #failureOf(action: DiskAction<unknown>): DiskFailure | undefined {
    for (const planned of this.#failures) {
      const { failure } = planned
      if (failure.operation !== action.operation) continue
      if (failure.path !== undefined && !action.path.includes(failure.path)) continue
      if (failure.code === 'disk-full' && action.needsSpace === false) continue
      planned.left--
      if (planned.left > 0) continue
      this.#failures = this.#failures.filter((other) => other !== planned)
      return failure
    }
    const { operation } = action
    const chance = this.#faults.errorChance?.[operation] ?? 0
    return chance > 0 && this.#random.chance(chance) ? { operation } : undefined
  }
}

function newProcess(): DiskProcess {
  return { isAlive: true, openFiles: 0, deliver: (callback) => callback() }
}

/** Result of `freeBytes` without a limit. */
const unlimitedBytes = 2 ** 40

/** Returns a promise that never settles, as the result for a dead process. */
function never(): Promise<never> {
  return new Promise(() => undefined)
}

/** Latency of a good local disk: 20 us for a read, 30 us for a write to the cache, 120 us to the medium, and 500 MB/s. */
export function solidStateLatency(random: SeededRandom): DiskLatency {
  return (operation, bytes, isDurable) => {
    const base = isDurable ? 0.12 : operation === 'read' ? 0.02 : 0.03
    // One operation in a hundred waits for internal work of the disk.
    const pause = random.chance(0.01) ? 5 * random.unit() : 0
    return base * (0.8 + 0.6 * random.unit()) + bytes / 500_000 + pause
  }
}
