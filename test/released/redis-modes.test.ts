// A cluster of a release without consistent Redis databases gets them through a rolling upgrade.
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { eventually, planCluster, runToEnd } from '../processes/harness.ts'
import { releasedBuild, releases, serveAllProtocols } from '../processes/released.ts'
import { withRedis } from '../support/redis-client.ts'
import { isLeftOut } from '../support/slow.ts'
import { presentLibrary } from './library.ts'
import { redis } from './redis-sample.ts'
import { runCommand, type Server } from './sample.ts'

const release = releases.find(({ commit }) => commit === 'a06c8b13') ?? assert.fail()
const consistent = ['--redis-mode', 'consistent']

function run(server: Server, ...commands: readonly string[]): Promise<unknown> {
  return withRedis(server, async (client) =>
    (await Promise.all(commands.map((one) => client.must(one)))).at(-1),
  )
}

async function converted({ node }: Server): Promise<void> {
  await eventually(
    'conversion',
    async () => /"mode":"consistent"/.test((await node.http('/status')).text) || undefined,
  )
}

test('consistent databases wait for the last upgrade, which can be rolled back until they are used', async (t) => {
  if (isLeftOut(t)) return
  const released = await releasedBuild(release)
  const cluster = await planCluster(t, 3)
  const servers = await Promise.all(
    cluster.nodes.map(async (node) => ({ node, ...(await serveAllProtocols(node)) })),
  )
  const [first, second, last] = servers as [Server, Server, Server]
  const { flags } = first.node
  const restart = async (
    { node }: Server,
    build: string | undefined,
    more: readonly string[] = [],
  ): Promise<void> => {
    await node.end('SIGTERM')
    node.build = build
    node.flags = [...flags, ...more]
    await node.startReady()
  }
  for (const node of cluster.nodes) node.build = released
  await cluster.start()
  for (const server of servers) await run(server, 'INCR visits')
  for (const server of servers) await restart(server, undefined)
  await restart(last, released)

  const asOld = ['placement', 'settings', `--endpoints=${last.node.endpoint}`]
  await eventually(
    'advice',
    async () => /may need an upgrade.*: n3 \(runs 0\.1\.0\)$/m.exec((await runToEnd(asOld)).stderr)?.[0],
  )
  const { stdout } = await runToEnd(['members', 'can-stop', 'n1', `--endpoints=${first.node.endpoint}`])
  assert.match(stdout, /^keep n1 running: .*need an upgrade.*n3/)

  await restart(first, undefined, consistent)
  await assert.rejects(run(second, 'SELECT 1', 'GET a'), /need this release on all members: .*n3/)
  await eventually(
    'reason',
    async () => /conversion.*waits.*n3/.test((await first.node.http('/status')).text) || undefined,
  )
  for (const server of servers) await run(server, 'INCR visits')

  await restart(last, undefined)
  for (const server of servers) await converted(server)
  assert.equal(await run(second, 'RPUSH jobs a', 'GET visits'), '6')
  assert.equal(await run(last, 'SELECT 1', 'RPUSH jobs a'), 1)
  await last.node.end('SIGTERM')
  last.node.build = released
  last.node.start()
  await last.node.ended()
  assert.match(last.node.program.stderr, /start a newer build/)
})

test('the Redis data of that release is converted completely, in its directory and from a backup', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 1)
  const node = cluster.node(0)
  const server: Server = { node, ...(await serveAllProtocols(node)) }
  const backup = join(cluster.directory, 'backup')
  node.build = await releasedBuild(release)
  await node.startReady()
  await redis.write(server, presentLibrary)
  const expected = await redis.read(server, presentLibrary)
  await node.end('SIGKILL')
  node.build = undefined
  await node.startReady()
  await runCommand(server, 'backup', 'save', backup)
  const member = ['--name', node.name, '--data-dir', node.directory, ...node.flags.slice(0, 2)]
  node.flags = [...node.flags, ...consistent]
  for (const source of ['directory', 'backup']) {
    await node.end('SIGKILL')
    if (source === 'backup') {
      rmSync(node.directory, { recursive: true })
      await runCommand(
        server,
        'backup',
        'restore',
        backup,
        ...member,
        '--initial-advertise-peer-urls',
        node.peerUrl,
      )
    }
    await node.startReady()
    await converted(server)
    assert.deepEqual(await redis.read(server, presentLibrary), expected, source)
    await redis.resume(server, presentLibrary)
  }
})
