import type { NodeId } from '../../src/base/util/index.ts'
import { defaultTestOptions, type TestOptions } from '../../test/support/raft/cluster.ts'

/** Events that a model limits. */
export const budgetNames = [
  'timeouts',
  'stepDowns',
  'heartbeats',
  'proposals',
  'reads',
  'crashes',
  'compactions',
  'transfers',
  'changes',
] as const
export type BudgetName = (typeof budgetNames)[number]

/** A bounded model. The explorer visits every order of events within the bounds. */
export interface Model {
  readonly name: string
  readonly nodes: readonly NodeId[]
  readonly voters: readonly NodeId[]
  readonly learners: readonly NodeId[]
  readonly termMax: number
  readonly budgets: Readonly<Record<BudgetName, number>>
  /** Without it a node starts an election at once, and voters do not protect an active leader. */
  readonly hasPreVote: boolean
  /** The terms of the entries in each node's initial log, in the order of `nodes`. Missing logs are empty. */
  readonly logs: readonly (readonly number[])[]
  /** The initial term of all nodes. */
  readonly term: number
  /** Each storage operation completes in a step of its own. Otherwise it completes in the step that issued it. */
  readonly isDiskSlow: boolean
  /** Maximum number of storage operations in progress at one node. At the limit the node only accepts completions. */
  readonly storageMax: number
  /** Configuration changes that a leader may propose. */
  readonly changes: readonly { readonly voters: readonly NodeId[]; readonly learners: readonly NodeId[] }[]
  readonly options: TestOptions
}

const none: Record<BudgetName, number> = {
  timeouts: 0,
  stepDowns: 0,
  heartbeats: 0,
  proposals: 0,
  reads: 0,
  crashes: 0,
  compactions: 0,
  transfers: 0,
  changes: 0,
}

const three: readonly NodeId[] = [1n, 2n, 3n]
const options: TestOptions = { ...defaultTestOptions, electionTicks: 2, heartbeatTicks: 1, inflightMax: 2 }

type Draft = Partial<Omit<Model, 'budgets'>> & { name: string; budgets: Partial<Record<BudgetName, number>> }

function model(draft: Draft): Model {
  return {
    nodes: three,
    voters: three,
    learners: [],
    termMax: 2,
    hasPreVote: false,
    logs: [],
    term: 0,
    isDiskSlow: false,
    storageMax: 2,
    changes: [],
    options,
    ...draft,
    budgets: { ...none, ...draft.budgets },
  }
}

const singly: TestOptions = { ...options, appendBytesMax: 1 }

/** The models up to `heartbeats` are exhausted within seconds. The others stop at their bound. */
export const models: readonly Model[] = [
  model({ name: 'small', budgets: { timeouts: 2 } }),
  model({ name: 'small-crash', budgets: { timeouts: 1, proposals: 1, crashes: 1 } }),
  model({ name: 'small-disk', isDiskSlow: true, budgets: { timeouts: 1, proposals: 1 } }),
  model({ name: 'small-snapshot', budgets: { timeouts: 1, proposals: 1, compactions: 1 } }),
  model({
    name: 'heartbeats',
    term: 2,
    termMax: 4,
    logs: [[1], [1, 2], [1]],
    budgets: { timeouts: 1, heartbeats: 1, stepDowns: 1 },
  }),
  model({ name: 'terms', budgets: { timeouts: 2, proposals: 1, crashes: 1 } }),
  model({ name: 'pre-vote', hasPreVote: true, budgets: { timeouts: 2, proposals: 1 } }),
  model({ name: 'elections', termMax: 3, isDiskSlow: true, budgets: { timeouts: 3, crashes: 1 } }),
  model({ name: 'disk', isDiskSlow: true, budgets: { timeouts: 2, proposals: 1, crashes: 1 } }),
  model({
    name: 'old-terms',
    term: 2,
    termMax: 4,
    logs: [[1], [2], []],
    budgets: { timeouts: 2 },
    options: singly,
  }),
  model({ name: 'entries', termMax: 3, budgets: { timeouts: 3, proposals: 2 } }),
  model({ name: 'crashes', termMax: 3, budgets: { timeouts: 3, proposals: 1, crashes: 2 } }),
  model({ name: 'reads', budgets: { timeouts: 2, proposals: 1, reads: 1 } }),
  model({ name: 'reads-learner', nodes: [...three, 4n], learners: [4n], budgets: { timeouts: 2, reads: 1 } }),
  model({ name: 'reads-transfer', budgets: { timeouts: 1, transfers: 1, reads: 1 } }),
  model({
    name: 'reads-joint',
    voters: [1n, 2n],
    budgets: { timeouts: 2, changes: 1, reads: 1 },
    changes: [{ voters: [2n, 3n], learners: [1n] }],
  }),
  model({
    name: 'cuts',
    term: 2,
    termMax: 4,
    isDiskSlow: true,
    logs: [[1], [1, 2], [1]],
    budgets: { timeouts: 2, proposals: 1 },
  }),
  model({ name: 'transfer', hasPreVote: true, budgets: { timeouts: 1, proposals: 1, transfers: 1 } }),
  model({ name: 'snapshot', budgets: { timeouts: 2, proposals: 1, compactions: 1, crashes: 1 } }),
  model({
    name: 'add',
    voters: [1n, 2n],
    budgets: { timeouts: 2, changes: 1, crashes: 1 },
    changes: [{ voters: three, learners: [] }],
  }),
  model({
    name: 'remove',
    budgets: { timeouts: 2, changes: 1 },
    changes: [{ voters: [1n, 2n], learners: [] }],
  }),
  model({
    name: 'replace',
    nodes: [1n, 2n, 3n, 4n],
    voters: [1n, 2n],
    budgets: { timeouts: 2, changes: 1 },
    changes: [{ voters: [3n, 4n], learners: [] }],
  }),
]
