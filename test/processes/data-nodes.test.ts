// Data nodes as real processes.
import assert from 'node:assert/strict'
import test from 'node:test'
import { connect } from '../../src/index.ts'
import { bytes, messagesOf } from '../support/keys.ts'
import { freePorts } from '../support/ports.ts'
import { withRedis } from '../support/redis-client.ts'
import { isLeftOut } from '../support/slow.ts'
import { ProcessNode, type Program, runToEnd, startProgram, temporaryDirectory } from './harness.ts'

test('a local cluster gets a data node later, which serves keys, jobs and Redis clients and runs from then on', async (t) => {
  if (isLeftOut(t)) return
  const directory = temporaryDirectory(t)
  const [clients = [], peers = [], kafka = [], redis = []] = await Promise.all(
    [4, 4, 4, 4].map((count) => freePorts(count)),
  )
  const argsFor = (count: number): string[] => {
    const urls = (scheme: string, ports: readonly number[]): string =>
      ports
        .slice(0, count)
        .map((port) => `${scheme}://127.0.0.1:${port}`)
        .join()
    return [
      ...['cluster', `--data-dir=${directory}`],
      ...[`--listen-client-urls=${urls('http', clients)}`, `--listen-peer-urls=${urls('http', peers)}`],
      ...[`--listen-kafka-urls=${urls('kafka', kafka)}`, `--listen-redis-urls=${urls('redis', redis)}`],
    ]
  }
  const during = async (
    args: readonly string[],
    work: (cluster: Program) => Promise<void>,
  ): Promise<void> => {
    const cluster = startProgram(args)
    t.after(() => cluster.send('SIGTERM'))
    await cluster.printed('ready to serve client requests')
    assert.doesNotMatch(cluster.stdout, /will not be restarted/)
    await work(cluster)
    cluster.send('SIGINT')
    assert.equal((await cluster.ended()).code, 0)
  }
  const callRedis = (at: number, command: string): Promise<unknown> =>
    withRedis({ host: '127.0.0.1', redisPort: redis[at] ?? 0 }, (client) => client.must(command))
  const dataNode = new ProcessNode('d1', '', clients.slice(3))
  t.after(() => dataNode.close())

  await during(argsFor(3), async () => assert.equal(await callRedis(0, 'RPUSH jobs a'), 1))
  await during([...argsFor(4), '--data-nodes=1'], async () => {
    assert.equal(await callRedis(3, 'RPUSH jobs b'), 2)
    await dataNode.must('put', { key: bytes('k'), value: bytes('v') })
    const range = { method: 'POST', body: JSON.stringify({ key: btoa('k') }) }
    assert.match(
      await (await fetch(`http://${dataNode.endpoint}/v3/kv/range`, range)).text(),
      /"value":"dg=="/,
    )
    await using client = connect(dataNode.endpoint)
    const jobs = client.jobs<string, string>('mails', { results: true })
    await jobs.work((job) => job.commitStep('read', async (keys) => `${job.data} ${await keys.getText('k')}`))
    assert.equal(await jobs.result((await jobs.add('hello', { delayMs: 10 })).id), 'hello v')
    assert.deepEqual(await jobs.counts(), { pending: 0, delayed: 0, dead: 0 })
  })
  await during(argsFor(4), async ({ stdout }) => {
    assert.match(stdout, /d1 serves on/)
    assert.equal(messagesOf((await dataNode.must('range', { key: bytes('k') })).kvs).length, 1)
  })
  assert.match((await runToEnd([...argsFor(3), '--data-nodes=0'])).stderr, /has the data nodes d1/)
})
