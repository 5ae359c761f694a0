// Redis data under random faults, with the promises of docs/use/redis-always-writable.md. The simulator's checkers report lost
// writes, increments that count twice or not at all, deleted data that returns, wrong expiry, two owners of a lock, and members
// that differ.
import { isDeepStrictEqual } from 'node:util'
import { checkRedis } from '../../src/testing/simulator/checkers/check-redis.ts'
import { eventually } from '../processes/harness.ts'
import { errorOf, withRedis } from '../support/redis-client.ts'
import type { Node } from './cluster.ts'
import { Nemesis } from './nemesis.ts'
import { RedisLoad } from './redis-load.ts'
import type { ScenarioContext } from './scenarios.ts'
import type { Session } from './session.ts'
import { faultRounds } from './topics.ts'

const faultsMs = 3_000
const healDeadlineMs = 60_000

export async function runRedis({ session, samples, figure }: ScenarioContext): Promise<void> {
  const { cluster, random } = session
  const load = new RedisLoad(cluster.nodes, random.fork())
  try {
    for (const kinds of Array.from({ length: samples }, () => faultRounds).flat()) {
      const answeredCount = (): number => load.answeredCount
      const cutClients = (): void => undefined
      await new Nemesis({ cluster, random: random.fork(), kinds, cutClients, answeredCount }).run(faultsMs)
      if (await load.progress(healDeadlineMs)) continue
      session.report('Redis clients continue by themselves', `not after ${kinds.join(', ')}`)
      break
    }
    // A node that has just started can serve etcd clients, and still disconnect Redis clients with LOADING.
    for (const node of cluster.nodes) {
      const count = () => withRedis(node, (redis) => redis.must('DBSIZE'))
      await eventually(`Redis data on ${node.name}`, count, healDeadlineMs)
    }
    await writeAlone(session, random.pick(cluster.nodes))
    await waitForReplicas(session, random.pick(cluster.nodes))
  } finally {
    load.stop()
  }
  const history = await load.finish(performance.now() + healDeadlineMs)
  for (const { promise, facts } of [...load.violations, ...checkRedis(history)])
    session.report(promise, facts)
  figure('replies', load.answeredCount)
  figure('decided by a majority', history.agreed.filter(({ returnedAt }) => returnedAt !== undefined).length)
}

/** A member without a majority takes writes, but gives no lock and confirms no replica. */
async function writeAlone(session: Session, node: Node): Promise<void> {
  await session.cluster.isolate(node)
  const [written, replicas, lock] = await withRedis(node, async (redis) => [
    await redis.call(['SET', 'alone', node.name]),
    await redis.call(['WAIT', '1', '300']),
    await redis.call(['SET', 'lock of a minority', node.name, 'NX']),
  ])
  await session.cluster.rejoin(node)
  const report = (promise: string, reply: unknown): void =>
    session.report(promise, `${node.name} replied ${JSON.stringify(reply)}`)
  if (!isDeepStrictEqual(written, { status: 'OK' })) report('a member alone takes Redis writes', written)
  if (replicas !== 0) report('WAIT counts only members that have the writes', replicas)
  if (!errorOf(lock ?? null)?.startsWith('NOQUORUM')) report('a Redis lock needs a majority', lock)
}

/** Writes that WAIT has confirmed are on the disks of the other replicas, so they survive the writer. */
async function waitForReplicas(session: Session, writer: Node): Promise<void> {
  const { cluster } = session
  const value = await withRedis(writer, async (redis) => {
    let count = 0
    const confirm = async (): Promise<string | undefined> => {
      await redis.must(`SET confirmed ${++count}`)
      return (await redis.must('WAIT 2 1000')) === 2 ? `${count}` : undefined
    }
    return await eventually('write on all members', confirm, healDeadlineMs)
  })
  await Promise.all(cluster.nodes.map((node) => cluster.cutPower(node)))
  for (const node of cluster.others(writer)) {
    // One at a time, so that neither gets the write from the other.
    cluster.start(node)
    const read = () => withRedis(node, (redis) => redis.must('GET confirmed'))
    const found = await eventually(`reply of ${node.name}`, read, healDeadlineMs)
    if (found !== value)
      session.report(
        'WAIT counts only members that have the writes',
        `${node.name} has ${found}, not ${value}`,
      )
    await cluster.kill(node)
  }
  await cluster.healAll()
}
