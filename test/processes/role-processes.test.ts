// `--processes` with real processes: the supervisor, what an operator sees, and switches under load.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { existsSync, readdirSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { present } from '../../src/base/util/index.ts'
import { connect } from '../../src/index.ts'
import { auth } from '../released/key-samples.ts'
import { presentLibrary, releasedLibrary } from '../released/library.ts'
import { runCommand, type Server } from '../released/sample.ts'
import {
  consistentLoad,
  eventLoad,
  jobLoad,
  paceMs,
  Service,
  schemaLoad,
  shardedLoad,
} from '../released/upgrade-loads.ts'
import { freePorts, freeStep } from '../support/ports.ts'
import { pidListeningAt, processTree } from '../support/processes.ts'
import { errorOf, withRedis } from '../support/redis-client.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, type ProcessNode, planCluster, runToEnd } from './harness.ts'
import { previousRelease, releasedBuild, serveAllProtocols } from './released.ts'
import { Writers } from './writers.ts'

const deadlineMs = 120_000

async function planHosts(t: TestContext, count: number, flags: readonly string[] = []) {
  const cluster = await planCluster(t, count, flags)
  const servers: (Server & { readonly step: number })[] = []
  for (const node of cluster.nodes) {
    const ports = await serveAllProtocols(node, undefined, true)
    const step = await freeStep([node.peerPort, ports.kafkaPort, ports.shardPort], 3)
    // A variable, because a released build refuses the flag.
    node.environment = { ...node.environment, QUORATE_PROCESS_PORT_STEP: `${step}` }
    servers.push({ node, ...ports, step })
  }
  return { cluster, servers, first: present(servers[0], 'there is a node') }
}

function setProcesses(node: ProcessNode, value: string): void {
  node.environment = { ...node.environment, QUORATE_PROCESSES: value }
}

async function switchTo(node: ProcessNode, value: string): Promise<void> {
  await node.end('SIGTERM')
  setProcesses(node, value)
  await node.startReady()
}

/** The names of the processes that have replicas, by member. */
async function holdersAt(server: Server): Promise<Record<string, string>> {
  const lines = (await runCommand(server, 'members', '--json')).trim().split('\n')
  const holders = lines.map((line) => {
    const { name, moves, processes = [{ name, replicas: 1 }] } = JSON.parse(line)
    const names = processes.flatMap((one: { name: string; replicas: number }) =>
      one.replicas > 0 ? one.name : [],
    )
    return [name, moves?.length > 0 ? 'moving' : names.join(' ')]
  })
  return Object.fromEntries(holders)
}

function untilHolders(server: Server, wanted: Record<string, string>): Promise<unknown> {
  const probe = async (): Promise<true> => {
    assert.deepEqual(await holdersAt(server), wanted)
    return true
  }
  return eventually('replicas in their processes', probe, deadlineMs)
}

function untilReady({ node }: Server, isReady: boolean): Promise<unknown> {
  return eventually(
    `/readyz with ${isReady}`,
    async () => ((await node.http('/readyz')).code === 200) === isReady || undefined,
  )
}

