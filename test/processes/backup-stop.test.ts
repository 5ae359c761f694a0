// Nodes with a continuous backup are stopped while clients write. The backup has every write that was acknowledged.
import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { connect } from '../../src/index.ts'
import { freeStep } from '../support/ports.ts'
import { withRedis } from '../support/redis-client.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, type ProcessNode, planCluster, startProgram, temporaryDirectory } from './harness.ts'
import { serveAllProtocols } from './released.ts'

type Ports = Awaited<ReturnType<typeof serveAllProtocols>>

const deadlineMs = 120_000
const layouts = [
  { name: 'a node with role processes', count: 1, flags: ['--processes=kafka=1,redis=1'] },
  { name: 'three nodes at the same time', count: 3, flags: [] },
]

for (const { name, count, flags } of layouts)
  test(`a stop of ${name} leaves no write out of the backup`, async (t) => {
    if (isLeftOut(t)) return
    const url = `file://${temporaryDirectory(t)}`
    const backupFlags = [`--backup-url=${url}`, '--backup-period=30s', '--redis-mode=consistent']
    const cluster = await planCluster(t, count, [...backupFlags, ...flags])
    const served: Ports[] = []
    for (const node of cluster.nodes) {
      const ports = await serveAllProtocols(node)
      served.push(ports)
      if (flags.length > 0)
        node.flags = [
          ...node.flags,
          `--process-port-step=${await freeStep([node.peerPort, ports.kafkaPort], 3)}`,
        ]
    }
    await cluster.start()
    const hasBase = () => cluster.nodes.some(({ program }) => program.stderr.includes('backup-base-saved'))
    await eventually('first base', () => hasBase() || undefined, deadlineMs)
    const client = connect(cluster.node(0).endpoint)
    const orders = client.topic('orders')
    await orders.create({ partitions: 1 })
    await orders.publish('paid')
    await client.put('order', 'paid')
    await client.close()
    const counted = { acknowledged: 0 }
    const counting = served.map((ports) => countUntilClosed(ports, counted))
    await eventually('writes', () => counted.acknowledged > 0 || undefined, deadlineMs)

    for (const { code } of await Promise.all(cluster.nodes.map((node) => node.end('SIGTERM'))))
      assert.equal(code, 0)
    await Promise.all(counting)
    for (const { program } of cluster.nodes) assert.doesNotMatch(program.stderr, /backup-behind-at-stop/)
    const { node, ports } = await restored(t, url)
    assert.match(await run('get', 'order', `--endpoints=${node.endpoint}`), /paid/)
    assert.match(
      await run('consume', 'orders', '--from=start', '--count=1', `--endpoints=${node.endpoint}`),
      /paid/,
    )
    const saved = Number(await withRedis(ports, (redis) => redis.must('INCRBY orders 0')))
    assert.ok(saved >= counted.acknowledged, `${saved} of ${counted.acknowledged} writes`)
  })

async function countUntilClosed(ports: Ports, counted: { acknowledged: number }): Promise<void> {
  await withRedis(ports, async (redis) => {
    for (;;) counted.acknowledged = Math.max(Number(await redis.must('INCR orders')), counted.acknowledged)
  }).catch(() => undefined)
}

async function restored(t: TestContext, url: string): Promise<{ node: ProcessNode; ports: Ports }> {
  const node = (await planCluster(t, 1)).node(0)
  const ports = await serveAllProtocols(node)
  const member = [
    `--initial-cluster=${node.name}=${node.peerUrl}`,
    `--initial-advertise-peer-urls=${node.peerUrl}`,
  ]
  await run('backup', 'restore', url, `--name=${node.name}`, `--data-dir=${node.directory}`, ...member)
  await node.startReady()
  return { node, ports }
}

async function run(...args: string[]): Promise<string> {
  const program = startProgram(args)
  assert.equal((await program.ended(deadlineMs)).code, 0, program.stderr)
  return program.stdout
}
