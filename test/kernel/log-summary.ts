import { crc32 } from 'node:zlib'
import type { Entry } from '../../src/replication/raft/index.ts'

/** Equal for two logs that have the same entries after `baseMin`. `base` is the index before the first entry. */
export function logSummary(
  base: number,
  entries: readonly Pick<Entry, 'index' | 'term' | 'kind' | 'chain' | 'payload'>[],
  baseMin: number,
): { readonly base: number; readonly entries: number } {
  const lines = entries
    .filter(({ index }) => index > baseMin)
    .map(({ index, term, kind, chain, payload }) => `${index} ${term} ${kind} ${chain} ${crc32(payload)}`)
  return { base: Math.max(base, baseMin), entries: crc32(lines.join('\n')) }
}
