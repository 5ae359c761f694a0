import { readdir, stat } from 'node:fs/promises'
import type { Disk, Time } from '../../base/io/index.ts'
import { type DiskGauge, diskReserveBytes, diskReserveBytesMax } from '../budget/index.ts'

/** The size of a directory is reused this long while the disk has ample space. */
const ampleReuseMs = 10_000
/** In any case it is reused this many times as long as it took to measure. */
const reuseFactor = 10

/** Measures what the node may still write: the free space of the file system, or the rest of `--disk-budget` if that is less. */
export function createDiskGauge(
  config: {
    readonly dataDirectory: string
    readonly diskBudgetBytes: number
    readonly segmentBytesMax: number
    /** The directories of all processes that share the budget. The first contains the others. */
    readonly supervised?: { readonly directories: readonly string[] }
  },
  { disk, time }: { readonly disk: Pick<Disk, 'freeBytes'>; readonly time: Pick<Time, 'monotonicMs'> },
): DiskGauge {
  const { dataDirectory, diskBudgetBytes, segmentBytesMax: segmentBytes } = config
  const directories = config.supervised?.directories ?? [dataDirectory]
  const snapshots = new DirectorySize(
    directories.map((directory) => `${directory}/snapshots`),
    time,
  )
  const everything = new DirectorySize(directories.slice(0, 1), time)
  /**
   * The free space at the last walk over the directory. When it changes by more than the margin, the walk is repeated at once,
   * because a level may have been crossed. A gain counts, too: what another program deletes hides what this node writes.
   */
  let walk = { volumeBytes: 0, marginBytes: 0 }
  return async () => {
    const volumeBytes = await disk.freeBytes(dataDirectory).catch(() => undefined)
    if (volumeBytes === undefined) return undefined
    const { largestBytes: snapshotBytes } = await snapshots.read(ampleReuseMs)
    // Far from any limit, the reserve hardly matters. That saves a walk over the files of all partitions.
    const isAmple =
      diskBudgetBytes === Number.POSITIVE_INFINITY && volumeBytes > 2 * (diskReserveBytesMax + snapshotBytes)
    if (Math.abs(volumeBytes - walk.volumeBytes) > walk.marginBytes) everything.forget()
    const isNew = everything.isDue(0)
    const usedBytes = isAmple ? 0 : (await everything.read(0)).totalBytes
    const freeBytes = Math.max(0, Math.min(volumeBytes, diskBudgetBytes - usedBytes))
    const capacityBytes = Math.min(volumeBytes + usedBytes, diskBudgetBytes)
    const reserveBytes = diskReserveBytes({ capacityBytes, segmentBytes, snapshotBytes })
    if (isNew) walk = { volumeBytes, marginBytes: Math.max(segmentBytes, freeBytes - reserveBytes) / 2 }
    return { freeBytes, reserveBytes, volumeFreeBytes: volumeBytes }
  }
}

interface Sizes {
  totalBytes: number
  largestBytes: number
}

class DirectorySize {
  readonly #paths: readonly string[]
  readonly #time: Pick<Time, 'monotonicMs'>
  #last: { readonly sizes: Sizes; readonly endMs: number; readonly tookMs: number } | undefined

  constructor(paths: readonly string[], time: Pick<Time, 'monotonicMs'>) {
    this.#paths = paths
    this.#time = time
  }

  forget(): void {
    this.#last = undefined
  }

  isDue(reuseMs: number): boolean {
    const last = this.#last
    return (
      last === undefined ||
      this.#time.monotonicMs() - last.endMs >= Math.max(reuseMs, reuseFactor * last.tookMs)
    )
  }

  async read(reuseMs: number): Promise<Sizes> {
    if (this.#last !== undefined && !this.isDue(reuseMs)) return this.#last.sizes
    const startMs = this.#time.monotonicMs()
    const sizes = { totalBytes: 0, largestBytes: 0 }
    for (const path of this.#paths) await addFiles(path, sizes)
    const endMs = this.#time.monotonicMs()
    this.#last = { sizes, endMs, tookMs: endMs - startMs }
    return sizes
  }
}

/** Files come and go meanwhile, and a node in memory has no directory. So what cannot be read counts as empty. */
async function addFiles(directory: string, sizes: Sizes): Promise<void> {
  for (const item of await readdir(directory, { withFileTypes: true }).catch(() => [])) {
    const path = `${directory}/${item.name}`
    if (item.isDirectory()) await addFiles(path, sizes)
    else {
      const bytes = (await stat(path).catch(() => undefined))?.size ?? 0
      sizes.totalBytes += bytes
      sizes.largestBytes = Math.max(sizes.largestBytes, bytes)
    }
  }
}
