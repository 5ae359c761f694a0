// A cluster of each release stops, and starts again with the present build. That of the previous release can go back
// while one voter is not upgraded.
import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { clusterVersionMax } from '../../src/etcd/mvcc/index.ts'
import { eventually, planCluster, smallFiles } from '../processes/harness.ts'
import {
  chosenReleases,
  previousRelease,
  type Release,
  releasedBuild,
  serveAllProtocols,
} from '../processes/released.ts'
import { isLeftOut } from '../support/slow.ts'
import { type Library, presentLibrary, releasedLibrary } from './library.ts'
import { mergingRedis } from './redis-sample.ts'
import type { Server } from './sample.ts'
import { type NamedSample, samplesOf } from './samples.ts'

for (const release of chosenReleases) {
  test(`a stopped cluster of ${release.commit} starts with all its data`, async (t) => {
    if (isLeftOut(t)) return
    const { upgrade, resume } = await startWithSamples(t, release, smallFiles, clusterSamplesOf(release))
    await upgrade()
    await resume()
  })
}

test('a released cluster without flags can go back from two upgraded nodes, and gets a consistent database 0', async (t) => {
  if (isLeftOut(t) || !chosenReleases.includes(previousRelease)) return
  // The other samples use features that raise the cluster version.
  const samples = clusterSamplesOf(previousRelease).filter(([name]) =>
    ['keys', 'redis', 'users'].includes(name),
  )
  const { cluster, upgrade, upgradeSome, rollBack, resume } = await startWithSamples(
    t,
    previousRelease,
    [],
    samples,
  )
  for (const node of cluster.nodes) assert.equal((await node.status()).group.clusterVersion, 3)
  await upgradeSome()
  await rollBack()
  await upgrade()
  await resume()
})

/** In a cluster of a release, database 0 is always-writable, so it takes no lists and streams. */
function clusterSamplesOf(release: Release): NamedSample[] {
  return samplesOf(release).map(([name, sample]) => [name, name === 'redis' ? mergingRedis : sample])
}

/** Starts three nodes of the release, and writes the samples. Each change of their builds checks them at each node. */
async function startWithSamples(
  t: TestContext,
  release: Release,
  flags: readonly string[],
  samples: readonly NamedSample[],
) {
  const cluster = await planCluster(t, 3, flags)
  const hasShards = samples.some(([name]) => name === 'sharded redis')
  const servers: Server[] = []
  for (const node of cluster.nodes) {
    node.build = await releasedBuild(release)
    servers.push({ node, ...(await serveAllProtocols(node, undefined, hasShards)) })
  }
  const [first] = servers as [Server]
  // The samples of older releases use no library.
  const library = release.features.includes('streams') ? await releasedLibrary(release) : presentLibrary
  await cluster.start()
  for (const [, sample] of samples) await sample.write(first, library)
  const expected = new Map<string, unknown>()
  for (const [name, sample] of samples) expected.set(name, await sample.read(first, library))

  const checkSamples = async (reader: Library): Promise<void> => {
    for (const server of servers) {
      for (const [name, sample] of samples) {
        const what = `${name} at ${server.node.name}`
        const found = await eventually(what, async () => [await sample.read(server, reader)])
        assert.deepEqual(found, [expected.get(name)], what)
      }
    }
  }
  const restartWith = async (build: string | undefined, nodes = cluster.nodes): Promise<void> => {
    await Promise.all(cluster.nodes.map((node) => node.stop()))
    for (const node of nodes) node.build = build
    await cluster.start()
  }
  const upgrade = async (): Promise<void> => {
    await restartWith(undefined)
    for (const node of cluster.nodes) {
      const isConverted = async () => (await node.status()).redisDatabases?.mode === 'consistent' || undefined
      await eventually(`a consistent database 0 at ${node.name}`, isConverted)
    }
    await checkSamples(presentLibrary)
    await eventually('the newest cluster version', async () => {
      for (const node of cluster.nodes)
        assert.equal((await node.status()).group.clusterVersion, clusterVersionMax)
      return true
    })
  }
  const upgradeSome = async (): Promise<void> => {
    await restartWith(undefined, cluster.nodes.slice(1))
    await checkSamples(library)
  }
  const rollBack = async (): Promise<void> => {
    await restartWith(await releasedBuild(release))
    await checkSamples(library)
  }
  const resume = async (): Promise<void> => {
    for (const [, sample] of samples) await sample.resume(first, presentLibrary)
  }
  return { cluster, upgrade, upgradeSome, rollBack, resume }
}
