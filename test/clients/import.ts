// Moves keys and users of etcd into Quorate, with `quorate import`, and keys in both directions with `etcdctl make-mirror`:
//   node --test --test-force-exit test/clients/import.ts
// `etcd` and `etcdctl` must be in the path.
import assert from 'node:assert/strict'
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import test from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  type ProcessCluster,
  type ProcessNode,
  splitCommand,
  startCluster,
  waitReady,
} from '../processes/harness.ts'
import { GrpcClient } from '../support/grpc-client.ts'
import { allKeys, bytes, bytesOf, messagesOf } from '../support/keys.ts'
import { command } from '../support/program.ts'

const lease = 77n
const clusters: ProcessCluster[] = []
test.after(() => Promise.all(clusters.map((cluster) => cluster.stop())))

async function startNode(program: string, label: string, extraFlags: string[] = []): Promise<ProcessNode> {
  const cluster = await startCluster(program, { label, size: 1, extraFlags })
  clusters.push(cluster)
  return cluster.nodes[0] as ProcessNode
}

async function start(program: string, label: string): Promise<GrpcClient> {
  return new GrpcClient((await startNode(program, label)).endpoint)
}

function etcdctl(endpoint: string, ...args: string[]): string {
  const env = { ...process.env, ETCDCTL_API: '3' }
  const stdio = ['ignore', 'pipe', 'pipe'] as const
  return execFileSync('etcdctl', [`--endpoints=${endpoint}`, ...args], {
    encoding: 'utf8',
    env,
    stdio: [...stdio],
  })
}

/** ann may read the keys that begin with "key". */
function addUsers(endpoint: string): void {
  for (const name of ['ann', 'root']) etcdctl(endpoint, 'user', 'add', `${name}:wonder`)
  etcdctl(endpoint, 'role', 'add', 'reader')
  etcdctl(endpoint, 'role', 'grant-permission', '--prefix', 'reader', 'read', 'key')
  etcdctl(endpoint, 'user', 'grant-role', 'ann', 'reader')
  etcdctl(endpoint, 'user', 'grant-role', 'root', 'root')
}

async function write(client: GrpcClient, count: number, value: string): Promise<void> {
  for (let at = 0; at < count; at++) {
    const request = {
      key: bytes(`key${at}`),
      value: bytes(`${value}${at}`),
      lease: at % 10 === 0 ? lease : 0n,
    }
    assert.equal((await client.call('put', request)).code, 0)
  }
}

/** Keys, values and leases. */
async function contentOf(client: GrpcClient): Promise<string[]> {
  const { code, message } = await client.call('range', allKeys)
  assert.equal(code, 0)
  return messagesOf(message.kvs).map((pair) => {
    const [key, value] = [pair.key, pair.value].map((field) => Buffer.from(bytesOf(field)).toString())
    return `${key} ${value} ${pair.lease}`
  })
}

interface Import {
  readonly child: ChildProcess
  output(): string
}

function runImport(source: GrpcClient | string, target: GrpcClient, ...flags: string[]): Import {
  const [file = '', ...first] = splitCommand(command)
  const from = typeof source === 'string' ? source : `http://${source.endpoint}`
  const addresses = [`--from=${from}`, `--endpoints=http://${target.endpoint}`]
  const child = spawn(file, [...first, 'import', ...addresses, ...flags])
  let text = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (part) => {
      text += part
      child.emit('output')
    })
  }
  return { child, output: () => text }
}

async function follows({ child, output }: Import): Promise<void> {
  while (!output().includes('as they happen')) {
    assert.equal(child.exitCode, null, output())
    await once(child, 'output')
  }
}

