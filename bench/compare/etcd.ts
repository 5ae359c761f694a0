import { type ProcessCluster, startCluster } from '../../test/processes/harness.ts'
import { measureCatchUp } from '../cluster-parts.ts'
import { type Load, runLoad } from '../h2load.ts'
import { startMinimal } from '../minimal/start.ts'
import { fill, leaderOf, measureLeaderKill, measureLoad, measureRandomLoad, operations } from '../parts.ts'
import type { Sample } from '../rounds.ts'
import type { Side } from './report.ts'
import { orStop, serversOf } from './servers.ts'
import {
  type Plan,
  rateOf,
  type Servers,
  type Shown,
  type Suite,
  suiteWithoutServers,
  type Work,
} from './suite.ts'

type Running = Servers & { readonly cluster: ProcessCluster }

const headings = { one: 'etcd, one node', three: 'etcd, three nodes' } as const
const busy = { connections: 100, streams: 10 }

export function etcdSuites(plan: Plan): Suite[] {
  const keyCount = plan.data(100_000)
  const rounds = plan.rounds.quick
  const startOf =
    (size: number) =>
    async (side: Side): Promise<Running> => {
      const isMinimal = side === 'limit'
      const cluster = await (isMinimal
        ? startMinimal('etcd', size)
        : startCluster(commandOf(plan, side), { label: 'bench-etcd', size }))
      if (!isMinimal) await orStop(cluster, async () => fill((await leaderOf(cluster)).endpoint, keyCount))
      return { cluster, ...serversOf(cluster.nodes, () => cluster.stop()) }
    }
  const oneKey = (id: string, shown: Shown, method: 'put' | 'range', usual: Load): Work<Running> => {
    const operation = method === 'put' ? 'put' : 'range linearizable'
    const load = { ...usual, requests: Math.max(usual.connections, plan.load(usual.requests)) }
    const measure = ({ cluster }: Running, side: Side): Promise<Sample> =>
      side === 'limit'
        ? runLoad(cluster.node(0).endpoint, method, operations[operation], load)
        : measureLoad(cluster, operation, load)
    return { id, rounds, hasLimit: true, shown: [shown], warmUp: measure, measure }
  }
  const randomKeys = (id: string, shown: Shown, method: 'put' | 'range'): Work<Running> => ({
    id,
    rounds,
    hasLimit: false,
    shown: [shown],
    measure: ({ cluster }) =>
      measureRandomLoad(cluster, method, { ...busy, keyCount, countedMs: plan.load(3_000) }),
  })
  const many = { ...busy, requests: 150_000 }
  const one = [
    oneKey('etcd-put-one', rateOf('puts of one key'), 'put', many),
    randomKeys('etcd-put-random', rateOf('puts of random keys'), 'put'),
    oneKey('etcd-read-one', rateOf('linearizable reads of one key'), 'range', many),
    randomKeys('etcd-read-random', rateOf('linearizable reads of random keys'), 'range'),
  ]
  const waiting = { connections: 1, streams: 1, requests: 6_000 }
  const three = [
    randomKeys('etcd-three', rateOf('puts of random keys'), 'put'),
    oneKey('etcd-waiting', rateOf('puts of one waiting client'), 'put', waiting),
  ]
  return [
    { heading: headings.one, start: startOf(1), works: one },
    { heading: headings.three, start: startOf(3), works: three },
    // A catch-up of more data would exceed the 8 GiB that etcd recommends at most.
    suiteWithoutServers(
      headings.three,
      plan.data(1) > 1 ? [failover(plan)] : [failover(plan), catchUp(plan)],
    ),
  ]
}

function failover(plan: Plan): Work<Servers> {
  return {
    id: 'etcd-failover',
    rounds: plan.rounds.quick,
    hasLimit: false,
    shown: [{ work: 'from a kill of the leader to the next put', metric: 'ms', unit: ' ms' }],
    measure: async (_, side) => ({ ms: await measureLeaderKill(commandOf(plan, side)) }),
  }
}

function catchUp(plan: Plan): Work<Servers> {
  const behindMib = plan.data(1_024)
  // Both servers can take this rate. At full speed, the faster one would give its follower more to catch up.
  const perSecondMax = 2_000
  const sizes = {
    ...busy,
    perSecondMax,
    behindMib,
    keyCount: 1_000_000,
    warmUpMs: 1_000,
    countedMs: plan.load(5_000),
  }
  const work = `a follower catches up ${behindMib.toLocaleString('en')} MiB at ${perSecondMax.toLocaleString('en')} puts a second`
  return {
    id: 'etcd-catch-up',
    rounds: plan.rounds.large,
    hasLimit: false,
    shown: [{ work, metric: 'caughtUpSeconds', unit: ' s', p99Metric: 'otherPutsP99Ms' }],
    measure: (_, side) => measureCatchUp(commandOf(plan, side), sizes),
  }
}

function commandOf({ commands }: Plan, side: Side): string {
  return side === 'peer' ? commands.etcd : commands.quorate
}