test('three processes are one node, survive each other, and end with their supervisor', async (t) => {
  const { first } = await planHosts(t, 1)
  const { node, broker, host, redisPort } = first
  await switchTo(node, 'kafka=1,redis=1')
  const client = connect(node.endpoint)
  t.after(() => client.close())
  await client.topic('orders').create()
  await client.topic('orders').publish('2 plums')
  await withRedis(first, (redis) => redis.must('SET color blue'))
  await untilHolders(first, { n1: 'n1/kafka-1 n1/redis-1' })
  const pids = () => [node.endpoint, broker, `${host}:${redisPort}`].map(pidListeningAt)
  const [main, kafka, redis] = pids()
  assert.deepEqual(new Set(processTree(node.pid).slice(1)), new Set([main, kafka, redis]))

  assert.equal(node.program.stdout.match(/ready to serve/g)?.length, 1)
  const logged = node.program.stderr
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line).process)
  assert.deepEqual(new Set(logged), new Set(['supervisor', 'main', 'kafka-1', 'redis-1']))
  const metrics = (await node.http('/metrics')).text
  assert.match(metrics, /^redis_db_keys\{db="db0",process="redis-1"\} 1$/m)
  assert.match(
    metrics,
    /^kafka_server_brokertopicmetrics_messagesin_total\{topic="orders",process="kafka-1"\} 1$/m,
  )
  assert.deepEqual(metrics.match(/^etcd_server_is_leader.*/gm), ['etcd_server_is_leader 1'])
  const families = metrics.match(/^# TYPE .*/gm) ?? []
  assert.equal(new Set(families).size, families.length)
  assert.equal(JSON.parse((await node.http('/status')).text).processes['redis-1'].pid, redis)
  assert.match((await node.http('/readyz?verbose')).text, /\[\+\]processes ok/)

  process.kill(present(kafka, 'it listens'), 'SIGSTOP')
  assert.match((await node.http('/health')).text, /PROCESSES ERROR:the process kafka-1 does not/)
  assert.match((await node.http('/metrics')).text, /^quorate_process_up\{process="kafka-1"\} 0$/m)
  await client.put('key', 'value')
  await eventually(
    'its problem in the status',
    async () => /kafka-1 is not up/.test(await runCommand(first, 'status')) || undefined,
    deadlineMs,
  )
  process.kill(present(kafka, 'it listens'), 'SIGKILL')
  await client.topic('orders').publish('3 pears')
  process.kill(present(main, 'it listens'), 'SIGKILL')
  assert.equal(await withRedis(first, (connection) => connection.must('GET color')), 'blue')
  await eventually('the key', () => client.getText('key'))
  await untilReady(first, true)
  assert.equal(pids()[2], redis)

  // The children have the output of their supervisor, so it closes only when all have ended.
  await node.end('SIGKILL')
  assert.deepEqual(pids(), [undefined, undefined, undefined])
  await node.startReady()
  assert.equal(await withRedis(first, (connection) => connection.must('GET color')), 'blue')
  assert.equal((await node.end('SIGTERM')).code, 0)
})

test('the Redis port stays in the main process while database 0 is always writable, also without that flag', async (t) => {
  if (isLeftOut(t)) return
  const { first } = await planHosts(t, 1)
  const { node, host, redisPort } = first
  const { flags } = node
  const count = () => withRedis(first, (redis) => redis.must('INCR visits'))
  const isInMain = () => pidListeningAt(`${host}:${redisPort}`) === pidListeningAt(node.endpoint)
  node.flags = [...flags, '--redis-mode=always-writable']
  await node.startReady()
  await count()
  node.flags = flags
  // The first start must ask the main process for the mode. The second one has the directory of a Redis process.
  for (const visits of [2, 3]) {
    await switchTo(node, 'kafka=0,redis=1')
    assert.deepEqual([await count(), isInMain()], [visits, true])
  }
  node.flags = [...flags, '--redis-mode=consistent']
  await switchTo(node, 'kafka=0,redis=1')
  assert.equal(await count(), 4)
  node.flags = flags
  await switchTo(node, 'kafka=0,redis=1')
  assert.deepEqual([await count(), isInMain()], [5, false])
})

test('the Sentinels of role processes name a master that serves, also after its host is killed', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, servers, first } = await planHosts(t, 3, ['--redis-sentinel-name=shop'])
  const ports = await freePorts(servers.length)
  for (const [i, { node }] of servers.entries()) {
    node.flags = [...node.flags, `--listen-redis-sentinel-urls=redis://127.0.0.1:${ports[i]}`]
    setProcesses(node, 'kafka=0,redis=1')
  }
  await cluster.start()
  const findMaster = async (): Promise<Server> => {
    const sentinel = {
      host: first.host,
      redisPort: ports[servers.findIndex(({ node }) => node.isRunning)] ?? 0,
    }
    const address = await withRedis(sentinel, (redis) => redis.must('SENTINEL GET-MASTER-ADDR-BY-NAME shop'))
    const master = servers.find(({ host, redisPort }) => `${host},${redisPort}` === String(address))
    assert.ok(master !== undefined, `no node serves ${address}`)
    await withRedis(master, (redis) => redis.must(`SADD masters ${master.node.name}`))
    assert.match(
      String(await withRedis(master, (redis) => redis.must('INFO replication'))),
      /raft_role:leader/,
    )
    return master
  }
  const { node } = await eventually('master', findMaster, deadlineMs)
  await node.end('SIGKILL')
  const next = await eventually('next master', findMaster, deadlineMs)
  assert.equal(await withRedis(next, (redis) => redis.must(`SISMEMBER masters ${node.name}`)), 1)
})

