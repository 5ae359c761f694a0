import { noNode } from '../../../base/util/index.ts'
import { type GroupLimits, type GroupQueues, type GroupStatus, stateLostText } from '../contract/index.ts'
import { snapshotsKept } from '../snapshots/index.ts'
import type { GroupContext } from './group-context.ts'
import type { GroupState } from './group-state.ts'

/** The problems that other modules look for in `GroupStatus.problems`. The texts are shown to operators. */
export const groupProblems = {
  diskFull: 'the disk is full',
  diskHung: 'the disk does not answer',
  noLeader: 'no leader',
  /** Text at the start of each problem with damaged or wrong data. */
  corruptPrefix: 'CORRUPT',
} as const

const lostEntriesText = 'the log may have lost entries, and waits for a leader that has them'

interface Queues {
  readonly proposals: { readonly queueSize: number; readonly waitingSize: number }
  readonly readers: { readonly size: number }
  readonly appliedWaiters: { readonly size: number }
  readonly inbox: { readonly size: number }
  readonly rpc: { readonly pendingCount: number }
}

export function groupQueues(
  limits: GroupLimits,
  { proposals, readers, appliedWaiters, inbox, rpc }: Queues,
): GroupQueues {
  return {
    update: { size: proposals.queueSize, bound: limits.updateQueueMax },
    waiting: { size: proposals.waitingSize, bound: limits.waitingMax },
    readers: { size: readers.size, bound: limits.readersMax },
    appliedWaiters: { size: appliedWaiters.size, bound: limits.readersMax },
    inbox: { size: inbox.size, bound: limits.inboxMax },
    questions: { size: rpc.pendingCount, bound: limits.pendingRpcsMax },
  }
}

/** Returns the status of a group. `queues` are the queues that refuse what exceeds their bound. */
export function groupStatus<Result>(
  context: GroupContext<Result>,
  state: GroupState<Result>,
  queues: GroupQueues,
): GroupStatus {
  const { raft, limits, machine, snapshots } = context
  const { pending } = machine
  const last = raft.endAt(raft.lastIndex)
  return {
    role: raft.role,
    term: raft.term,
    leader: raft.leader,
    isLearner: raft.configuration.learners.includes(raft.id),
    firstIndex: state.writer.lowWaterMark + 1,
    lastIndex: raft.lastIndex,
    ...(last === undefined ? {} : { lastTerm: last.term }),
    durableIndex: raft.durableIndex,
    commitIndex: raft.commitIndex,
    appliedIndex: machine.appliedIndex,
    ...state.marks,
    digest: machine.digest,
    clusterVersion: state.members.list.clusterVersion,
    peers: raft.progress(),
    queues: {
      ...queues,
      pendingOperations: { size: pending.operations, bound: limits.pendingOperationsMax },
      pendingBytes: { size: pending.bytes, bound: limits.pendingBytesMax },
      snapshots: { size: snapshots.list().length, bound: snapshotsKept + 1 },
    },
    problems: problemsOf(context, state),
  }
}

function problemsOf<Result>(
  { raft, condition, host, space }: GroupContext<Result>,
  { comparison }: GroupState<Result>,
): string[] {
  return [
    ...(comparison.problem === undefined ? [] : [comparison.problem]),
    ...(condition.phase === 'lost' ? [`${groupProblems.corruptPrefix}: ${stateLostText}`] : []),
    ...(raft.hasLostEntries === true ? [`${groupProblems.corruptPrefix}: ${lostEntriesText}`] : []),
    ...(space.isFull ? [groupProblems.diskFull] : []),
    ...(host.disk.isHung ? [groupProblems.diskHung] : []),
    ...(raft.leader === noNode ? [groupProblems.noLeader] : []),
  ]
}
