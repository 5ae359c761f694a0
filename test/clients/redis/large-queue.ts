// BullMQ with its defaults pauses, drains, cleans and obliterates a large queue, on one node and through a follower of three.
//   node --test --test-force-exit test/clients/redis/large-queue.ts
// JOBS sets the size of the queue. REDIS_CLIENTS is as in acceptance.ts.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import test from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually, planCluster } from '../../processes/harness.ts'
import { freePorts } from '../../support/ports.ts'
import { installClients } from './install.ts'

interface LargeQueueProgram {
  emptyLargeQueues(url: string, jobCount: number, noted: (name: string, ms: number) => void): Promise<void>
}

const jobCount = Number(process.env.JOBS ?? 150_000)
const probeEveryMs = 50
const settledMsMax = 120_000
/** A node can close an idle connection just when the next request uses it. */
const headers = { connection: 'close' }

for (const size of [1, 3]) {
  test(`${jobCount} jobs, ${size === 1 ? 'on one node' : 'through a follower'}, while etcd clients go on`, async (t) => {
    const cluster = await planCluster(t, size, ['--redis-mode=consistent', '--listen-kafka-urls='])
    const program: LargeQueueProgram = await import(
      join(installClients(cluster.directory), 'programs', 'large-queue.mjs')
    )
    const ports = await freePorts(2 * size)
    const nodes = cluster.nodes.map((node, at) => {
      const [redis, monitor] = [`redis://127.0.0.1:${ports[2 * at]}`, `http://127.0.0.1:${ports[2 * at + 1]}`]
      node.flags = [...node.flags, `--listen-redis-urls=${redis}`, `--listen-metrics-urls=${monitor}`]
      return { redis, monitor, etcd: `http://${node.endpoint}` }
    })
    await cluster.start()
    const run = (url: string, count: number): Promise<void> =>
      program.emptyLargeQueues(url, count, (name, ms) => count > 0 && t.diagnostic(`${name}: ${ms} ms`))
    // The first use creates the group.
    await eventually(
      'the group',
      () =>
        run(nodes[0]?.redis ?? '', 0).then(
          () => true,
          () => undefined,
        ),
      settledMsMax,
    )
    const groups = () => Promise.all(nodes.map(({ monitor }) => redisGroupAt(monitor)))
    const before = await eventually('a leader', async () => {
      const found = await groups()
      return found.every(Boolean) && found.some((group) => group?.role === 'leader') ? found : undefined
    })
    const leaderAt = before.findIndex((group) => group?.role === 'leader')
    const probe = new AbortController()
    const slowestMs = slowestPut(nodes[leaderAt]?.etcd ?? '', probe.signal)
    await run(nodes[(leaderAt + 1) % size]?.redis ?? '', jobCount).finally(() => probe.abort())
    t.diagnostic(`the slowest put: ${await slowestMs} ms`)
    assert.equal((await groups())[leaderAt]?.term, before[leaderAt]?.term, 'there was no election')
    assert.ok((await slowestMs) < 1_000, 'no put has waited for an election timeout')
  })
}

async function redisGroupAt(monitor: string): Promise<{ role: string; term: number } | undefined> {
  return JSON.parse(await (await fetch(`${monitor}/status`, { headers })).text()).redisDatabases?.group
}

async function slowestPut(etcd: string, ended: AbortSignal): Promise<number> {
  let slowestMs = 0
  while (!ended.aborted) {
    const beganMs = performance.now()
    const response = await fetch(`${etcd}/v3/kv/put`, {
      method: 'POST',
      headers,
      body: '{"key":"YQ==","value":"YQ=="}',
    })
    assert.equal(response.status, 200, await response.text())
    slowestMs = Math.max(slowestMs, Math.round(performance.now() - beganMs))
    await sleep(probeEveryMs)
  }
  return slowestMs
}