test('a port in use and a directory with role processes are refused before anything changes', async (t) => {
  const { first } = await planHosts(t, 1)
  const { node, step } = first
  const blocker = createServer().listen(node.peerPort + 2 * step, '127.0.0.1')
  await once(blocker, 'listening')
  setProcesses(node, 'kafka=1,redis=1')
  node.start()
  const { code } = await node.ended().finally(() => blocker.close())
  assert.equal(code, 4)
  assert.match(node.program.stderr, /--listen-peer-urls in the process redis-1: .*--process-port-step/)
  assert.equal(existsSync(node.directory), false)

  await node.startReady()
  await withRedis(first, (redis) => redis.must('SET color blue'))
  await untilHolders(first, { n1: 'n1/redis-1' })
  await node.end('SIGTERM')
  setProcesses(node, '')
  node.start()
  assert.equal((await node.ended()).code, 3)
  assert.match(node.program.stderr, /has data in the processes kafka-1, redis-1\. .*--processes off/)

  await switchTo(node, 'off')
  await eventually('deletion', () => readdirSync(join(node.directory, 'processes')).length === 0 || undefined)
  await switchTo(node, '')
  assert.equal(await withRedis(first, (redis) => redis.must('GET color')), 'blue')
})

test('the processes share one memory budget, of which Redis can use the most', async (t) => {
  if (isLeftOut(t)) return
  const { first } = await planHosts(t, 1, ['--memory-budget=900MiB'])
  await switchTo(first.node, 'kafka=1,redis=1')
  await withRedis(first, (redis) => redis.must('SET color blue'))
  await untilHolders(first, { n1: 'n1/redis-1' })
  const usedRatio = async (): Promise<number> =>
    Number(/^quorate_memory_budget_used_ratio (.*)/m.exec((await first.node.http('/metrics')).text)?.[1])
  let mebibytes = 0
  await withRedis(first, async (redis) => {
    const isFull = async (): Promise<true | undefined> => {
      while (errorOf(await redis.call(['SET', `${mebibytes}`, 'x'.repeat(2 ** 20)])) === undefined)
        assert.ok(++mebibytes < 900, 'the budget is a limit')
      // Until a collection, garbage counts too.
      return mebibytes > 900 / 3 || undefined
    }
    await eventually('more than a third of the budget', isFull, deadlineMs)
  })
  await eventually(
    'the sum in the main process',
    async () => (await usedRatio()) > mebibytes / 900 || undefined,
  )
  await runCommand(first, 'put', 'key', 'value')
})

