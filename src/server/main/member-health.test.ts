// Runs complete servers in this process, with in-memory disks that a test can fill, and queries their real ports.
import assert from 'node:assert/strict'
import { type ClientHttp2Session, connect } from 'node:http2'
import test, { type TestContext } from 'node:test'
import type { MethodName } from '../../../test/support/etcd-messages.ts'
import { type Answer, GrpcClient } from '../../../test/support/grpc-client.ts'
import { bytes } from '../../../test/support/keys.ts'
import { freePorts } from '../../../test/support/ports.ts'
import type { Message } from '../../../test/support/protobuf.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { type Disk, silentLogger, sleep } from '../../base/io/index.ts'
import { createMemoryDisk, createNodeTime } from '../../base/platform/index.ts'
import { QuorateError, SeededRandom } from '../../base/util/index.ts'
import { createMemoryBackend } from '../../replication/tables/index.ts'
import { configFromFlags, createEnvironment, parseFlags, type Server, startServer } from './index.ts'

const deadlineMs = 20_000
const time = createNodeTime()

class Member {
  readonly name: string
  readonly ports: readonly number[]
  isDiskFull = false
  server: Server | undefined

  constructor(name: string, ports: readonly number[]) {
    this.name = name
    this.ports = ports
  }

  get clientUrl(): string {
    return `http://127.0.0.1:${this.ports[0]}`
  }

  get peerUrl(): string {
    return `http://127.0.0.1:${this.ports[1]}`
  }

  async start(cluster: readonly Member[], quotaBytes: number): Promise<void> {
    const flags = {
      name: this.name,
      'data-dir': 'memory',
      'listen-client-urls': this.clientUrl,
      'auto-compaction-retention': '0',
      'listen-peer-urls': this.peerUrl,
      'initial-cluster': cluster.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(','),
    }
    const args = Object.entries(flags).flatMap(([name, value]) => [`--${name}`, value])
    const config = { ...configFromFlags(parseFlags(args, {})), quotaBytes }
    const schedule = (finish: () => void): Promise<void> => Promise.resolve().then(finish)
    this.server = await startServer(
      config,
      { failed: (error) => assert.fail(String(error)) },
      {
        ...createEnvironment(config),
        logger: silentLogger,
        disk: this.#disk(),
        lock: async () => ({ release: () => Promise.resolve() }),
        openBackend: async () => createMemoryBackend({ schedule, random: new SeededRandom(0) }),
      },
    )
  }

  async get(path: string): Promise<{ code: number; text: string }> {
    const answer = await fetch(`${this.clientUrl}${path}`)
    return { code: answer.status, text: await answer.text() }
  }

  /** Writes a key and returns the error text; empty: the write succeeded. */
  async put(value = 'v'): Promise<string> {
    return (await this.call('put', { key: bytes('k'), value: bytes(value) })).text
  }

  async call(name: MethodName, request: Message): Promise<Answer> {
    const client = new GrpcClient(this.clientUrl)
    const answer = await client.call(name, request)
    client.close()
    return answer
  }

  #disk(): Disk {
    const disk = createMemoryDisk()
    const open = disk.open.bind(disk)
    disk.open = async (path, options) => {
      const file = await open(path, options)
      const write = file.write.bind(file)
      file.write = (position, parts) =>
        this.isDiskFull
          ? Promise.reject(new QuorateError('disk-full', 'simulated by the test'))
          : write(position, parts)
      return file
    }
    return disk
  }
}

async function start(t: TestContext, size: number, quotaBytes = 0): Promise<Member[]> {
  const ports = await freePorts(2 * size)
  const members = Array.from(
    { length: size },
    (_, at) => new Member(`n${at}`, ports.slice(2 * at, 2 * at + 2)),
  )
  t.after(async () => {
    for (const member of members) await member.server?.stop()
  })
  await Promise.all(members.map((member) => member.start(members, quotaBytes)))
  return members
}

async function eventually(what: string, condition: () => Promise<boolean>): Promise<void> {
  for (const endMs = time.monotonicMs() + deadlineMs; !(await condition());) {
    if (time.monotonicMs() > endMs) throw new Error(`timed out: ${what}`)
    await sleep(time, 20)
  }
}

/** Watches the health of the service "". `states` collects the received states: 1 is SERVING, 2 is NOT_SERVING. */
function watchHealth(session: ClientHttp2Session): {
  states: number[]
  first: Promise<void>
  end: Promise<void>
} {
  const states: number[] = []
  const stream = session.request({
    ':method': 'POST',
    ':path': '/grpc.health.v1.Health/Watch',
    'content-type': 'application/grpc',
    te: 'trailers',
  })
  stream.on('data', (bytes: Buffer) => {
    for (let at = 6; at < bytes.length; at += 7) states.push(bytes[at] as number)
  })
  const first = new Promise<void>((resolve) => stream.once('data', () => resolve()))
  const end = new Promise<void>((resolve) => stream.on('close', resolve))
  stream.end(Buffer.alloc(5))
  return { states, first, end }
}

test('the health service reports SERVING until the server stops, and notifies its watchers then', async (t) => {
  const [member] = await start(t, 1)
  assert.ok(member?.server !== undefined)
  const session = connect(member.clientUrl)
  t.after(() => session.destroy())
  session.on('error', () => undefined)
  const watch = watchHealth(session)
  await watch.first
  assert.deepEqual(watch.states, [1])
  const startedMs = time.monotonicMs()
  await Promise.all([member.server.stop(), watch.end])
  assert.deepEqual(watch.states, [1, 2])
  // A stopping server gives open calls five seconds to finish. It does not wait for health watches, which never finish.
  assert.ok(time.monotonicMs() - startedMs < 4_000, 'the watch did not delay the stop')
})

