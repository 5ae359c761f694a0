// Hosts switch `--processes` on and off at random, under load, while processes are killed and paused and hosts lose their power.
// SIMULATION_SEED=1,2,3 selects the seeds.
import assert from 'node:assert/strict'
import test from 'node:test'
import { type NodeId, SeededRandom } from '../../../src/base/util/index.ts'
import { redisPort } from '../../../src/testing/simulator/index.ts'
import { KafkaLoad, RedisLoad } from '../../support/numbered-load.ts'
import { isLeftOut } from '../../support/slow.ts'
import { kafkaPort, type WiredHost, WiredHosts } from '../../support/wired-hosts.ts'

const seeds = (process.env.SIMULATION_SEED ?? '1,2').split(',').map(Number)
const settings = ['off', 'auto', 'auto', 'kafka=2,redis=2', 'kafka=0', 'redis=0']
const shardPort = 7379
const stepCount = 14
const observeEveryMs = 50

for (const seed of seeds) {
  // Every second seed has one host, which holds the only copy of each group.
  const hostCount = seed % 2 === 0 ? 3 : 1
  test(`switches on ${hostCount} hosts lose nothing and keep one copy on each, with seed ${seed}`, async (t) => {
    if (hostCount > 1 && isLeftOut(t)) return
    const random = new SeededRandom(seed)
    const cluster = new WiredHosts(hostCount, ['--redis-mode=consistent'], seed)
    const { scheduler, hosts } = cluster
    const restart = (host: WiredHost): void =>
      host.restart(random.pick(settings), [`--listen-redis-cluster-urls=${host.name}:${shardPort}`])
    hosts.forEach(restart)
    await cluster.settled()
    const violations = watchCopies(cluster)

    const world = { ...cluster.createMachine('load').boot(), clientTime: scheduler }
    const at = (port: number) => ({
      addresses: hosts.map(({ name }) => ({ host: name, port })),
      writers: 2,
      intervalMs: 200,
      valueBytes: 20,
    })
    const kafka = await scheduler.complete(
      KafkaLoad.open(world, { ...at(kafkaPort), partitions: 4, recordsPerWrite: 4 }),
    )
    const redisLoads = [redisPort, shardPort].map(
      (port) => new RedisLoad(world, { ...at(port), listsPerWriter: 2 }),
    )
    await scheduler.complete(kafka.start())
    for (const load of redisLoads) load.start()

    const paces = [kafka, ...redisLoads].map(({ pace }) => pace)
    for (let step = 0; step < stepCount; step++) {
      await strike(cluster, random, restart)
      // The next fault comes during the moves, but only when each client has got through again.
      const counts = paces.map(({ samples }) => samples.length)
      const hasProgress = (): boolean =>
        paces.every(({ samples }, i) => samples.length > (counts[i] ?? 0) + 4)
      await cluster.until(
        () => hasProgress() || cluster.failures.length > 0,
        `writes after step ${step}`,
        25_000,
      )
      await scheduler.run(3_000 * random.unit())
    }
    await cluster.settled(300_000)
    const problems = await scheduler.complete(
      Promise.all([kafka, ...redisLoads].map((load) => load.finish())),
      120_000,
    )
    assert.deepEqual([...problems.flat(), ...violations], [])
  })
}

async function strike(
  cluster: WiredHosts,
  random: SeededRandom,
  restart: (host: WiredHost) => void,
): Promise<void> {
  const host = random.pick(cluster.hosts)
  const [name, { machine }] = random.pick([...host.processes])
  const fault = random.pick(['switch', 'switch', 'crash', 'kill', 'pause'] as const)
  if (fault === 'switch') host.kill()
  else if (fault === 'crash') host.crash()
  else if (fault === 'kill') host.kill(name)
  else machine.pause()
  await cluster.scheduler.run(3_000 * random.unit())
  if (fault === 'pause') machine.resume()
  if (!host.isUp) restart(host)
}

/** Checks all the time that each leader has one voter on each host. One host alone has two during a move, and needs both. */
function watchCopies({ scheduler, hosts }: WiredHosts): ReadonlySet<string> {
  const violations = new Set<string>()
  const hostOf = new Map<NodeId, string>()
  const observe = (): void => {
    scheduler.after(observeEveryMs, observe)
    const running = hosts.flatMap(({ processes }) => [...processes.values()])
    for (const { name, wired } of running) if (wired) hostOf.set(wired.node.group.nodeId, name)
    for (const { number, group } of running.flatMap(({ wired }) => [
      ...(wired?.cluster.replicas.all ?? []),
    ])) {
      if (group.raftView?.role !== 'leader') continue
      const { voters, outgoing } = group.raftView.configuration
      for (const ids of outgoing.length === 0 ? [voters] : [voters, outgoing]) {
        const names = ids.map((id) => hostOf.get(id))
        if (new Set(names).size !== hosts.length || (names.length > hosts.length && hosts.length > 1))
          violations.add(`group ${number} has its voters on ${names.join(', ')}`)
      }
    }
  }
  observe()
  return violations
}
