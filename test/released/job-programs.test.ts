// Programs of the previous release go on with their queue while their node is upgraded.
import assert from 'node:assert/strict'
import test from 'node:test'
import { messageOf } from '../../src/base/util/index.ts'
import { eventually, planCluster } from '../processes/harness.ts'
import { previousRelease, releasedBuild, serveAllProtocols } from '../processes/released.ts'
import { isLeftOut } from '../support/slow.ts'
import { presentLibrary, releasedLibrary } from './library.ts'
import { runCommand } from './sample.ts'

const newerVersion = /a newer version of quorate has written (a key under )?mails\.jobs\//

test(`a worker of ${previousRelease.commit} stops with a message, and the jobs that its programs add still run`, async (t) => {
  if (isLeftOut(t)) return
  const node = (await planCluster(t, 1)).node(0)
  const server = { node, ...(await serveAllProtocols(node)) }
  node.build = await releasedBuild(previousRelease)
  await node.startReady()
  const oldClient = (await releasedLibrary(previousRelease)).connect(node.endpoint)
  t.after(() => oldClient.close())
  const old = oldClient.jobs<string>('mails')
  await old.add('before', { id: 'before', delayMs: 3_600_000 })
  const oldRuns: string[] = []
  const startOldWorker = async () => {
    const reported: string[] = []
    const onError = (error: unknown): void => void reported.push(messageOf(error))
    const started = await old.work(({ data }) => oldRuns.push(data), { onError })
    const told = (what: string) =>
      eventually(what, () => reported.find((text) => newerVersion.test(text)), 90_000)
    return { stop: () => started.stop(), told }
  }
  const early = await startOldWorker()
  await node.stop()
  node.build = undefined
  await node.startReady()
  await early.told('message of a worker that has been running')
  const late = await startOldWorker()
  await late.told('message of a worker that starts')

  const client = presentLibrary.connect(node.endpoint)
  t.after(() => client.close())
  const mails = client.jobs<string>('mails')
  assert.equal((await mails.get('before'))?.state, 'delayed')
  for (const call of [
    () => old.get('before'),
    () => old.cancel('before'),
    () => old.add('x', { id: 'before' }),
  ])
    await assert.rejects(call, newerVersion)

  const added = new Map<string, string>()
  for (const [data, options] of Object.entries({
    plain: {},
    own: { id: 'own' },
    high: { priority: 'high' },
    delayed: { delayMs: 300 },
  } as const))
    added.set((await old.add(data, options)).id, data)
  const runs = new Map<string, string>()
  const worker = await mails.work(({ id, data }) => void runs.set(id, runs.has(id) ? 'twice' : data))
  await eventually('the run of each job', () => runs.size >= added.size || undefined)
  await Promise.all([worker.stop(), early.stop(), late.stop()])
  assert.deepEqual([runs, oldRuns], [added, []])
  assert.equal((await mails.get('own'))?.state, 'finished')

  await runCommand(server, 'jobs', 'obliterate', 'mails')
  await node.stop()
  await node.startReady()
  assert.deepEqual([await mails.get('before'), await client.count('mails.jobs/')], [undefined, 0])
  for (const list of ['jobs', 'topic']) assert.doesNotMatch(await runCommand(server, list, 'list'), /mails/)
})
