// Data nodes as real processes.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import test from 'node:test'
import { present } from '../../src/base/util/index.ts'
import { bytes, messagesOf } from '../support/keys.ts'
import { freePorts } from '../support/ports.ts'
import { withRedis } from '../support/redis-client.ts'
import { isLeftOut } from '../support/slow.ts'
import {
  eventually,
  ProcessNode,
  type Program,
  planCluster,
  runToEnd,
  startProgram,
  temporaryDirectory,
} from './harness.ts'
import { releasedBuild, releases, serveAllProtocols } from './released.ts'

test('a local cluster gets a data node later, which serves etcd and Redis clients and runs from then on', async (t) => {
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
      ...['cluster', `--data-dir=${directory}`, '--redis-mode=consistent'],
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
  })
  await during(argsFor(4), async ({ stdout }) => {
    assert.match(stdout, /d1 serves on/)
    assert.equal(messagesOf((await dataNode.must('range', { key: bytes('k') })).kvs).length, 1)
  })
  assert.match((await runToEnd([...argsFor(3), '--data-nodes=0'])).stderr, /has the data nodes d1/)
})

test('released voters refuse a data node with the reason, and a released data member works beside one', async (t) => {
  if (isLeftOut(t)) return
  const released = await releasedBuild(present(releases[1], 'a release has data members'))
  const cluster = await planCluster(t, 1)
  const voter = cluster.node(0)
  const joining = async (name: string, ...flags: string[]): Promise<ProcessNode> => {
    const node = new ProcessNode(name, join(cluster.directory, name), await freePorts(3), [
      `--join=${voter.peerUrl}`,
      ...flags,
    ])
    cluster.nodes.push(node)
    assert.equal((await runToEnd(['members', 'add', node.peerUrl, `--endpoints=${voter.endpoint}`])).code, 0)
    return node
  }
  voter.build = released
  await serveAllProtocols(voter)
  await voter.startReady()
  const [member, dataNode] = [await joining('member'), await joining('data', '--roles=redis')]
  const [memberPlace, dataPlace] = [await serveAllProtocols(member), await serveAllProtocols(dataNode)]
  member.environment = { ...member.environment, QUORATE_LISTEN_KAFKA_URLS: '' }
  member.build = released
  await member.startReady()
  dataNode.start()
  assert.equal((await dataNode.ended()).code, 3)
  assert.match(dataNode.program.stderr, /has no data nodes: upgrade all members first/)

  await voter.end('SIGTERM')
  voter.build = undefined
  await voter.startReady()
  await dataNode.startReady()
  await eventually('write', () => withRedis(dataPlace, (redis) => redis.must('SET k v')))
  await eventually(
    'the value at the data member',
    async () => (await withRedis(memberPlace, (redis) => redis.must('GET k'))) ?? undefined,
  )
})
