// The pace and the retentions of a run. They follow from its length and its volume, so a short run has the shape of a long one.

export interface Plan {
  readonly durationMs: number
  readonly volumeBytes: number
  /** How often the clients write the size of a volume. */
  readonly turnovers: number
  /** The most that the last quarter may have of anything, over the second. */
  readonly growthMax: number
  /** The nodes that are restarted in turn. */
  readonly restarted: readonly string[]
  readonly restartMeasure: 'restart time' | 'restart work'
  /** Replace those of the recipe and of the plan. */
  readonly variables: Readonly<Record<string, string>>
}

export const nodeNames: readonly string[] = ['n1', 'n2', 'n3']

/** The clients write this much more than the plan demands, because some writes fail during restarts. */
const paceMargin = 1.05
/** The clients write this part of a volume within one retention. Logs and snapshots take more than as much again. */
const retainedShare = 0.18
const roundsMax = 960
const roundMsMin = 1_250
const restartsMax = 64
const restartEveryMsMin = 36_000

export function bytesPerSecondOf({ durationMs, volumeBytes, turnovers }: Plan): number {
  return (paceMargin * turnovers * volumeBytes * 1_000) / durationMs
}

/** Of key history, topics, sessions and the cache. */
export function retentionSecondsOf(plan: Plan): number {
  return Math.ceil((retainedShare * plan.volumeBytes) / bytesPerSecondOf(plan))
}

/** How often everything is measured. */
export function roundMsOf({ durationMs }: Plan): number {
  return Math.max(durationMs / roundsMax, roundMsMin)
}

export function restartEveryMsOf({ durationMs }: Plan): number {
  return Math.max(durationMs / restartsMax, restartEveryMsMin)
}

/** The retentions that replace those of the recipe. That of the log is a size, and shrinks with the volume. */
export function shortenedSettings(plan: Plan): Record<string, string> {
  const seconds = retentionSecondsOf(plan)
  return {
    QUORATE_AUTO_COMPACTION_RETENTION: `${seconds}s`,
    QUORATE_BACKUP_PERIOD: `${Math.min(Math.ceil(seconds / 10), 10)}s`,
    QUORATE_BACKUP_INTERVAL: `${seconds}s`,
    QUORATE_BACKUP_RETENTION: `${seconds}s`,
    QUORATE_SNAPSHOT_COUNT: '100',
    QUORATE_SNAPSHOT_LOG_BYTES: String(plan.volumeBytes / 64),
    QUORATE_WAL_SEGMENT_BYTES: String(plan.volumeBytes / 128),
  }
}
