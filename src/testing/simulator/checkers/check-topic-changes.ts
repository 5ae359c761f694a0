import type { Violation } from './history.ts'

export const changePromises = {
  kept: 'no record is deleted under settings whose replacement was acknowledged',
  stored: 'what is acknowledged after a topic was created is in that topic',
  refused: 'nothing is acknowledged into a topic whose deletion was acknowledged',
} as const

/** A record or a commit that a client was told is stored. Each has a larger number than all before it. */
export interface AcknowledgedWrite {
  readonly kind: 'record' | 'commit'
  readonly number: number
  readonly partition: number
  readonly calledAt: number
  readonly answeredAt: number
}

/** The time from the acknowledgement of a change until the operator began to read the topic. No other change was under way. */
export interface Phase {
  readonly since: number
  readonly until: number
  /** The topic as the operator found it, or undefined if the change deleted it. */
  readonly topic: SeenTopic | undefined
}

export interface SeenTopic {
  /** True if its settings delete no record. */
  readonly keepsAll: boolean
  /** Where the partitions began just after the acknowledgement. */
  readonly firstStarts: readonly number[]
  readonly partitions: readonly SeenPartition[]
}

export interface SeenPartition {
  readonly startOffset: number
  /** The numbers of its records. */
  readonly records: readonly number[]
  /** The number of its last commit. 0: there is none. */
  readonly commit: number
}

export interface ChangeHistory {
  readonly writes: readonly AcknowledgedWrite[]
  readonly phases: readonly Phase[]
}

export function checkTopicChanges({ writes, phases }: ChangeHistory): Violation[] {
  return phases.flatMap((phase) => {
    const { since, until } = phase
    const within = writes.filter(({ calledAt, answeredAt }) => calledAt >= since && answeredAt <= until)
    const found = [...movedStarts(phase.topic), ...within.flatMap((write) => checkWrite(write, phase.topic))]
    return found.slice(0, 1).map(({ promise, facts }) => ({
      promise,
      facts: `${facts}; the change was acknowledged at ${Math.round(since)} ms`,
    }))
  })
}

function movedStarts(topic: SeenTopic | undefined): Violation[] {
  if (topic?.keepsAll !== true) return []
  return topic.firstStarts.flatMap((first, partition) => {
    const last = topic.partitions[partition]?.startOffset
    const facts = `the start of partition ${partition} has moved from ${first} to ${last}`
    return last === first ? [] : [{ promise: changePromises.kept, facts }]
  })
}

function checkWrite(
  { kind, number, partition }: AcknowledgedWrite,
  topic: SeenTopic | undefined,
): Violation[] {
  const write = `${kind} ${number} of partition ${partition}`
  if (topic === undefined) return [{ promise: changePromises.refused, facts: `${write} was acknowledged` }]
  const { records = [], commit = 0 } = topic.partitions[partition] ?? {}
  const isMissing = kind === 'commit' ? commit < number : topic.keepsAll && !records.includes(number)
  return isMissing ? [{ promise: changePromises.stored, facts: `${write} is missing` }] : []
}
