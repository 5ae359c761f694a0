// A rolling upgrade of a cluster that has grown by data nodes or role processes, with every kind of data, the programs that
// use it, and a continuous backup. Job workers of both builds run throughout.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { pathToFileURL } from 'node:url'
import { restoreArguments, untilSaved } from '../clients/backup/sample.ts'
import { auth, users } from '../released/key-samples.ts'
import { presentLibrary, releasedLibrary } from '../released/library.ts'
import { assertRulesHold, redisRules } from '../released/rule-sample.ts'
import { runCommand, type Server } from '../released/sample.ts'
import { samplesOf } from '../released/samples.ts'
import {
  consistentLoad,
  eventLoad,
  jobLoad,
  paceMs,
  renameLoad,
  Service,
  schemaLoad,
  shardedLoad,
} from '../released/upgrade-loads.ts'
import { freePorts } from '../support/ports.ts'
import { withRedis } from '../support/redis-client.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, ProcessNode, planCluster, temporaryDirectory } from './harness.ts'
import {
  canRollFrom,
  chosenReleases,
  releasedBuild,
  serveAllProtocols,
  useRoleProcesses,
} from './released.ts'
import { Writers } from './writers.ts'

type Growth = 'data nodes' | 'role processes'

/** The other samples read all keys or all topics, which the load changes. */
const sampleNames = [
  'consistent redis',
  'sharded redis',
  'schemas',
  'jobs',
  'job ids',
  'job results',
  'streams',
]
const commonFlags = ['--join-token=for-a-rolling-upgrade', '--redis-mode=consistent']
const alice = { user: 'alice', password: 'password of alice' }

const growths: readonly Growth[] = ['data nodes', 'role processes']
const upgrades = chosenReleases
  .filter(canRollFrom)
  .flatMap((release) => growths.map((growth) => ({ release, growth })))

for (const { release, growth } of upgrades) {
  test(`a rolling upgrade from ${release.commit} with ${growth} loses nothing`, async (t) => {
    if (isLeftOut(t)) return
    const library = await releasedLibrary(release)
    const backupUrl = pathToFileURL(temporaryDirectory(t)).href
    const flags = [`--backup-url=${backupUrl}`, '--backup-period=2s']
    const { cluster, servers, order } = await startGrownCluster(
      t,
      await releasedBuild(release),
      growth,
      flags,
    )
    const [n1, n2, n3, ...dataNodes] = servers as [Server, Server, Server, ...Server[]]
    const samples = samplesOf(release).filter(([name]) => sampleNames.includes(name))
    const expected = new Map<string, unknown>()
    for (const [name, sample] of samples) {
      await sample.write(n1, library)
      expected.set(name, await sample.read(n1, library))
    }
    await eventually('replicas on all data nodes', async () => {
      for (const { node } of dataNodes)
        assert.match((await node.http('/metrics')).text, /^quorate_node_replicas [1-9]/m)
      return true
    })

    const finishedJobs = new Set<string>()
    const endpoints = [n1, n2, n3].map(({ node }) => node.endpoint)
    const oldService = new Service(library, endpoints, finishedJobs)
    const newService = new Service(presentLibrary, endpoints, finishedJobs)
    let current = oldService
    let addingJobs = oldService
    await oldService.start()
    const writers = new Writers(t, cluster.nodes, 1, paceMs / 2)
    const loads = [
      consistentLoad(t, servers),
      renameLoad(t, servers),
      shardedLoad(t, servers),
      schemaLoad(t, servers),
      eventLoad(t, servers, () => current),
      jobLoad(t, servers, () => addingJobs, finishedJobs),
    ]
    t.after(() => Promise.all([oldService.client.close(), newService.client.close()]))
    const progress = async (when: string): Promise<void> => {
      await Promise.all([writers.more(20), ...loads.map(({ load }) => load.more(2 * servers.length, when))])
    }
    await progress('before the upgrade')
    await untilSaved(n1.node)

    for (const server of order) {
      const { node } = server
      await node.stop()
      node.build = undefined
      await node.startReady()
      await progress(`after the upgrade of ${node.name}`)
      await untilSaved(n1.node)
      // Reading takes long, so only the first and the last node do it.
      for (const [name, sample] of server === order[0] || server === order.at(-1) ? samples : []) {
        const isMixed = server !== order.at(-1)
        const read = () => sample.read(server, isMixed && name.startsWith('job') ? library : presentLibrary)
        const found = await eventually(`${name} at ${node.name}`, async () => [await read()])
        assert.deepEqual(found, [expected.get(name)], `${name} at ${node.name}`)
      }
      if (server === n1) {
        // From here on, workers of both builds share the stream, and the new job worker waits.
        await newService.start()
        current = newService
        // The majority that is left has one voter of each build.
        await n2.node.end('SIGKILL')
        await progress('without a voter')
        await n2.node.startReady()
      }
    }
    await progress('while an old program adds jobs for a new worker')
    assert.equal(newService.reported.filter((text) => text.startsWith('the worker waits')).length, 1)
    addingJobs = newService
    await oldService.stop()
    await progress('after the upgrade')

    await Promise.all([writers.stop(), ...loads.map(({ load }) => load.stop())])
    for (const { check } of loads) await check()
    for (const node of cluster.nodes) await writers.check(node)
    await newService.stop()
    await untilSaved(n1.node)
    const savedMs = Date.now()
    for (const [, sample] of samples) await sample.resume(n1, presentLibrary)
    assert.deepEqual(
      cluster.nodes.filter((node) => node.endedByItself).map(({ name }) => name),
      [],
    )
    t.diagnostic(loads.map(({ load }) => `${load.name}: ${load.acknowledged.length}`).join(', '))

    // The base is the release's. Its increments come from both builds, and from clusters that had both.
    await untilSaved(n1.node)
    await cluster.stop(true)
    const restored = await restoreAlone(t, backupUrl, savedMs)
    await writers.check(restored.node)
    for (const [name, sample] of samples)
      assert.deepEqual(await sample.read(restored, presentLibrary), expected.get(name), `restored ${name}`)
  })

  test(`a rolling upgrade from ${release.commit} with ${growth} keeps users served, and revocations hold`, async (t) => {
    if (isLeftOut(t)) return
    const { servers, order } = await startGrownCluster(t, await releasedBuild(release), growth)
    const [n1] = servers as [Server]
    await users.write(n1, presentLibrary)
    await redisRules.write(n1, presentLibrary)
    await runCommand(n1, 'topic', 'create', 'events')
    await runCommand(n1, 'acl', 'allow', 'alice', 'write', 'topic', 'events')
    await auth(n1, 'enable', {})
    const { token } = await auth(n1, 'authenticate', { name: 'root', password: 'password of root' })

    for (const server of order) {
      await server.node.stop()
      server.node.build = undefined
      await server.node.startReady()
      for (const one of servers) {
        await eventually(`writes at ${one.node.name} after the upgrade of ${server.node.name}`, () =>
          writeAsAlice(one),
        )
        await assert.rejects(
          withRedis(one, (client) => client.must('SET key/1 anonymous')),
          /NOAUTH/,
        )
        await assertRulesHold(one)
      }
      await auth(n1, 'user/revoke', { name: 'alice', role: 'alice' }, String(token))
      for (const one of servers) await assert.rejects(setAsAlice(one), /NOPERM/)
      await auth(n1, 'user/grant', { user: 'alice', role: 'alice' }, String(token))
    }
  })
}

