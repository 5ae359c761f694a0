// The present build opens the data directories and backups of each release, and shows clients what the release showed them.
import assert from 'node:assert/strict'
import { cpSync, mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { pathToFileURL } from 'node:url'
import { restoreArguments, untilSaved } from '../clients/backup/sample.ts'
import { planCluster, smallFiles } from '../processes/harness.ts'
import {
  chosenReleases,
  type Feature,
  type Release,
  releasedBuild,
  serveAllProtocols,
  useRoleProcesses,
} from '../processes/released.ts'
import { isLeftOut } from '../support/slow.ts'
import { presentLibrary, releasedLibrary } from './library.ts'
import { runCommand, type Server } from './sample.ts'
import { type NamedSample, samplesOf } from './samples.ts'

/** A file of keys and a directory of topics hold no Redis data. */
const isInSnapshot = ([name]: NamedSample): boolean => !name.endsWith('redis')

for (const release of chosenReleases) {
  test(`the data of ${release.commit} is complete`, async (t) => {
    if (isLeftOut(t)) return
    const has = (feature: Feature): boolean => release.features.includes(feature)
    const { server, pathOf, write, check, checkDirectories } = await planNode(t, release)
    const { node } = server
    const backup = [pathOf('keys.db'), '--topics', pathOf('topics')]
    await write()
    if (has('backups'))
      await runCommand(server, 'snapshot', 'save', ...backup, '--endpoints', `http://${node.endpoint}`)
    if (has('whole backups')) await runCommand(server, 'backup', 'save', pathOf('whole'))
    await checkDirectories()

    if (!has('backups')) return
    const member = ['--name', node.name, '--data-dir', node.directory, ...node.flags.slice(0, 2)]
    const flags = [...member, '--initial-advertise-peer-urls', node.peerUrl]
    const restore = () => runCommand(server, 'snapshot', 'restore', ...backup, ...flags)
    await t.test('in a backup', () => check(restore, isInSnapshot))
    if (!has('whole backups')) return
    const restoreWhole = () => runCommand(server, 'backup', 'restore', pathOf('whole'), ...flags)
    await t.test('in a whole backup', () => check(restoreWhole))
  })
}

for (const release of chosenReleases.filter(({ features }) => features.includes('role processes'))) {
  test(`the data of the role processes of ${release.commit} is complete`, async (t) => {
    if (isLeftOut(t)) return
    const { server, write, checkDirectories } = await planNode(t, release)
    server.node.flags = [...server.node.flags, '--redis-mode=consistent']
    await useRoleProcesses(server.node, server)
    await write()
    await checkDirectories()
  })
}

for (const release of chosenReleases.filter(({ features }) => features.includes('continuous backup'))) {
  test(`the continuous backup of ${release.commit} is complete`, async (t) => {
    if (isLeftOut(t)) return
    const { server, pathOf, write, check } = await planNode(t, release)
    const { node } = server
    const { flags } = node
    const urlOf = (store: string): string => pathToFileURL(pathOf(store)).href
    const saveIn = (store: string): void => {
      mkdirSync(pathOf(store))
      node.flags = [...flags, `--backup-url=${urlOf(store)}`, '--backup-period=1s']
    }
    // The first store gets its base from the empty node, and the second one from the full node.
    saveIn('increments')
    await write(() => untilSaved(node))
    await untilSaved(node)
    await node.end('SIGTERM')
    saveIn('base')
    await node.startReady()
    await untilSaved(node)
    await node.end('SIGTERM')
    node.build = undefined
    node.flags = flags

    for (const store of ['increments', 'base']) {
      const restore = () => runCommand(server, ...restoreArguments(urlOf(store), node))
      await t.test(`in its ${store}`, () => check(restore))
    }
  })
}

/** One node of the release, which has not started yet. */
async function planNode(t: TestContext, release: Release) {
  const cluster = await planCluster(t, 1, [...smallFiles, '--election-timeout', '500'])
  const node = cluster.node(0)
  const hasShards = release.features.includes('sharded redis')
  const server: Server = { node, ...(await serveAllProtocols(node, undefined, hasShards)) }
  const pathOf = (name: string): string => join(cluster.directory, name)
  const samples = samplesOf(release)
  const expected = new Map<string, unknown>()
  node.build = await releasedBuild(release)

  /** Starts the node, and writes all samples after `prepare`. */
  const write = async (prepare?: () => Promise<void>): Promise<void> => {
    // The samples of older releases use no library.
    const library = release.features.includes('streams') ? await releasedLibrary(release) : presentLibrary
    await node.startReady()
    await prepare?.()
    for (const [, sample] of samples) await sample.write(server, library)
    for (const [name, sample] of samples) expected.set(name, await sample.read(server, library))
  }

  /** Starts the node on the directory that `fill` makes, and reads and continues the samples. */
  const check = async (fill: () => unknown, isWanted = (_: NamedSample) => true): Promise<void> => {
    const wanted = samples.filter(isWanted)
    rmSync(node.directory, { recursive: true })
    await fill()
    await node.startReady()
    try {
      for (const [name, sample] of wanted)
        assert.deepEqual(await sample.read(server, presentLibrary), expected.get(name), name)
      for (const [, sample] of wanted) await sample.resume(server, presentLibrary)
    } finally {
      await node.end('SIGKILL')
    }
  }

  /** Ends the released node in both ways. From then on, the node has the present build. */
  const checkDirectories = async (): Promise<void> => {
    await node.end('SIGKILL')
    cpSync(node.directory, pathOf('killed'), { recursive: true })
    await node.startReady()
    assert.equal((await node.end('SIGTERM')).code, 0)
    cpSync(node.directory, pathOf('stopped'), { recursive: true })
    node.build = undefined
    for (const state of ['killed', 'stopped']) {
      const copy = (): void => cpSync(pathOf(state), node.directory, { recursive: true })
      await t.test(`in the directory of a node that was ${state}`, () => check(copy))
    }
  }
  return { server, pathOf, write, check, checkDirectories }
}
