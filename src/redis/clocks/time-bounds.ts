/** Between which times the present lies, for clocks that differ. Milliseconds since 1970. */
export interface TimeBounds {
  readonly earliestMs: number
  readonly latestMs: number
}

/**
 * The bounds from the clocks of the members that were asked, at least one. `errorMsMax` is how far two clocks can differ, or one
 * of them can be moved.
 */
export function boundsOf(clocks: readonly number[], errorMsMax: number): TimeBounds {
  return { earliestMs: Math.min(...clocks) - errorMsMax, latestMs: Math.max(...clocks) }
}

/**
 * What belongs to an owner until `expiresAt`, such as a lock, has ended for the owner when any clock may have passed that time.
 * Others must wait until every clock has, or there would be two owners. In between it belongs to nobody.
 */
export function hasExpired(
  expiresAt: number,
  { earliestMs, latestMs }: TimeBounds,
  viewer: 'owner' | 'others',
): boolean {
  return expiresAt <= (viewer === 'owner' ? latestMs : earliestMs)
}
