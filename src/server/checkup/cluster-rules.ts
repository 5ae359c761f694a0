// The rules about the cluster as a whole.
import type { CheckedNode, Checkup, Finding, NodeFacts } from './contract.ts'
import { isOnLoopback } from './hosts.ts'
import { aboutStops } from './stop-rules.ts'

/** TTLs, tokens and the order of always-writable Redis writes are off by as much as the clocks. */
const clockSpreadMsMax = 1_000

export function clusterFindings(checkup: Checkup): Finding[] {
  return [
    ...aboutLiveness(checkup),
    ...aboutGroups(checkup),
    ...aboutStops(checkup),
    ...aboutVoters(checkup),
    ...aboutDomains(checkup),
    ...aboutVersions(checkup),
    ...aboutTimeouts(checkup),
    ...aboutClocks(checkup),
  ]
}

function* aboutLiveness({ nodes, hasLeader }: Checkup): Iterable<Finding> {
  if (!hasLeader)
    yield {
      level: 'error',
      check: 'no-leader',
      nodes: [],
      problem: 'The voters have no leader, so keys, topics and users cannot be changed.',
      remedy: 'Start a majority of the voters. If their disks are lost, see docs/operate/recovery.md.',
    }
  for (const { name, peerUrls = ['its peer URL'] } of nodes.filter(({ facts }) => facts === 'silent'))
    yield {
      level: 'warning',
      check: 'node-down',
      nodes: [name],
      problem: `The node does not answer at ${peerUrls.join(', ')}, and was not checked.`,
      remedy:
        'Start it again, or open that port to the other nodes. If it is lost for good, run "quorate members remove NAME".',
    }
  for (const { name } of nodes.filter(({ facts }) => facts === 'old'))
    yield {
      level: 'warning',
      check: 'node-unchecked',
      nodes: [name],
      problem: 'The node is starting, so only its addresses were checked.',
      remedy: 'Check again when it has started.',
    }
}

function* aboutGroups({ placement: { isActive, groups } }: Checkup): Iterable<Finding> {
  // Without the planner, every group is on all voters, which other rules cover.
  if (!isActive) return
  const leaderless = groups.filter(
    ({ leader, liveCopies, voters }) => leader === '' || 2 * liveCopies <= voters.length,
  )
  if (leaderless.length > 0)
    yield {
      level: 'error',
      check: 'group-offline',
      nodes: [],
      problem: `${groupsText(leaderless.length, groups.length)} no leader or majority, so their data takes no writes.`,
      remedy:
        'Start the nodes that are down, or wait if all run: a new group first elects a leader. See "quorate members".',
    }
  const lacking = groups.filter(({ copies, liveCopies }) => liveCopies < copies)
  if (lacking.length > 0)
    yield {
      level: 'warning',
      check: 'replicas-missing',
      nodes: [],
      problem: `${groupsText(lacking.length, groups.length)} fewer running replicas than they should.`,
      remedy: 'Start the nodes that are down, or add some. "quorate members" shows why a repair waits.',
    }
}

function* aboutVoters(checkup: Checkup): Iterable<Finding> {
  const { length } = votersOf(checkup)
  const level = isOnLoopback(checkup) ? 'note' : 'warning'
  if (length < 3)
    yield {
      level,
      check: 'few-voters',
      nodes: [],
      problem: `With ${length === 1 ? 'one voter' : 'two voters'}, the cluster survives the loss of none.`,
      remedy: 'Run three voters: "quorate members add-voter". Save backups in any case.',
    }
  else if (length % 2 === 0)
    yield {
      level,
      check: 'even-voters',
      nodes: [],
      problem: `${length} voters survive no more failures than ${length - 1}, and a split into halves stops both.`,
      remedy: 'Add or remove one voter.',
    }
}

