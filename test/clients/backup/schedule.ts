// --backup-url with SeaweedFS, after `npm run build`:
//   WEED=PROGRAM node --test --test-force-exit test/clients/backup/schedule.ts
import assert from 'node:assert/strict'
import { cpSync, existsSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { present } from '../../../src/base/util/index.ts'
import { eventually, ProcessNode, planCluster } from '../../processes/harness.ts'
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
} from './sample.ts'
import { startSeaweed } from './seaweed.ts'

const seaweed = await startSeaweed()

/** Resolves when a save that begins after this call has succeeded. */
async function nextBackup(nodes: readonly ProcessNode[]): Promise<void> {
  const seen = nodes.map(({ program }) => program.stderr.length)
  await eventually(
    'backup',
    () =>
      nodes.find(({ program }, at) => /backup-started.*backup-saved/s.test(program.stderr.slice(seen[at]))),
    deadlineMs,
  )
}

/** Makes the store hang at the first object of the next save, and resolves then. */
function stall(): Promise<void> {
  return new Promise((resolve) => {
    seaweed.faultOf = ({ method, url = '' }) => {
      if (method !== 'PUT' || !url.includes('/1?')) return undefined
      resolve()
      return 'silent'
    }
  })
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
  await nextBackup(nodes)
  await nextBackup(nodes)

  await stall()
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
  await nextBackup(nodes)
  assert.doesNotMatch(await quorate('backup', 'list', url), /^ +1 /m)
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
    '--backup-interval=5s',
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
  await quorate('topic', 'create', 'orders', `--brokers=${ports.broker}`)
  produce('first', [`--brokers=${ports.broker}`])
  await withRedis(ports, (redis) => redis.must('RPUSH jobs a b'))
  await nextBackup([node])
  await stall()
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
    '--backup-interval=3s',
    '--backup-retention=1h',
  ])
  seaweed.faultOf = () => 'busy'
  await node.startReady()
  await withRedis(ports, (redis) => redis.must('SET color blue'))
  await node.program.printed(/backup-failed.*status 503/)
  seaweed.faultOf = () => undefined
  await nextBackup([node])
  await eventually(
    'record',
    async () => (await node.http('/metrics')).text.match(/^quorate_backup_failures 0/m) ?? undefined,
  )
  await node.end('SIGTERM')
  cpSync(node.directory, `${node.directory}.copy`, { recursive: true })
  await node.startReady()
  await nextBackup([node])
  await node.end('SIGTERM')
  rmSync(node.directory, { recursive: true })
  renameSync(`${node.directory}.copy`, node.directory)
  await node.startReady()
  await node.program.printed(/backup-failed.*a copy of this one/)
  assert.match(await quorate('backup', 'status', url), /Redis +1 key/)
})
