import type { Violation } from './history.ts'

export const groupPromises = {
  deleted: 'a group whose deletion was acknowledged has lost its offsets, and keeps later ones',
  configured: 'a share group begins and locks by the settings that were acknowledged',
} as const

/** An acknowledged offset commit. Each has a larger `number` than all before it. */
export interface AcknowledgedCommit {
  readonly group: string
  readonly number: number
  readonly calledAt: number
  readonly answeredAt: number
}

/** A consumer group was deleted while a client kept committing for it. */
export interface GroupDeletion {
  readonly group: string
  readonly calledAt: number
  readonly answeredAt: number
  /** When the operator began to read the group's offset. `seen` is the number of the commit that it found, or 0. */
  readonly lookedAt: number
  readonly seen: number
}

/** The first fetch of a share group after it was deleted and configured. Its partition has the records 0 and 1. */
export interface ShareBeginning {
  readonly group: string
  readonly reset: 'earliest' | 'latest'
  readonly lockMs: number
  /** The record that the fetch got, if any. */
  readonly delivered: { readonly offset: number; readonly count: number; readonly lockMs: number } | undefined
}

export interface GroupHistory {
  readonly commits: readonly AcknowledgedCommit[]
  readonly deletions: readonly GroupDeletion[]
  readonly beginnings: readonly ShareBeginning[]
}

export function checkGroupChanges({ commits, deletions, beginnings }: GroupHistory): Violation[] {
  return [
    ...deletions.flatMap((deletion) => checkDeletion(deletion, commits)),
    ...beginnings.flatMap(checkBeginning),
  ]
}

function checkDeletion(deletion: GroupDeletion, commits: readonly AcknowledgedCommit[]): Violation[] {
  const { group, calledAt, answeredAt, lookedAt, seen } = deletion
  const isWrong = (commit: AcknowledgedCommit): boolean =>
    commit.answeredAt < calledAt
      ? commit.number === seen
      : commit.calledAt >= answeredAt && commit.answeredAt <= lookedAt && commit.number > seen
  const wrong = commits.find((commit) => commit.group === group && isWrong(commit))
  if (wrong === undefined) return []
  const facts = `${group} was deleted at ${Math.round(answeredAt)} ms, and has commit ${seen}: ${JSON.stringify(wrong)}`
  return [{ promise: groupPromises.deleted, facts }]
}

function checkBeginning(beginning: ShareBeginning): Violation[] {
  const { reset, lockMs, delivered } = beginning
  const facts = JSON.stringify(beginning)
  if (delivered === undefined) return reset === 'latest' ? [] : [{ promise: groupPromises.configured, facts }]
  if (delivered.offset !== 0 || delivered.count !== 1) return [{ promise: groupPromises.deleted, facts }]
  return reset === 'earliest' && delivered.lockMs === lockMs
    ? []
    : [{ promise: groupPromises.configured, facts }]
}
