import { type ProcessCluster, startCluster } from '../../test/processes/harness.ts'
import { measureCatchUp } from '../cluster-parts.ts'
import { type Load, runLoad } from '../h2load.ts'
import { startMinimal } from '../minimal/start.ts'
import { fill, leaderOf, measureLoad, measureRandomLoad, operations } from '../parts.ts'
import type { Sample } from '../rounds.ts'
import type { Side } from './report.ts'
import { orStop, serversOf } from './servers.ts'
import { type Plan, rateOf, type Servers, type Shown, type Suite, type Work } from './suite.ts'

type Running = Servers & { readonly cluster: ProcessCluster }

const peer = 'etcd 3.6'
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
    oneKey('etcd-put-one', rateOf('puts of one key, 100 x 10', 3), 'put', many),
    randomKeys('etcd-put-random', rateOf('puts of random keys, 100 x 10', 3), 'put'),
    oneKey('etcd-read-one', rateOf('linearizable reads of one key, 100 x 10', 6), 'range', many),
    randomKeys('etcd-read-random', rateOf('linearizable reads of random keys, 100 x 10', 6), 'range'),
  ]
  const waiting = { connections: 1, streams: 1, requests: 6_000 }
  const three = [
    oneKey('etcd-waiting', rateOf('puts of one waiting client, three nodes', 1.1), 'put', waiting),
  ]
  return [
    { peer, start: startOf(1), works: one },
    { peer, start: startOf(3), works: three },
    ...(plan.data(1) > 1 ? [] : [catchUpSuite(plan)]),
  ]
}

/** Each sample starts its own nodes. More data would exceed the 8 GiB that etcd recommends at most. */
function catchUpSuite(plan: Plan): Suite {
  const behindMib = plan.data(1_024)
  const sizes = { ...busy, behindMib, keyCount: 1_000_000, warmUpMs: 1_000, countedMs: plan.load(5_000) }
  const work = `a follower catches up ${behindMib.toLocaleString('en')} MiB under load`
  const catchUp: Work<Servers> = {
    id: 'etcd-catch-up',
    rounds: plan.rounds.catchUp,
    hasLimit: false,
    shown: [
      { work, metric: 'caughtUpSeconds', unit: ' s', target: 1, p99Metric: 'otherPutsP99Ms' },
      { work: 'puts meanwhile', metric: 'putsPerSecondMeanwhile', unit: '/s' },
    ],
    measure: (_, side) => measureCatchUp(commandOf(plan, side), sizes),
  }
  const nothing = async (): Promise<void> => undefined
  return { peer, start: async () => ({ settle: nothing, stop: nothing }), works: [catchUp] }
}

function commandOf({ commands }: Plan, side: Side): string {
  return side === 'peer' ? commands.etcd : commands.quorate
}
