/** Checks what the members of a consumer group were told, and what they committed. */
import type { MemberGeneration, OffsetCall } from './check-topics.ts'
import type { Violation } from './history.ts'

/** The promises of consumer groups, as docs/internals/verification.md has them. */
export const groupPromises = {
  owner: 'in a generation of a consumer group, a partition has one member',
  fenced: 'a member that others have replaced commits nothing',
  forward: 'the members of a consumer group do not set a committed offset back',
} as const

/** Checks the three promises. It assumes that each member starts at the committed offset and only reads forward. */
export function checkGroupMembers(
  generations: readonly MemberGeneration[],
  offsets: readonly OffsetCall[],
): Violation[] {
  const commits = offsets.filter(({ kind, committer }) => kind === 'commit' && committer !== undefined)
  return [
    ...checkOwners(generations),
    ...commits.flatMap((commit) => [...checkFenced(commit, generations), ...checkForward(commit, commits)]),
  ]
}

function checkOwners(generations: readonly MemberGeneration[]): Violation[] {
  const owners = new Map<string, string>()
  const violations: Violation[] = []
  for (const { group, generation, member, partitions } of generations) {
    for (const partition of partitions) {
      const place = `partition ${partition} in generation ${generation} of ${group}`
      const owner = owners.get(place) ?? member
      owners.set(place, owner)
      if (owner !== member)
        violations.push({ promise: groupPromises.owner, facts: `${place} has ${owner} and ${member}` })
    }
  }
  return violations
}

function checkFenced(commit: OffsetCall, generations: readonly MemberGeneration[]): Violation[] {
  const { group, partition, offset, calledAt, outcome, committer } = commit
  if (outcome.kind !== 'answered' || committer === undefined) return []
  const later = generations.find(
    (one) => one.group === group && one.generation > committer.generation && one.returnedAt < calledAt,
  )
  if (later === undefined) return []
  const facts =
    `${committer.member} of generation ${committer.generation} committed ${offset} in partition ${partition} at ` +
    `${calledAt.toFixed(2)}, after generation ${later.generation} had begun`
  return [{ promise: groupPromises.fenced, facts }]
}

function checkForward(commit: OffsetCall, commits: readonly OffsetCall[]): Violation[] {
  const { group, partition, offset, calledAt, outcome } = commit
  if (outcome.kind !== 'answered') return []
  const higher = commits.find(
    (one) =>
      one.group === group &&
      one.partition === partition &&
      one.outcome.kind === 'answered' &&
      one.outcome.returnedAt < calledAt &&
      one.offset > offset,
  )
  if (higher === undefined) return []
  const facts = `${group} partition ${partition}: ${offset} at ${calledAt.toFixed(2)}, after ${higher.offset}`
  return [{ promise: groupPromises.forward, facts }]
}