test('an import copies all keys and every change, and continues after an interruption', async () => {
  const [source, target] = [await start('etcd', 'source'), await start(command, 'target')]
  assert.equal((await source.call('leaseGrant', { ID: lease, TTL: 60 })).code, 0)
  await write(source, 300, 'first')
  await write(source, 1, 'x'.repeat(1_200_000))
  addUsers(source.endpoint)

  const first = runImport(source, target)
  await follows(first)
  assert.match(first.output(), /but not these passwords.*: ann, root/)
  assert.match(etcdctl(target.endpoint, 'role', 'get', 'reader'), /KV Read:\s+\[key, kez\)/)
  assert.deepEqual(await contentOf(target), await contentOf(source))
  await write(source, 200, 'second')
  first.child.kill('SIGKILL')
  await once(first.child, 'exit')
  await source.call('deleteRange', { key: bytes('key2'), range_end: bytes('key3') })

  const refused = runImport(source, target)
  assert.deepEqual(await once(refused.child, 'close'), [2, null], refused.output())
  assert.match(refused.output(), /--continue/)

  const second = runImport(source, target, '--continue')
  await follows(second)
  await write(source, 150, 'third')
  await source.call('deleteRange', { key: bytes('key1'), range_end: bytes('key10') })
  const revisionText = /up to revision (\d+)/
  second.child.kill('SIGINT')
  assert.deepEqual(await once(second.child, 'close'), [0, null], second.output())
  assert.match(second.output(), revisionText)
  const content = await contentOf(source)
  assert.ok(content.length > 150 && content.some((pair) => pair.endsWith(` ${lease}`)))
  assert.deepEqual(await contentOf(target), content)
  const copied = await target.call('leaseTimeToLive', { ID: lease, keys: false })
  assert.equal(copied.message.grantedTTL, 60)
})

test('an import reads the directory of an etcd, with passwords, but not while changes are only in its log', async () => {
  // Without the flag, etcd writes to its database every 100 ms.
  const etcd = await startNode('etcd', 'killed', ['--backend-batch-interval=1h'])
  const source = new GrpcClient(etcd.endpoint)
  assert.equal((await source.call('leaseGrant', { ID: lease, TTL: 60 })).code, 0)
  await write(source, 30, 'first')
  addUsers(etcd.endpoint)
  const expected = await contentOf(source)
  await etcd.end('SIGKILL')
  const target = await start(command, 'target')
  const refused = runImport(etcd.directory, target)
  assert.deepEqual(await once(refused.child, 'close'), [3, null], refused.output())
  assert.match(refused.output(), /\d+ of its last changes are only in its log/)
  etcd.start()
  await waitReady(etcd.endpoint, 60_000)
  await etcd.end('SIGTERM')

  const whole = runImport(etcd.directory, target)
  assert.deepEqual(await once(whole.child, 'close'), [0, null], whole.output())
  assert.deepEqual(await contentOf(target), expected)
  etcdctl(target.endpoint, 'auth', 'enable')
  assert.equal(etcdctl(target.endpoint, '--user=ann:wonder', 'get', 'key1'), 'key1\nfirst1\n')
  assert.throws(() => etcdctl(target.endpoint, '--user=ann:wonder', 'put', 'key1', 'x'), /permission denied/)
})

test('etcdctl make-mirror copies keys and every change from etcd to Quorate, and back', async () => {
  const [etcd, quorate] = [await start('etcd', 'mirror'), await start(command, 'mirror')]
  for (const [source, target] of [
    [etcd, quorate],
    [quorate, etcd],
  ] as const) {
    for (let at = 0; at < 50; at++)
      await source.call('put', { key: bytes(`key${at}`), value: bytes(`from ${source.endpoint}`) })
    const mirror = spawn('etcdctl', [`--endpoints=${source.endpoint}`, 'make-mirror', target.endpoint], {
      env: { ...process.env, ETCDCTL_API: '3' },
      stdio: 'ignore',
    })
    const untilEqual = async (): Promise<void> => {
      const expected = JSON.stringify(await contentOf(source))
      for (const end = performance.now() + 20_000; JSON.stringify(await contentOf(target)) !== expected;) {
        assert.ok(performance.now() < end && mirror.exitCode === null, `${source.endpoint} is mirrored`)
        await sleep(50)
      }
    }
    await untilEqual()
    await source.call('put', { key: bytes('key7'), value: bytes('changed') })
    await source.call('deleteRange', { key: bytes('key1'), range_end: bytes('key2') })
    await untilEqual()
    mirror.kill()
  }
})