/** A group stops with a host or zone that has at least half of its replicas. */
function* aboutDomains(checkup: Checkup): Iterable<Finding> {
  const { nodes, placement } = checkup
  const byName = new Map(nodes.map((node) => [node.name, node]))
  const placed = placement.isActive ? placement.groups : []
  const groups = [
    votersOf(checkup),
    ...placed.map(({ voters }) => voters.flatMap((name) => byName.get(name) ?? [])),
  ]
  const zoneCount = new Set(nodes.map(({ zone }) => zone).filter((zone) => zone !== '')).size
  const shareOf = (count: number): string =>
    count === groups.length ? 'all data' : `${count} of ${groups.length} groups`
  for (const kind of ['host', 'zone'] as const) {
    const stopped = new Map<string, { readonly count: number; readonly names: readonly string[] }>()
    for (const replicas of groups) {
      for (const [domain, inside] of Map.groupBy(replicas, (node) => node[kind])) {
        if (domain === '' || inside.length < 2 || 2 * inside.length < replicas.length) continue
        const { count = 0, names = [] } = stopped.get(domain) ?? {}
        stopped.set(domain, {
          count: count + 1,
          names: [...new Set([...names, ...inside.map(({ name }) => name)])],
        })
      }
    }
    // With fewer than three zones, one of them always has a majority.
    const isIntended = isOnLoopback(checkup) || (kind === 'zone' && zoneCount < 3)
    for (const [domain, { count, names }] of stopped)
      yield {
        level: isIntended ? 'note' : 'warning',
        check: `one-${kind}`,
        nodes: names,
        problem: `The loss of ${kind} ${domain} would stop ${shareOf(count)}.`,
        remedy: `Spread the voters and the data nodes over at least three ${kind}s, and name them with --${kind}.`,
      }
  }
}

function* aboutVersions({ nodes }: Checkup): Iterable<Finding> {
  const known = nodes.filter(({ version, facts }) => version !== '' && facts !== 'silent')
  const kinds = kindsOf(
    known.map(({ name, version, commit }) => [
      name,
      commit === undefined ? version : `${version} (${commit})`,
    ]),
  )
  if (kinds !== undefined)
    yield {
      level: 'warning',
      check: 'mixed-versions',
      nodes: [],
      problem: `The nodes run different releases: ${kinds}.`,
      remedy: 'Finish the upgrade, one node at a time.',
    }
}

function* aboutTimeouts(checkup: Checkup): Iterable<Finding> {
  const kinds = kindsOf(
    factsOf(checkup).map(([{ name }, own]) => [name, `${own.heartbeatMs} and ${own.electionMs} ms`]),
  )
  if (kinds !== undefined)
    yield {
      level: 'warning',
      check: 'mixed-timeouts',
      nodes: [],
      problem: `--heartbeat-interval and --election-timeout differ, which can cause elections: ${kinds}.`,
      remedy: 'Give all nodes the same values.',
    }
}

/** Reports only a difference that the delays of the calls cannot explain. */
function* aboutClocks(checkup: Checkup): Iterable<Finding> {
  const clocks = checkup.nodes.flatMap(({ name, clock }) => (clock === undefined ? [] : [{ name, ...clock }]))
  const [fastest] = clocks.toSorted((one, other) => other.aheadMsMin - one.aheadMsMin)
  const [slowest] = clocks.toSorted((one, other) => one.aheadMsMax - other.aheadMsMax)
  if (fastest === undefined || slowest === undefined) return
  const spreadMs = Math.floor(fastest.aheadMsMin - slowest.aheadMsMax)
  const promisedMs = Math.min(...factsOf(checkup).map(([, { clockErrorMs }]) => clockErrorMs || Infinity))
  if (spreadMs <= Math.min(promisedMs, clockSpreadMsMax)) return
  const isBroken = spreadMs > promisedMs
  const effect = isBroken
    ? `That is more than --clock-error (${promisedMs} ms), so an earlier Redis write can win`
    : 'TTLs and the order of always-writable Redis writes are off by as much'
  yield {
    level: isBroken ? 'error' : 'warning',
    check: 'clocks',
    nodes: [fastest.name, slowest.name],
    problem: `The clock of ${fastest.name} is at least ${spreadMs} ms ahead of that of ${slowest.name}. ${effect}.`,
    remedy: 'Synchronise the clocks of all machines, for example with chrony.',
  }
}

function votersOf({ nodes }: Checkup): readonly CheckedNode[] {
  return nodes.filter(({ role }) => role === 'voter')
}

function factsOf({ nodes }: Checkup): (readonly [CheckedNode, NodeFacts])[] {
  return nodes.flatMap((node) => (typeof node.facts === 'string' ? [] : [[node, node.facts] as const]))
}

/** Each value with the names of its nodes. Undefined if all have the same. */
function kindsOf(values: readonly (readonly [name: string, value: string])[]): string | undefined {
  const kinds = [...Map.groupBy(values, ([, value]) => value)]
  if (kinds.length < 2) return undefined
  return kinds.map(([value, some]) => `${value} on ${some.map(([name]) => name).join(', ')}`).join('; ')
}

function groupsText(count: number, total: number): string {
  return `${count} of ${total} groups ${count === 1 ? 'has' : 'have'}`
}
