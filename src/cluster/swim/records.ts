import type { Digest, MemberStatus } from './contract.ts'

type Standing = Pick<Digest, 'generation' | 'incarnation' | 'status'>

const rank: Readonly<Record<MemberStatus, number>> = {
  alive: 0,
  suspected: 1,
  failed: 2,
  left: 3,
  removed: 4,
}

/**
 * The order in which records of one member supersede each other; positive when `left` supersedes `right`. It is a total
 * order, so members that hear the same records in any order, any number of times, end with the same one.
 * A removal supersedes everything, also later generations.
 */
export function compareStandings(left: Standing, right: Standing): number {
  if (left.status === 'removed' || right.status === 'removed') return rank[left.status] - rank[right.status]
  if (left.generation !== right.generation) return left.generation - right.generation
  if (left.incarnation !== right.incarnation) return left.incarnation - right.incarnation
  return rank[left.status] - rank[right.status]
}

/** Failed, left or removed. */
export function isEnded(status: MemberStatus): boolean {
  return rank[status] >= rank.failed
}
