import type { Reply } from '../codec/index.ts'

/** Runs a command on the system database, which all replicas of the consistent databases share. */
export interface SystemKeys {
  (...args: string[]): Reply
  /** A cache of the scripts that were found there since the database last changed. A lookup costs as much as a short script. */
  readonly storedHashes?: Set<string>
}

export function stringIn(reply: Reply): string | undefined {
  return typeof reply === 'string' ? reply : undefined
}

/** The strings of a reply that is an array, a set or a map. */
export function stringsIn(reply: Reply): readonly string[] {
  if (Array.isArray(reply)) return reply
  if (typeof reply !== 'object' || reply === null) return []
  const items = 'set' in reply ? reply.set : 'map' in reply ? reply.map : []
  return Array.isArray(items) ? items : []
}
