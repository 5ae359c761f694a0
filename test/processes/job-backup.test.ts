// Job queues in each kind of backup, with real nodes, workers and commands.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { present } from '../../src/base/util/index.ts'
import { connect } from '../../src/index.ts'
import { untilSaved } from '../clients/backup/sample.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, type ProcessCluster, planCluster, startProgram, temporaryDirectory } from './harness.ts'
import { releasedBuild, releases, serveAllProtocols } from './released.ts'

type Client = ReturnType<typeof connect>

const deadlineMs = 120_000
const paymentCount = 200

async function quorate(args: readonly string[], code: number | 'fails' = 0, path?: string): Promise<string> {
  const program = startProgram(args, {}, [], path)
  const ended = await program.ended(deadlineMs)
  const text = program.stdout + program.stderr
  assert.equal(code === 'fails' && ended.code !== 0 ? code : ended.code, code, `${args.join(' ')}: ${text}`)
  return text
}

function clientOf(t: TestContext, { endpoints }: ProcessCluster): Client {
  const client = connect(endpoints)
  t.after(() => client.close())
  return client
}

async function started(t: TestContext, size: number, flags: readonly string[] = []): Promise<ProcessCluster> {
  const cluster = await planCluster(t, size, flags)
  for (const node of cluster.nodes) await serveAllProtocols(node)
  await cluster.start()
  return cluster
}

async function restored(t: TestContext, command: readonly string[]): Promise<Client> {
  const cluster = await planCluster(t, 1)
  const node = cluster.node(0)
  const peers = [`--initial-cluster=n1=${node.peerUrl}`, `--initial-advertise-peer-urls=${node.peerUrl}`]
  await quorate([...command, '--name=n1', `--data-dir=${node.directory}`, ...peers])
  await serveAllProtocols(node)
  await node.startReady()
  return clientOf(t, cluster)
}

function countIn(pair: { readonly value: Uint8Array } | undefined): number {
  return Number(Buffer.from(pair?.value ?? []).toString())
}

/** Each payment raises one key in a step, and another with its end. `pause` is called before both. */
function pay(client: Client, pause: () => Promise<void> = async () => undefined): Promise<unknown> {
  return client.jobs<number>('payments').work(
    async (job) => {
      const raise =
        (key: string): Parameters<typeof job.commit>[0] =>
        async (keys) => {
          keys.put(key, `${countIn(await keys.get(key)) + 1}`)
        }
      await pause()
      await job.commitStep('reserve', raise(`reserved/${job.data}`))
      await pause()
      await job.commit(raise(`paid/${job.data}`))
    },
    { concurrency: 4, onError: () => undefined },
  )
}

test('each kind of backup has jobs and keys of one moment, and the runs of its workers return', async (t) => {
  if (isLeftOut(t)) return
  const url = pathToFileURL(temporaryDirectory(t)).href
  const cluster = await started(t, 3, [`--backup-url=${url}`, '--backup-period=1s'])
  const endpoints = `--endpoints=${cluster.endpoints.join()}`
  const [empty, backup, file] = ['empty', 'backup', 'snapshot.db'].map((name) =>
    join(temporaryDirectory(t), name),
  ) as [string, string, string]
  assert.equal(JSON.parse(await quorate(['backup', 'save', empty, endpoints, '--json'])).format, 1)
  // The base has no jobs, so all come from increments.
  await untilSaved(cluster.node(0))
  const client = clientOf(t, cluster)
  await client.jobs<number>('payments').addAll(Array.from({ length: paymentCount }, (_, data) => ({ data })))
  const halfway = Promise.withResolvers<void>()
  let pauseCount = 0
  await pay(client, async () => {
    if (++pauseCount === paymentCount / 2) halfway.resolve()
    if (pauseCount < paymentCount / 2) return
    // Payments go on during the saves, but never end.
    await (pauseCount > paymentCount ? new Promise(() => undefined) : client.get('a round trip'))
  })
  await halfway.promise
  const [manifest, saved] = await Promise.all([
    quorate(['backup', 'save', backup, endpoints, '--json']).then(JSON.parse),
    quorate(['snapshot', 'save', file, endpoints]),
  ])
  assert.deepEqual([manifest.format, manifest.parts.keys.jobs.queueCount], [2, 1])
  assert.match(saved, /It has \d+ jobs in 1 queue/)
  await untilSaved(cluster.node(0))
  await cluster.stop(true)
  assert.match(await quorate(['backup', 'verify', url]), /jobs {4}\d+ jobs in 1 queue/)
  assert.match(await quorate(['snapshot', 'status', file]), /QUEUES +JOBS\n +1 +\d+/)

  const withoutJobs = await releasedBuild(
    present(
      releases.findLast(({ version }) => version === '0.3.0'),
      'it was released',
    ),
  )
  await quorate(['backup', 'status', empty], 0, withoutJobs)
  for (const place of [backup, url])
    assert.match(await quorate(['backup', 'status', place], 'fails', withoutJobs), /by a later version/)
  const { stdout } = await promisify(execFile)('etcdctl', ['snapshot', 'status', file, '--write-out=json'])
  assert.equal(
    JSON.parse(stdout).hash,
    JSON.parse(await quorate(['snapshot', 'status', file, '--json'])).hash,
  )

  const check = async (command: readonly string[]): Promise<void> => {
    const copy = await restored(t, command)
    const payments = copy.jobs<number>('payments')
    const { workers, running } = await payments.stats()
    assert.ok(workers === 1 && running > 0, `${command} has ${workers} workers with ${running} runs`)
    await pay(copy)
    await eventually(
      'all payments',
      async () => (await payments.counts()).pending === 0 || undefined,
      deadlineMs,
    )
    for (let at = 0; at < paymentCount; at++)
      for (const key of [`reserved/${at}`, `paid/${at}`])
        assert.equal(countIn(await copy.get(key)), 1, `${command}: ${key}`)
    assert.equal((await payments.stats()).workers, 1)
  }
  const importing = async (): Promise<void> => {
    const { endpoints } = await started(t, 1)
    assert.match(
      await quorate(['import', '--from', file, `--endpoints=${endpoints}`]),
      /leaves out \d+ jobs in 1 queue/,
    )
  }
  const commands = [
    ['backup', 'restore', backup],
    ['backup', 'restore', url],
    ['snapshot', 'restore', file],
  ]
  await Promise.all([...commands.map(check), importing()])
})

