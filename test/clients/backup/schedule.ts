// --backup-url with SeaweedFS, after `npm run build`:
//   WEED=PROGRAM node --test --test-force-exit test/clients/backup/schedule.ts
import assert from 'node:assert/strict'
import { cpSync, existsSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { present } from '../../../src/base/util/index.ts'
import { schemaRegistryPath } from '../../../src/server/main/index.ts'
import { eventually, ProcessNode, planCluster, temporaryDirectory } from '../../processes/harness.ts'
import { serveAllProtocols } from '../../processes/released.ts'
import { freePorts, freeStep } from '../../support/ports.ts'
import { processTree } from '../../support/processes.ts'
import { withRedis } from '../../support/redis-client.ts'
import {
  attempt,
  build,
  deadlineMs,
  type Ports,
  planNode,
  produce,
  quorate,
  restoreArguments,
  secretFile,
  untilSaved,
} from './sample.ts'
import { startSeaweed } from './seaweed.ts'

const seaweed = await startSeaweed()

/** Makes the store hang at the next piece of the timeline, and resolves then. `write` causes one. */
async function stall(write: () => Promise<unknown>): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  seaweed.faultOf = ({ method, url = '' }) => {
    if (method !== 'PUT' || !url.includes('/timeline/')) return undefined
    resolve()
    return 'silent'
  }
  await Promise.all([write(), promise])
}

async function askRegistry(
  { endpoint }: ProcessNode,
  method: string,
  path: string,
  body?: object,
): Promise<unknown> {
  const request = { method, headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }
  const response = await fetch(`http://${endpoint}${schemaRegistryPath}/${path}`, request)
  assert.equal(response.status, 200)
  return await response.json()
}

function asRoot(ports: Ports, command: string): Promise<unknown> {
  return withRedis(ports, async (redis) => {
    await redis.must('AUTH root word')
    return redis.must(command)
  })
}

test('a cluster with users and a data node serves while the store hangs, and saves after the death of a member', async (t) => {
  const url = 's3://backups/cluster'
  const [password, key] = [secretFile(t, 'word'), `--backup-key-file=${secretFile(t)}`]
  const flags = [
    `--backup-url=${url}`,
    '--backup-period=1s',
    '--backup-interval=10s',
    '--backup-retention=10s',
    key,
    '--redis-mode=consistent',
    '--join-token=0123456789abcdef0123456789abcdef',
  ]
  const cluster = await planCluster(t, 3, [...flags, `--initial-root-password-file=${password}`])
  const dataNode = new ProcessNode('d1', join(cluster.directory, 'd1'), await freePorts(3), [
    ...flags,
    `--join=${cluster.node(0).peerUrl}`,
    '--roles=kafka,redis',
  ])
  t.after(() => dataNode.close())
  const nodes = [...cluster.nodes, dataNode]
  for (const node of nodes) node.build = build
  for (const node of cluster.nodes) await serveAllProtocols(node)
  const ports = await serveAllProtocols(dataNode)
  await cluster.start()
  await dataNode.startReady()
  const loginAt = ({ endpoint }: ProcessNode): string[] => [
    `--endpoints=${endpoint}`,
    '--user=root',
    `--password-file=${password}`,
  ]
  const login = loginAt(dataNode)
  await quorate('topic', 'create', 'orders', '--partitions=1', ...login)
  produce('first', login)
  await untilSaved(cluster.node(0))

  await stall(() => asRoot(ports, 'INCR stalls'))
  const saving = cluster.nodes.filter(({ directory }) => existsSync(join(directory, 'backup.tmp')))
  assert.equal(saving.length, 1)
  const victim = present(saving[0], 'one member saves')
  const child = present(processTree(victim.pid)[1], 'it has a process for that')
  await quorate('put', 'color', 'blue', ...loginAt(victim))
  produce('second', login)
  await asRoot(ports, 'RPUSH jobs a b')
  await victim.end('SIGKILL')
  await eventually('end of its process', () => !existsSync(`/proc/${child}/cwd`) || undefined)
  seaweed.faultOf = () => undefined
  await untilSaved(
    present(
      cluster.nodes.find((node) => node !== victim),
      'two members run',
    ),
  )
  const hasExpired = async (): Promise<true | undefined> => {
    await asRoot(ports, 'INCR changes')
    return !/^ +1 /m.test(await quorate('backup', 'list', url)) || undefined
  }
  await eventually('expiry of the first base', hasExpired, deadlineMs)
  assert.doesNotMatch(dataNode.program.stderr, /backup-started/)
  await quorate('backup', 'save', 's3://backups/by-hand', ...login)
  for (const node of nodes) await node.end('SIGKILL')
  for (const { program } of nodes) assert.doesNotMatch(program.stderr, /hush/)

  const next = await planNode(t, flags)
  await quorate(...restoreArguments(url, next.node), key)
  await next.node.startReady()
  assert.match(await quorate('get', 'color', ...loginAt(next.node)), /blue/)
  assert.equal(
    await quorate('consume', 'orders', '--from=start', '--count=2', ...loginAt(next.node)),
    'first\nsecond\n',
  )
  assert.equal(await asRoot(next.ports, 'LLEN jobs'), 2)
  await next.node.program.printed(/backup-failed.*use a new prefix/)
  assert.match(
    (await attempt(['doctor', '--json', ...loginAt(next.node)])).text,
    /backup-failing.*use a new prefix/s,
  )
  assert.match((await next.node.http('/metrics')).text, /^quorate_backup_failures [1-9]/m)
  const page = await fetch(`http://${next.node.endpoint}/page/status`)
  assert.match(await page.text(), /"backup":\{[^}]*"isFailing":true/)
})

