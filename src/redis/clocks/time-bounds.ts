/** The uncertainty interval of the current time under clock skew, in Unix milliseconds. */
export interface TimeBounds {
  readonly earliestMs: number
  readonly latestMs: number
}

/** Returns the interval for one or more clock readings. `errorMsMax` bounds the skew between two clocks, and any clock's jump. */
export function boundsOf(clocks: readonly number[], errorMsMax: number): TimeBounds {
  return { earliestMs: Math.min(...clocks) - errorMsMax, latestMs: Math.max(...clocks) }
}

/**
 * A lock has expired for its owner once any clock may have passed `expiresAt`. Others must wait until every clock has, or there
 * could be two owners. In between it has no owner.
 */
export function hasExpired(
  expiresAt: number,
  { earliestMs, latestMs }: TimeBounds,
  viewer: 'owner' | 'others',
): boolean {
  return expiresAt <= (viewer === 'owner' ? latestMs : earliestMs)
}
