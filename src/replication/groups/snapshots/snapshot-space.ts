// Estimates what snapshots cost on disk from the size of the state. That size is in the state machine's own unit, such as bytes
// of memory, so it is compared only with its own earlier values.

export interface KeptSnapshot {
  readonly fileBytes: number
  /** The size of the state when the snapshot began. For one of an earlier run or of another node, the size of its file. */
  readonly stateBytes: number
}

const mebibyte = 1024 * 1024
/**
 * The fraction by which the state must have shrunk before its snapshot is replaced, on a disk with ample space and on a short
 * one.
 */
const shrunkShare = { ample: 0.5, short: 0.25 } as const

/** Whether so much data was deleted since a snapshot began that replacing it returns at least `gainBytesMin`. */
export function isOutdated(
  snapshot: KeptSnapshot,
  now: { readonly stateBytes: number; readonly isDiskShort: boolean; readonly gainBytesMin: number },
): boolean {
  if (now.stateBytes >= snapshot.stateBytes) return false
  const share = 1 - now.stateBytes / snapshot.stateBytes
  const gainBytes = share * snapshot.fileBytes
  if (now.isDiskShort) return share >= shrunkShare.short && gainBytes >= Math.min(now.gainBytesMin, mebibyte)
  return share >= shrunkShare.ample && gainBytes >= now.gainBytesMin
}

/** Whether a replica that is out of space gains enough when a state of `newBytes` replaces one of `oldBytes`. */
export function hasShrunk(oldBytes: number, newBytes: number): boolean {
  return oldBytes - newBytes >= Math.max(shrunkShare.short * oldBytes, mebibyte)
}

/** About the size of a snapshot that begins now. `logBytes` is the growth of the log since the newest one. */
export function nextSnapshotBytes(
  newest: KeptSnapshot | undefined,
  stateBytes: number,
  logBytes: number,
): number {
  // The ratio of file size to state size counts only for a large state. That of a small one is mostly overhead.
  const isTypical = newest !== undefined && newest.stateBytes >= mebibyte
  const scale = isTypical ? Math.min(newest.fileBytes / newest.stateBytes, 1) : 1
  return Math.min(scale * stateBytes, (newest?.fileBytes ?? 0) + logBytes)
}

/**
 * The size of the log at which the next snapshot is due. A log larger than its snapshot saves CPU time, but costs disk space and
 * makes a start longer. So it gets at most eight times the minimum, and a sixteenth of the free space.
 */
export function logBytesBetweenSnapshots(
  limits: { readonly snapshotLogShare: number; readonly snapshotLogBytesMin: number },
  snapshotBytes: number,
  freeBytes: number,
): number {
  const { snapshotLogShare, snapshotLogBytesMin } = limits
  const bytesMax = Math.max(snapshotBytes, Math.min(8 * snapshotLogBytesMin, freeBytes / 16))
  return Math.max(snapshotLogBytesMin, Math.min(snapshotLogShare * snapshotBytes, bytesMax))
}