test('a node with role processes saves all their data, and stops while the store hangs', async (t) => {
  const url = 's3://backups/processes'
  const { node } = await planNode(t, [
    `--backup-url=${url}`,
    '--backup-period=1s',
    '--backup-interval=1h',
    '--backup-retention=1h',
    '--redis-mode=consistent',
    '--processes=kafka=1,redis=1',
  ])
  const ports = await serveAllProtocols(node, undefined, true)
  node.flags = [
    ...node.flags,
    `--process-port-step=${await freeStep([node.peerPort, ports.kafkaPort, ports.shardPort], 3)}`,
  ]
  await node.startReady()
  await untilSaved(node)
  await quorate('topic', 'create', 'orders', `--brokers=${ports.broker}`)
  produce('first', [`--brokers=${ports.broker}`])
  await withRedis(ports, (redis) => redis.must('RPUSH jobs a b'))
  await untilSaved(node)
  await stall(() => withRedis(ports, (redis) => redis.must('INCR stalls')))
  assert.equal((await node.end('SIGTERM')).code, 0)
  assert.equal(existsSync(join(node.directory, 'backup.tmp')), false)
  seaweed.faultOf = () => undefined

  const next = await planNode(t)
  await quorate(...restoreArguments(url, next.node))
  await next.node.startReady()
  assert.equal(
    await quorate('consume', 'orders', '--from=start', '--count=1', `--brokers=${next.ports.broker}`),
    'first\n',
  )
  assert.equal(await withRedis(next.ports, (redis) => redis.must('LLEN jobs')), 2)
})

test('backups continue after a restart and an outage of the store, but not from an older copy of the disk', async (t) => {
  const url = 's3://backups/copies'
  const { node, ports } = await planNode(t, [
    `--backup-url=${url}`,
    '--backup-period=1s',
    '--backup-interval=3s',
    '--backup-retention=1h',
  ])
  seaweed.faultOf = () => 'busy'
  await node.startReady()
  await withRedis(ports, (redis) => redis.must('SET color blue'))
  await node.program.printed(/backup-failed.*status 503/)
  seaweed.faultOf = () => undefined
  await untilSaved(node)
  await eventually(
    'record',
    async () => (await node.http('/metrics')).text.match(/^quorate_backup_failures 0/m) ?? undefined,
  )
  await node.end('SIGTERM')
  cpSync(node.directory, `${node.directory}.copy`, { recursive: true })
  await node.startReady()
  await untilSaved(node)
  await node.end('SIGTERM')
  rmSync(node.directory, { recursive: true })
  renameSync(`${node.directory}.copy`, node.directory)
  await node.startReady()
  await node.program.printed(/backup-failed.*a copy of this one/)
  assert.match(await quorate('backup', 'verify', url), /Redis keys that it has now: 1/)
})

for (const kind of ['s3', 'file']) {
  test(`a restore goes back to the seconds before a mistake in all protocols, from ${kind}://`, async (t) => {
    const url = kind === 's3' ? 's3://backups/mistake' : `file://${temporaryDirectory(t)}`
    const { node, ports } = await planNode(t, [`--backup-url=${url}`, '--backup-period=1s'])
    await node.startReady()
    await untilSaved(node)
    const at = `--endpoints=${node.endpoint}`
    await quorate('put', 'color', 'blue', at)
    await quorate('topic', 'create', 'orders', '--partitions=1', at)
    produce('first', [at])
    await withRedis(ports, (redis) => redis.must('RPUSH jobs a b'))
    await askRegistry(node, 'POST', 'subjects/orders-value/versions', { schema: '"string"' })
    await untilSaved(node)
    const before = new Date().toJSON()
    await quorate('del', 'color', at)
    await quorate('topic', 'delete', 'orders', at)
    await withRedis(ports, (redis) => redis.must('FLUSHALL'))
    await askRegistry(node, 'DELETE', 'subjects/orders-value')
    await untilSaved(node)
    await node.end('SIGKILL')

    const { span, parts } = JSON.parse(await quorate('backup', 'status', url, '--json'))
    assert.ok(span.from < before && before < span.to)
    assert.deepEqual([parts.keys.keyCount, parts.topics.topics], [0, 0])
    assert.match(await quorate('backup', 'verify', url, `--at=${span.to}`), /Redis keys that it has now: 0/)
    assert.match(
      (await attempt(['backup', 'status', url, `--at=${new Date().toJSON()}`])).text,
      /is too late/,
    )
    assert.match((await attempt(['backup', 'status', url, '--at=2020-01-01 10:00'])).text, /is too early/)

    // Each member replays by itself. They form a cluster only if they get the same files.
    const next = await planCluster(t, 3, ['--redis-mode=consistent'])
    const members = `--initial-cluster=${next.nodes.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()}`
    const served: Ports[] = []
    for (const member of next.nodes) {
      member.build = build
      served.push(await serveAllProtocols(member))
      await quorate(...restoreArguments(url, member), members, `--at=${before}`)
    }
    await next.start()
    const there = `--endpoints=${next.node(2).endpoint}`
    assert.match(await quorate('get', 'color', there), /blue/)
    assert.equal(await quorate('consume', 'orders', '--from=start', '--count=1', there), 'first\n')
    for (const each of served)
      assert.equal(await eventually('list', () => withRedis(each, (redis) => redis.must('LLEN jobs'))), 2)
    assert.deepEqual(await askRegistry(next.node(1), 'GET', 'subjects'), ['orders-value'])
  })
}

test('a directory that is missing is not created', async (t) => {
  const { node } = await planNode(t, [`--backup-url=file://${temporaryDirectory(t)}/unmounted`])
  await node.startReady()
  await node.program.printed(/backup-failed.*does not exist: create or mount it/)
})
