// Runs unmodified clients of Redis Cluster while shards split, a node joins, and another one is drained:
//   node --test --test-force-exit test/clients/redis/sharded.ts
// It needs redis-cli. REDIS_CLIENTS is as in acceptance.ts.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import test from 'node:test'
import {
  eventually,
  ProcessNode,
  planCluster,
  startProgram,
  temporaryDirectory,
} from '../../processes/harness.ts'
import { freePorts } from '../../support/ports.ts'
import { installClients } from './install.ts'

const stepMsMax = 180_000
/** In KiB. It makes each of the six first shards too large. */
const ballast = 2_000

test('ioredis, node-redis, redis-cli and BullMQ run through splits and moves', async (t) => {
  const { startClients, redisCli } = await import(
    join(installClients(temporaryDirectory(t)), 'programs', 'sharded.mjs')
  )
  const ports = await freePorts(4)
  const common = ['--join-token=for-a-test-of-shards', '--listen-kafka-urls=', '--listen-redis-urls=']
  const portFlag = (at: number): string => `--listen-redis-cluster-urls=127.0.0.1:${ports[at]}`
  const cluster = await planCluster(t, 3, [...common, '--split-bytes=300KiB'])
  for (const [at, node] of cluster.nodes.entries()) node.flags = [...node.flags, portFlag(at)]
  await cluster.start()
  const logged = (event: string): number =>
    cluster.nodes
      .map(({ program }) => program.stderr)
      .join()
      .split(event).length - 1

  const clients = await startClients(ports[1])
  const changeCluster = async (): Promise<void> => {
    await clients.fill(ballast)
    await eventually('six splits', () => logged('group-split') >= 6 || undefined, stepMsMax)
    const flags = [...common, `--join=${cluster.node(0).peerUrl}`, '--roles=redis', portFlag(3)]
    const added = new ProcessNode('d1', join(cluster.directory, 'd1'), await freePorts(3), flags)
    cluster.nodes.push(added)
    await added.startReady()
    const drain = startProgram([
      'members',
      'drain',
      cluster.node(0).name,
      `--endpoints=${cluster.node(1).endpoint}`,
    ])
    assert.equal((await drain.ended(stepMsMax)).code, 0, drain.stderr)
  }
  await Promise.race([changeCluster(), clients.running])
  // A loop over the primaries needs leaders that stay.
  const pause = startProgram(['placement', 'pause', `--endpoints=${cluster.node(1).endpoint}`])
  assert.equal((await pause.ended(stepMsMax)).code, 0, pause.stderr)
  const counts: Record<string, number> = await clients.stop(ballast)
  t.diagnostic(`${logged('group-split')} splits; ${JSON.stringify(counts)}`)
  assert.ok(Object.values(counts).every((count) => count > 20))
  const nodes: string = await redisCli(ports[1], 'cluster', 'nodes')
  assert.match(nodes, new RegExp(`:${ports[3]}@0 master .* connected \\d`))
  assert.match(nodes, new RegExp(`:${ports[0]}@0 master .* connected$`, 'm'))
  assert.match(
    await redisCli(ports[1], '--cluster', 'check', `127.0.0.1:${ports[1]}`),
    /All nodes agree.*All 16384 slots covered/s,
  )
})