async function writeAsAlice(server: Server): Promise<true> {
  await setAsAlice(server)
  const client = presentLibrary.connect(server.node.endpoint, alice)
  try {
    await client.put('key/1', 'value')
    await client.topic('events').publish('event')
    return true
  } finally {
    await client.close()
  }
}

function setAsAlice(server: Server): Promise<unknown> {
  return withRedis(server, async (client) => {
    await client.must(['AUTH', alice.user, alice.password])
    return await client.must('SET key/1 value')
  })
}

/** Three voters, with two data nodes or with role processes. All run `build`, and serve all protocols. */
async function startGrownCluster(
  t: TestContext,
  build: string,
  growth: Growth,
  voterFlags: readonly string[] = [],
) {
  const cluster = await planCluster(t, 3, [...commonFlags, ...voterFlags])
  const seed = cluster.node(0).peerUrl
  for (const name of growth === 'data nodes' ? ['d1', 'd2'] : []) {
    const flags = [...commonFlags, `--join=${seed}`, '--roles=kafka,redis']
    cluster.nodes.push(new ProcessNode(name, join(cluster.directory, name), await freePorts(3), flags))
  }
  const servers: Server[] = []
  for (const node of cluster.nodes) {
    node.build = build
    const ports = await serveAllProtocols(node, undefined, true)
    if (growth === 'role processes') await useRoleProcesses(node, ports)
    servers.push({ node, ...ports })
  }
  await Promise.all(cluster.nodes.slice(0, 3).map((node) => node.startReady()))
  for (const node of cluster.nodes.slice(3)) await node.startReady()
  // A new data node meets old voters first, and an old data node meets new voters last.
  const order = [...servers.slice(3, 4), ...servers.slice(0, 3), ...servers.slice(4)]
  return { cluster, servers, order }
}

/** A single node of the present build, with the state that the backup had at that time. */
async function restoreAlone(t: TestContext, url: string, atMs: number): Promise<Server> {
  const node = (await planCluster(t, 1, commonFlags)).node(0)
  const server = { node, ...(await serveAllProtocols(node, undefined, true)) }
  await runCommand(server, ...restoreArguments(url, node), `--at=${new Date(atMs).toISOString()}`)
  await node.startReady()
  return server
}
