// `backup restore-part` brings a queue back that the previous release has saved as topics and keys.
import assert from 'node:assert/strict'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { pathToFileURL } from 'node:url'
import { createNodeTime } from '../../src/base/platform/index.ts'
import { MemberClient, readEndpoints } from '../../src/sdk/client/index.ts'
import { roomsOf } from '../../src/server/backup/part-plans/index.ts'
import { type PartCluster, prepareOldQueue } from '../../src/server/backup/parts/index.ts'
import { readSavedQueue, stateInDirectory } from '../../src/server/backup/restore/index.ts'
import { untilSaved } from '../clients/backup/sample.ts'
import { planCluster, temporaryDirectory } from '../processes/harness.ts'
import { previousRelease, releasedBuild, serveAllProtocols } from '../processes/released.ts'
import { isLeftOut } from '../support/slow.ts'
import { jobs, jobsWithIds, jobsWithResults } from './job-sample.ts'
import { presentLibrary, releasedLibrary, withClient } from './library.ts'
import { runCommand, type Server } from './sample.ts'

const samples = Object.entries({ mails: jobs, bills: jobsWithIds, exports: jobsWithResults })

test(`a queue in a backup of ${previousRelease.commit} comes back whole`, async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 1)
  const node = cluster.node(0)
  const server: Server = { node, ...(await serveAllProtocols(node)) }
  const [whole, store] = [join(cluster.directory, 'whole'), join(cluster.directory, 'store')]
  const { flags } = node
  mkdirSync(store)
  node.flags = [...flags, `--backup-url=${pathToFileURL(store)}`, '--backup-period=1s']
  node.build = await releasedBuild(previousRelease)
  await node.startReady()
  await untilSaved(node)
  const library = await releasedLibrary(previousRelease)
  const expected = new Map<string, unknown>()
  for (const [queue, sample] of samples) {
    await sample.write(server, library)
    expected.set(queue, await sample.read(server, library))
  }
  await runCommand(server, 'backup', 'save', whole)
  await untilSaved(node)
  await node.stop()
  node.build = undefined
  node.flags = flags
  await node.startReady()

  const restore = (place: string, ...args: string[]) =>
    runCommand(server, 'backup', 'restore-part', place, ...args)
  const check = async (wanted = samples): Promise<void> => {
    for (const [queue, sample] of wanted) {
      assert.deepEqual(await sample.read(server, presentLibrary), expected.get(queue), queue)
      await sample.resume(server, presentLibrary)
    }
  }
  const bills = samples.filter(([queue]) => queue === 'bills')
  await check()

  await t.test('but not in pieces, under another name, or over a queue', async () => {
    for (const topic of ['bills.jobs', 'bills.jobs.delayed', 'bills.jobs.dead'])
      await assert.rejects(restore(whole, '--topic', topic, '--replace'), /Give --queue bills/)
    await assert.rejects(
      restore(whole, '--topic', 'bills.jobs.delayed', '--as', 'x.jobs.delayed'),
      /Give --queue bills/,
    )
    await assert.rejects(restore(whole, '--queue', 'bills', '--as', 'copy'), /only get its own name/)
    await assert.rejects(restore(whole, '--queue', 'bills'), /the queue bills exists.*--replace/)
    await assert.rejects(restore(whole, '--queue', 'bils'), /did you mean bills\?/)
    assert.match(
      await restore(whole, '--topic', 'bills.jobs', '--as', 'records'),
      /restored the topic records/,
    )
  })

  await t.test('in place of the migrated one, and only once', async () => {
    for (const [queue] of samples)
      assert.match(await restore(whole, '--queue', queue, '--replace'), /DELETES/)
    await check()
    assert.match(await restore(whole, '--queue', 'bills', '--replace'), /nothing to do/)
  })

  await t.test('from the increments of a continuous backup', async () => {
    await runCommand(server, 'jobs', 'obliterate', 'bills')
    assert.match(await restore(pathToFileURL(store).href, '--queue', 'bills'), /creates bills/)
    await check(bills)
  })

  await t.test('after interruptions, between which a program uses the queue', async () => {
    await runCommand(server, 'jobs', 'obliterate', 'bills')
    const part = await readSavedQueue(stateInDirectory(whole), 'bills', temporaryDirectory(t))
    assert.ok('old' in part)
    const member = new MemberClient({
      endpoint: readEndpoints(node.endpoint, false)[0] ?? assert.fail(),
      tls: undefined,
      login: undefined,
      timeoutMs: 60_000,
      timeoutText: 'no response',
    })
    t.after(() => member.close())
    const killed = new Error('the command is killed')
    let callsLeft = Number.POSITIVE_INFINITY
    const calls: PartCluster = {
      time: createNodeTime(),
      rooms: roomsOf(undefined),
      call: (...request) => (callsLeft-- > 0 ? member.call(...request) : Promise.reject(killed)),
    }
    let killCount = 0
    for (; ; killCount++) {
      callsLeft = Number.POSITIVE_INFINITY
      const { plan, run } = await prepareOldQueue(calls, part.old, { target: 'bills', onConflict: 'refuse' })
      assert.equal(plan.refusal, undefined)
      callsLeft = killCount + 1
      if (await run().then(Boolean, (error: unknown) => assert.equal(error, killed))) break
      await withClient(server, presentLibrary, (client) => client.jobs('bills').settings())
    }
    assert.ok(killCount >= 10, `${killCount} interruptions`)
    await check(bills)
  })
})