test('the health service reports NOT_SERVING for a learner and while the state is being replaced', async (t) => {
  const [member] = await start(t, 1)
  assert.ok(member?.server !== undefined)
  const { core, node } = member.server
  const session = connect(member.clientUrl)
  t.after(() => session.destroy())
  session.on('error', () => undefined)
  const { states, first } = watchHealth(session)
  await first
  let isLearner = true
  Object.defineProperty(node.group, 'isLearner', { get: () => isLearner })
  await eventually('a learner does not serve', async () => states.length === 2)
  isLearner = false
  await eventually('it was promoted', async () => states.length === 3)
  const range = core.range.bind(core)
  core.range = () => {
    throw new QuorateError('leader-changed', 'a snapshot replaces the state')
  }
  await eventually('the state is not readable', async () => states.length === 4)
  assert.equal((await member.get('/livez')).code, 200)
  assert.match(
    (await member.get('/readyz')).text,
    /^\[-\]serializable_read failed: etcdserver: leader changed$/m,
  )
  core.range = range
  await eventually('the state is readable again', async () => states.length === 5)
  assert.deepEqual(states, [1, 2, 1, 2, 1])
})

test('a member with a full disk is unhealthy until there is free space again', async (t) => {
  const [member] = await start(t, 1)
  assert.ok(member !== undefined)
  member.isDiskFull = true
  const unanswered = member.put()
  await eventually('the disk is full', async () => (await member.get('/health')).code === 503)
  assert.match(await member.put(), /space exceeded/)
  assert.deepEqual(await member.get('/health'), {
    code: 503,
    text: '{"health":"false","reason":"ALARM NOSPACE"}\n',
  })
  assert.equal((await member.get('/health?exclude=NOSPACE')).code, 200)
  assert.equal((await member.get('/readyz')).code, 200)
  assert.match(
    (await member.get('/metrics')).text,
    /^etcd_debugging_server_alarms\{.*alarm_type="NOSPACE"\} 1$/m,
  )
  member.isDiskFull = false
  await eventually('it is healthy', async () => (await member.get('/health')).code === 200)
  assert.equal(await unanswered, '')
  assert.doesNotMatch((await member.get('/metrics')).text, /^etcd_debugging_server_alarms\{/m)
})

test('a store at its quota rejects writes until a compaction frees space', async (t) => {
  const [member] = await start(t, 1, 64 * 1024)
  assert.ok(member !== undefined)
  const value = 'x'.repeat(10_000)
  await eventually('a put is rejected', async () => /space exceeded/.test(await member.put(value)))
  assert.match((await member.get('/health')).text, /ALARM NOSPACE/)
  assert.equal((await member.get('/readyz')).code, 200)
  assert.match(await member.put(), /space exceeded/)
  assert.equal((await member.call('leaseGrant', { TTL: 10n })).code, 8)
  // The deleted value stays until a compaction at a later revision. The full store accepts one write to make that possible.
  assert.equal((await member.call('deleteRange', { key: bytes('k') })).code, 0)
  const compact = async (): Promise<void> => {
    const revision = BigInt(member.server?.core.revision ?? 0)
    assert.equal((await member.call('compact', { revision, physical: true })).code, 0)
  }
  await compact()
  assert.equal(await member.put(), '')
  await compact()
  await eventually('it is healthy', async () => (await member.get('/health')).code === 200)
  assert.equal(await member.put(value), '')
  assert.match((await member.get('/metrics')).text, /^etcd_server_quota_backend_bytes 65536$/m)
})

test('all members report the alarm of one full disk, but the others stay healthy and accept writes', async (t) => {
  if (isLeftOut(t)) return
  const members = await start(t, 3)
  const [full, ...others] = members
  assert.ok(full?.server !== undefined)
  full.isDiskFull = true
  await eventually('its disk is full', async () => {
    await others[0]?.put()
    return (await full.get('/health')).code === 503
  })
  assert.match(
    (await full.get('/readyz')).text,
    /^\[-\]disk failed: the disk is full, but other members have free space$/m,
  )
  const { nodeId } = full.server.node.group
  for (const other of others) {
    await eventually('the others know of it', async () => other.server?.status().alarms.length === 1)
    assert.deepEqual(other.server?.status().alarms, [{ memberId: nodeId, kind: 'noSpace' }])
    assert.equal((await other.get('/health')).text, '{"health":"true","reason":""}')
    assert.equal(await other.put(), '')
  }
  const metrics = await Promise.all(members.map(async (member) => (await member.get('/metrics')).text))
  const followers = metrics.filter((text) => /^etcd_server_is_leader 0$/m.test(text))
  assert.equal(followers.length, 2)
  for (const text of followers) {
    assert.match(text, /^etcd_network_peer_round_trip_time_seconds_count\{To="[0-9a-f]+"\} [1-9]/m)
    assert.match(text, /^etcd_server_leader_changes_seen_total [1-9]/m)
    assert.match(text, /^etcd_network_peer_sent_bytes_total [1-9]/m)
  }
  full.isDiskFull = false
  for (const member of members) {
    await eventually('no alarm is left', async () => member.server?.status().alarms.length === 0)
  }
})

test('concurrent probes share one read', async (t) => {
  const [member] = await start(t, 1)
  assert.ok(member?.server !== undefined)
  const { group } = member.server.node
  let reads = 0
  const readBarrier = group.readBarrier.bind(group)
  group.readBarrier = async (options) => {
    reads++
    await sleep(time, 200)
    return readBarrier(options)
  }
  const answers = await Promise.all(Array.from({ length: 50 }, () => member.get('/readyz')))
  assert.ok(answers.every(({ code }) => code === 200))
  assert.ok(reads < 10, `${reads} reads for 50 probes`)
})
