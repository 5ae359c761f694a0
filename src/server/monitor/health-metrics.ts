// The metrics of readiness, connections to peers, restarts, the clock, and the releases in the cluster.
import { formatId } from '../../base/util/index.ts'
import type { ClusterNode } from '../../cluster/nodes/index.ts'
import type { ProcessRestarts } from '../checkup/index.ts'
import { mainProcessName } from '../config/index.ts'
import type { OwnProcess, ProbedMember, WiredNode } from '../wiring/index.ts'
import { counter, type Family, gauge } from './metric-text.ts'
import { chosenChecks, ProbeCounts, runChecks } from './probes.ts'
import type { ServerStatus } from './status.ts'

interface CheckResult {
  readonly check: string
  /** The check's line in /readyz. Undefined: it has passed. */
  readonly failure: string | undefined
}

/** A peer counts as unreached after this time, in which one that has just started gets connected. */
export const unreachedMsMin = 5_000

/** Runs the checks of /readyz, without counting them as a probe. A learner may be meant to stay one. */
export async function readinessOf(member: ProbedMember): Promise<readonly CheckResult[]> {
  const chosen = [chosenChecks('readyz', new URLSearchParams({ exclude: 'non_learner' }))].flat()
  const { text } = await runChecks(member, 'readyz', chosen, new ProbeCounts())
  return [...text.matchAll(/^\[([+-])\]((\w+) .*)$/gm)].map(([, sign, line, check = '']) => ({
    check,
    failure: sign === '-' ? line : undefined,
  }))
}

export function readinessFamily(results: readonly CheckResult[]): Family {
  return gauge(
    'quorate_ready',
    'Whether a check of /readyz passes. Each scrape runs them.',
    results.map(({ check, failure }) => ({ labels: { check }, value: Number(failure === undefined) })),
  )
}

export function clockFamily(wallMs: number): Family {
  return gauge('quorate_clock_seconds', 'The clock of this node at the start of the scrape.', wallMs / 1_000)
}

/** Each process has a sample from the start, so that its first restart is an increase. */
export function restartFamily(
  processes: readonly OwnProcess[],
  restarts: readonly ProcessRestarts[],
): Family {
  return counter(
    'quorate_process_restarts_total',
    'How often the supervisor of --processes has started a process again.',
    [mainProcessName, ...processes.map(({ name }) => name)].map((process) => ({
      labels: { process },
      value: restarts.find((each) => each.process === process)?.count ?? 0,
    })),
  )
}

/** Returns the node's name, or its id if it has none. A voter has no name until it has reached a leader. */
export function shownName({ id, name }: Pick<ClusterNode, 'id' | 'name'>): string {
  return name || formatId(id)
}

/** Members that gossip takes for dead are left out: `quorate_member_state` shows them. */
export function peerFamilies({ node, cluster }: WiredNode, { members }: ServerStatus['members']): Family[] {
  const running = members.filter(({ state }) => state === 'alive' || state === 'suspected')
  const unreached = node.peers.unreached(unreachedMsMin).flatMap(({ id, ms }) => {
    const member = cluster.nodes.memberOf(id)
    const peer = cluster.nodes.get(id)
    if (peer === undefined || running.every((each) => each.id !== member)) return []
    return [{ labels: { peer: shownName(peer) }, value: ms / 1_000 }]
  })
  const releases = running.map(({ entries }) =>
    ['version', 'commit'].map((key) => entries.find(({ name }) => name === key)?.value).join(),
  )
  return [
    gauge(
      'quorate_peer_unreachable_seconds',
      'How long this process has had no connection to a running member, or to one of its role processes.',
      unreached,
    ),
    gauge('quorate_member_releases', 'Different releases among the running members.', new Set(releases).size),
  ]
}
