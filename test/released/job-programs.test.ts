// Programs of the previous release go on with their queue while their node is upgraded.
import assert from 'node:assert/strict'
import test from 'node:test'
import { messageOf } from '../../src/base/util/index.ts'
import type { RunningJob } from '../../src/index.ts'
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

test(`a job of ${previousRelease.commit} commits once, before or after its copy, and a new worker can start first`, async (t) => {
  if (isLeftOut(t)) return
  const node = (await planCluster(t, 1)).node(0)
  await serveAllProtocols(node)
  node.build = await releasedBuild(previousRelease)
  await node.startReady()
  const oldClient = (await releasedLibrary(previousRelease)).connect(node.endpoint)
  const client = presentLibrary.connect(node.endpoint)
  t.after(() => Promise.all([oldClient.close(), client.close()]))
  const bill = (job: RunningJob<string>, by: string, held?: Promise<void>): Promise<void> =>
    job.commit(async (keys) => {
      const earlier = (await keys.getJson<string[]>(`bills/${job.id}`)) ?? []
      await held
      keys.putJson(`bills/${job.id}`, [...earlier, by])
    })

  // The commit of `across` reads its status before the copy, and is sent after it.
  const ids = ['before', 'across', 'after']
  const [begun, migrated, fenced] = [
    new Set<string>(),
    Promise.withResolvers<void>(),
    Promise.withResolvers<void>(),
  ]
  const outcomes = new Map<string, string>()
  const old = oldClient.jobs<string>('mails')
  for (const id of ids) await old.add(id, { id })
  const handleOld = async (job: RunningJob<string>): Promise<void> => {
    begun.add(job.id)
    await (job.id === 'after' ? migrated : fenced).promise
    const committing = bill(job, 'old', job.id === 'across' ? migrated.promise : undefined)
    outcomes.set(job.id, await committing.then(() => 'committed', messageOf))
    await committing
  }
  const oldWorker = await old.work(handleOld, { concurrency: ids.length, onError: () => undefined })
  await eventually('the start of each job', () => begun.size === ids.length || undefined)

  const mails = client.jobs<string>('mails')
  const [newRuns, reported]: [string[], string[]] = [[], []]
  const ended = Promise.withResolvers<void>()
  const handleNew = async (job: RunningJob<string>): Promise<void> => {
    newRuns.push(job.id)
    await ended.promise
    await bill(job, 'new')
  }
  const onError = (error: unknown): void => void reported.push(messageOf(error))
  const worker = await mails.work(handleNew, { concurrency: ids.length, onError })

  await node.stop()
  node.build = undefined
  await node.startReady()
  const isFenced = async () =>
    (await client.getJson<{ format: number }>('mails.jobs/control/settings'))?.format === 2
  await eventually('the start of the migration', async () => (await isFenced()) || undefined)
  fenced.resolve()
  await eventually('the runs of the new worker', () => newRuns.length >= 2 || undefined, 90_000)
  migrated.resolve()
  await eventually('the end of each old commit', () => outcomes.size === ids.length || undefined)
  ended.resolve()
  await Promise.all([worker.stop(), oldWorker.stop()])

  assert.equal(outcomes.get('before'), 'committed')
  for (const id of ['across', 'after']) assert.match(outcomes.get(id) ?? '', newerVersion, id)
  assert.deepEqual(await Promise.all(ids.map((id) => client.getJson(`bills/${id}`))), [
    ['old'],
    ['new'],
    ['new'],
  ])
  for (const id of ids) assert.equal((await mails.get(id))?.state, 'finished', id)
  assert.deepEqual(newRuns.toSorted(), ['across', 'after'])
  assert.equal(reported.filter((text) => text.startsWith('the worker waits')).length, 1, reported.join('\n'))
})
