// The present build opens the data directories and backups of each release, and shows clients what the release showed them.
import assert from 'node:assert/strict'
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { planCluster, smallFiles } from '../processes/harness.ts'
import { type Feature, releasedBuild, releases, serveAllProtocols } from '../processes/released.ts'
import { isLeftOut } from '../support/slow.ts'
import { presentLibrary, releasedLibrary } from './library.ts'
import { runCommand, type Server } from './sample.ts'
import { type NamedSample, samplesOf } from './samples.ts'

/** A file of keys and a directory of topics hold no Redis data. */
const isInSnapshot = ([name]: NamedSample): boolean => !name.endsWith('redis')

for (const release of releases) {
  test(`the data of ${release.commit} is complete`, async (t) => {
    if (isLeftOut(t)) return
    const has = (feature: Feature): boolean => release.features.includes(feature)
    const cluster = await planCluster(t, 1, [...smallFiles, '--election-timeout', '500'])
    const node = cluster.node(0)
    const server: Server = { node, ...(await serveAllProtocols(node, undefined, has('sharded redis'))) }
    const pathOf = (name: string): string => join(cluster.directory, name)
    const written = samplesOf(release)
    // The samples of older releases use no library.
    const library = has('streams') ? await releasedLibrary(t, release) : presentLibrary
    const backup = [pathOf('keys.db'), '--topics', pathOf('topics')]

    node.build = await releasedBuild(t, release)
    await node.startReady()
    for (const [, sample] of written) await sample.write(server, library)
    const expected = new Map<string, unknown>()
    for (const [name, sample] of written) expected.set(name, await sample.read(server, library))
    if (has('backups'))
      await runCommand(server, 'snapshot', 'save', ...backup, '--endpoints', `http://${node.endpoint}`)
    if (has('whole backups')) await runCommand(server, 'backup', 'save', pathOf('whole'))
    await node.end('SIGKILL')
    cpSync(node.directory, pathOf('killed'), { recursive: true })
    await node.startReady()
    assert.equal((await node.end('SIGTERM')).code, 0)
    cpSync(node.directory, pathOf('stopped'), { recursive: true })
    node.build = undefined

    const check = async (fill: () => unknown, wanted = written): Promise<void> => {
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
    for (const state of ['killed', 'stopped']) {
      const copy = (): void => cpSync(pathOf(state), node.directory, { recursive: true })
      await t.test(`in the directory of a node that was ${state}`, () => check(copy))
    }
    if (!has('backups')) return
    const member = ['--name', node.name, '--data-dir', node.directory, ...node.flags.slice(0, 2)]
    const flags = [...member, '--initial-advertise-peer-urls', node.peerUrl]
    const restore = () => runCommand(server, 'snapshot', 'restore', ...backup, ...flags)
    await t.test('in a backup', () => check(restore, written.filter(isInSnapshot)))
    if (!has('whole backups')) return
    const restoreWhole = () => runCommand(server, 'backup', 'restore', pathOf('whole'), ...flags)
    await t.test('in a whole backup', () => check(restoreWhole))
  })
}
