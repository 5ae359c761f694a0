// Libraries choose their commands by the reported version, so it is the newest one whose data commands all work in database 0.
export const redisVersions = {
  /** The version stays below 8, because Redis 8 would also promise vector sets and Bloom filters. */
  consistent: '7.4.7',
  /** This mode lacks the TTLs of hash fields, which came with 7.4. */
  alwaysWritable: '7.2.4',
} as const

/** Returns the version with one byte for each part. */
export function versionNumberOf(version: string): number {
  return version.split('.').reduce((number, part) => 256 * number + Number(part), 0)
}
