/**
 * The attempts for the next event of a webhook, stored in the metadata of its committed offset. So the next node knows how often
 * the event has failed, and users see why a webhook waits.
 */
export interface Progress {
  /** Failed attempts to deliver the next event. */
  readonly attempts: number
  /** The problem of the last attempt. Empty: none. */
  readonly problem: string
}

/** A problem is cut to this length, because an offset with long metadata is refused. */
const problemLengthMax = 500
const lostPrefix = /^(\d{1,15}) lost; /

/** Returns the metadata for a committed offset. `lostCount` is the number that `readLostCount` returned. */
export function progressText({ attempts, problem }: Progress, lostCount: number): string {
  const text = problem === '' ? 'ok' : `${attempts} failed: ${problem.slice(0, problemLengthMax)}`
  return lostCount === 0 ? text : `${lostCount} lost; ${text}`
}

/** Reads what `progressText` wrote. Undefined if the offset was committed by somebody else, such as `quorate group reset`. */
export function readProgress(metadata: string): Progress | undefined {
  const text = metadata.replace(lostPrefix, '')
  if (text === 'ok') return { attempts: 0, problem: '' }
  const [, attempts, problem = ''] = /^(\d{1,9}) failed: (.+)$/s.exec(text) ?? []
  return attempts === undefined ? undefined : { attempts: Number(attempts), problem }
}

/**
 * Returns how many offsets of a partition were deleted before their delivery: those that the last commit has noted, and those
 * between it and the start of the partition. A commit by somebody else clears the note.
 */
export function readLostCount(
  last: { readonly offset: number; readonly metadata?: string | undefined } | undefined,
  startOffset: number,
): number {
  if (last === undefined) return 0
  return Number(lostPrefix.exec(last.metadata ?? '')?.[1] ?? 0) + Math.max(0, startOffset - last.offset)
}
