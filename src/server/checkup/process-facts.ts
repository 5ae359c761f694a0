import type { NodeFacts } from './contract.ts'

/** The facts of a node, from those of its main process and of its role processes. */
export function factsOfProcesses(main: NodeFacts, parts: readonly NodeFacts[]): NodeFacts {
  const all = [main, ...parts]
  const first = <Field extends keyof NodeFacts>(field: Field): NodeFacts[Field] =>
    (all.find((facts) => facts[field] !== undefined) ?? main)[field]
  return {
    ...main,
    listeners: all.flatMap(({ listeners }) => listeners),
    problems: [...new Set(all.flatMap(({ problems }) => problems))],
    alarms: [...new Set(all.flatMap(({ alarms }) => alarms))],
    syncCounts: sums(all.map(({ syncCounts }) => syncCounts)),
    recentSyncCounts: sums(all.map(({ syncCounts, recentSyncCounts = syncCounts }) => recentSyncCounts)),
    unreached: all.flatMap(({ unreached = [] }) => unreached),
    sickness: [...new Set(all.flatMap(({ sickness = [] }) => sickness))],
    refusingMemoryShare: first('refusingMemoryShare'),
    damagedFiles: all.reduce((sum, { damagedFiles = 0 }) => sum + damagedFiles, 0),
    tlsProblem: first('tlsProblem'),
    uncertifiedHosts: [...new Set(all.flatMap(({ uncertifiedHosts = [] }) => uncertifiedHosts))],
    providerProblem: first('providerProblem'),
    failingWebhooks: all.flatMap(({ failingWebhooks = [] }) => failingWebhooks),
    transactions: all.flatMap(({ transactions = [] }) => transactions),
  }
}

function sums(lists: readonly (readonly number[])[]): number[] {
  return (lists[0] ?? []).map((_, at) => lists.reduce((sum, list) => sum + (list[at] ?? 0), 0))
}