test('restore-part brings a queue back from a directory and from a continuous backup', async (t) => {
  if (isLeftOut(t)) return
  const url = pathToFileURL(temporaryDirectory(t)).href
  const cluster = await started(t, 1, [`--backup-url=${url}`, '--backup-period=1s'])
  const [endpoints, backup] = [
    `--endpoints=${cluster.endpoints.join()}`,
    join(temporaryDirectory(t), 'backup'),
  ]
  const client = clientOf(t, cluster)
  const reserved: string[] = []
  const work = (name: string) =>
    client.jobs<string, string>(name, { results: true }).work(async (job) => {
      const place = await job.step('reserve', () => reserved.push(job.data))
      return `${job.data} ${place} ${await job.waitForEvent('approved')}`
    })
  const orders = client.jobs<string, string>('orders', { results: true })
  const worker = await work('orders')
  await orders.add('book', { id: 'first' })
  await eventually(
    'a sleeping job',
    async () => (await orders.get('first'))?.state === 'sleeping' || undefined,
  )
  await worker.stop()
  await orders.addAll(Array.from({ length: 3_000 }, (_, at) => ({ data: `later ${at}`, delayMs: 3_600_000 })))
  await quorate(['backup', 'save', backup, endpoints])
  await untilSaved(cluster.node(0))
  const part = (place: string, ...flags: string[]): string[] => [
    'backup',
    'restore-part',
    place,
    endpoints,
    ...flags,
  ]

  assert.match(await quorate(part(backup, '--queue=order'), 'fails'), /did you mean orders/)
  assert.match(await quorate(part(backup, '--queue=orders'), 'fails'), /the queue orders exists/)
  assert.match(await quorate(part(backup, '--queue=orders', '--as=a/b'), 'fails'), /the name of a queue must/)
  assert.match(
    await quorate(part(url, '--queue=orders', '--as=copy', '--dry-run')),
    /3000 delayed, 1 sleeping/,
  )
  assert.match(await quorate(part(url, '--queue=orders', '--as=copy')), /restored the queue copy/)
  await orders.drain({ delayed: true })
  assert.match(await quorate(part(backup, '--queue=orders', '--replace')), /restored the queue orders/)
  assert.match(await quorate(part(backup, '--queue=orders', '--replace')), /nothing to do/)
  for (const name of ['orders', 'copy']) {
    const jobs = client.jobs<string, string>(name, { results: true })
    await work(name)
    await jobs.sendEvent('first', 'approved', name)
    assert.equal(await jobs.result('first'), `book 1 ${name}`)
    assert.equal((await jobs.stats()).delayed, 3_000)
  }
  assert.deepEqual(reserved, ['book'])
})