test('with TLS and users, transactions, webhooks, HTTP routes and backups cover the role processes', async (t) => {
  if (isLeftOut(t)) return
  const { cluster, first } = await planHosts(t, 1, ['--webhook-allow-networks=127.0.0.1/32'])
  const { node, broker } = first
  const [tls, backup] = [join(cluster.directory, 'tls'), join(cluster.directory, 'backup')]
  await runToEnd([
    'certificates',
    '127.0.0.1',
    `--tls-dir=${tls}`,
    `--authority=${join(cluster.directory, 'authority')}`,
  ])
  const peerUrl = node.peerUrl.replace('http', 'https')
  node.flags = [
    ...node.flags,
    `--tls-dir=${tls}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-cluster=n1=${peerUrl}`,
  ]
  await switchTo(node, 'kafka=2,redis=1')
  const [port = 0] = await freePorts(1)
  const delivered: string[] = []
  const endpoint = createServer(async (request, response) => {
    delivered.push(Buffer.concat(await request.toArray()).toString())
    response.end()
  }).listen(port, '127.0.0.1')
  t.after(() => endpoint.close().closeAllConnections())
  await runCommand(first, 'topic', 'create', 'orders', '--partitions=4')
  await runCommand(
    first,
    'webhook',
    'create',
    'mail',
    '--topic=orders',
    '--from=start',
    `--url=http://127.0.0.1:${port}`,
  )
  await withRedis(first, (redis) => redis.must('SET color blue'))
  const client = connect(node.endpoint)
  t.after(() => client.close())
  await client.transaction({
    success: [{ kind: 'put', key: 'order/1', value: 'open' }],
    records: [{ topic: 'orders', value: 'opened' }],
  })
  await eventually('delivery', () => delivered.some((body) => body.includes('opened')) || undefined)
  const produced = await fetch(`http://${node.endpoint}/v3/topics/produce`, {
    method: 'POST',
    body: JSON.stringify({ topic: 'orders', value: 'over HTTP' }),
  })
  assert.equal(produced.status, 200, await produced.text())
  await untilHolders(first, { n1: 'n1/kafka-1 n1/kafka-2 n1/redis-1' })
  await runCommand(first, 'backup', 'save', backup)

  await auth(first, 'user/add', { name: 'root', password: 'secret' })
  await auth(first, 'user/grant', { user: 'root', role: 'root' })
  await auth(first, 'enable', {})
  await assert.rejects(
    withRedis(first, (redis) => redis.must('GET color')),
    /NOAUTH/,
  )
  assert.notEqual((await runToEnd(['topic', 'describe', 'orders', `--brokers=${broker}`])).code, 0)

  const { first: restored } = await planHosts(t, 1)
  const { directory, peerUrl: url } = restored.node
  const member = [
    '--name=n1',
    `--data-dir=${directory}`,
    `--initial-cluster=n1=${url}`,
    `--initial-advertise-peer-urls=${url}`,
  ]
  await runCommand(restored, 'backup', 'restore', backup, ...member)
  await switchTo(restored.node, 'kafka=1,redis=1')
  await untilHolders(restored, { n1: 'n1/kafka-1 n1/redis-1' })
  assert.equal(await withRedis(restored, (redis) => redis.must('GET color')), 'blue')
  assert.match(await runCommand(restored, 'consume', 'orders', '--from=start', '--count=2'), /over HTTP/)
})

test('a released cluster is upgraded, and switches on and off host by host under load', async (t) => {
  if (isLeftOut(t)) return
  const released = await releasedBuild(previousRelease)
  const { cluster, servers, first } = await planHosts(t, 3, ['--redis-mode=consistent'])
  for (const node of cluster.nodes) node.build = released
  await cluster.start()
  const finishedJobs = new Set<string>()
  const service = new Service(presentLibrary, cluster.endpoints, finishedJobs)
  const oldService = new Service(await releasedLibrary(previousRelease), cluster.endpoints, finishedJobs)
  let addingJobs = oldService
  t.after(() => Promise.all([service.client.close(), oldService.client.close()]))
  await service.startStream()
  await oldService.startJobs()
  const writers = new Writers(t, cluster.nodes, 1, paceMs / 2)
  const loads = [
    consistentLoad(t, servers),
    shardedLoad(t, servers),
    schemaLoad(t, servers),
    eventLoad(t, servers, () => service),
    jobLoad(t, servers, () => addingJobs, finishedJobs),
  ]
  const progress = (when: string) =>
    Promise.all([writers.more(10), ...loads.map(({ load }) => load.more(6, when))])
  await progress('before the upgrade')

  // The first host switches on beside two of the release.
  first.node.build = undefined
  await switchTo(first.node, 'kafka=1,redis=1')
  for (const { node } of servers.slice(1)) {
    await progress(`before the upgrade of ${node.name}`)
    node.build = undefined
    await switchTo(node, '')
  }
  await service.startJobs()
  await progress('while an old program adds jobs for a new worker')
  addingJobs = service
  await oldService.stop()
  for (const { node } of servers.slice(1)) {
    await progress(`before ${node.name} switches on`)
    await switchTo(node, 'kafka=1,redis=1')
  }
  const names = cluster.nodes.map(({ name }) => name)
  await untilHolders(
    first,
    Object.fromEntries(names.map((name) => [name, `${name}/kafka-1 ${name}/redis-1`])),
  )
  for (const { node } of servers) {
    await node.end('SIGKILL')
    await progress(`without ${node.name}`)
    await switchTo(node, 'off')
  }
  await untilHolders(first, Object.fromEntries(names.map((name) => [name, name])))
  await progress('after the switches')

  await Promise.all([writers.stop(), ...loads.map(({ load }) => load.stop())])
  for (const { check } of loads) await check()
  for (const node of cluster.nodes) await writers.check(node)
  await service.stop()
})
