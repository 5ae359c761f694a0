// Moves the same keys from Quorate to etcd and back, with the tools of both:
//   node --test --test-force-exit test/clients/snapshots.ts
// `etcd` and `etcdctl` must be in the path. ETCDUTL, if it is set, names etcdutl 3.6, and ETCD_NEWER an etcd of that version.
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  type ProcessCluster,
  placesAt,
  planServers,
  splitCommand,
  startCluster,
} from '../processes/harness.ts'
import { GrpcClient } from '../support/grpc-client.ts'
import { allKeys, bytes, messagesOf, revisionOf } from '../support/keys.ts'
import { command } from '../support/program.ts'
import type { Message } from '../support/protobuf.ts'

const readyDeadlineMs = 60_000
const directory = mkdtempSync(join(tmpdir(), 'snapshots-'))
test.after(() => rmSync(directory, { recursive: true, force: true }))

/** The tools that restore a file for etcd, and the etcd that starts from it. */
const etcds = [
  { name: 'etcd in the path', server: 'etcd', tool: 'etcdctl' },
  ...(process.env.ETCDUTL && process.env.ETCD_NEWER
    ? [{ name: 'etcd 3.6', server: process.env.ETCD_NEWER, tool: process.env.ETCDUTL }]
    : []),
]
const quorate = `${command} snapshot`

function run(tool: string, ...args: string[]): string {
  const [file = '', ...first] = splitCommand(tool)
  const env = { ...process.env, ETCDCTL_API: '3' }
  return execFileSync(file, [...first, ...args], { encoding: 'utf8', env, stdio: ['ignore', 'pipe', 'pipe'] })
}

/** Returns the exit code and the error output of a command that fails. */
function failure(tool: string, ...args: string[]): { status: number | null; text: string } {
  const [file = '', ...first] = splitCommand(tool)
  const { status, stderr } = spawnSync(file, [...first, ...args], { encoding: 'utf8' })
  return { status, text: stderr }
}

async function call(client: GrpcClient, ...args: Parameters<GrpcClient['call']>): Promise<Message> {
  const answer = await client.call(...args)
  assert.equal(answer.code, 0, `${args[0]}: ${answer.text}`)
  return answer.message
}

/** Keys with several versions, a deleted one, leases, a compaction, and values of many sizes. Returns the last compaction. */
async function fill(endpoint: string): Promise<number> {
  const client = new GrpcClient(endpoint)
  const put = (key: string, value: string, lease = 0n): Promise<Message> =>
    call(client, 'put', { key: bytes(key), value: bytes(value), lease })
  for (const id of [4n, 0x7fff_0000_0000_0001n]) await call(client, 'leaseGrant', { ID: id, TTL: 600 })
  for (let at = 0; at < 400; at++)
    await put(`key${at % 150}`, 'v'.repeat((at * 37) % 3000), at % 9 === 0 ? 4n : 0n)
  await put('large', 'x'.repeat(1_000_000), 0x7fff_0000_0000_0001n)
  await call(client, 'deleteRange', { key: bytes('key14'), range_end: bytes('key15') })
  await call(client, 'compact', { revision: 200, physical: true })
  for (let at = 0; at < 20; at++) await put('last', String(at))
  client.close()
  return 200
}

/** Changes keys and compacts, so that every page of the database changes. */
async function change(endpoint: string): Promise<void> {
  const client = new GrpcClient(endpoint)
  for (let at = 0; at < 300; at++)
    await call(client, 'put', { key: bytes(`key${at}`), value: bytes('w'.repeat(at * 5)) })
  const { header } = await call(client, 'deleteRange', { key: bytes('key1'), range_end: bytes('key2') })
  await call(client, 'compact', { revision: revisionOf({ header }), physical: true })
  client.close()
}

/** Everything that a client can read: all pairs at several revisions, and the leases. */
async function contentOf(endpoint: string, compacted: number): Promise<unknown> {
  const client = new GrpcClient(endpoint)
  const newest = await call(client, 'range', allKeys)
  const revision = revisionOf(newest)
  const revisions = [compacted, compacted + 50, revision - 5, revision]
  const pairs = []
  for (const at of revisions) pairs.push((await call(client, 'range', { ...allKeys, revision: at })).kvs)
  const below = await client.call('range', { ...allKeys, revision: compacted - 1 })
  const leases = messagesOf((await call(client, 'leaseLeases', {})).leases).map(({ ID }) =>
    BigInt(String(ID)),
  )
  const details = []
  for (const id of leases.sort((left, right) => (left < right ? -1 : 1))) {
    const { grantedTTL, keys } = await call(client, 'leaseTimeToLive', { ID: id, keys: true })
    details.push({ id, grantedTTL, keys: Array.isArray(keys) ? keys.map(String).sort() : keys })
  }
  client.close()
  return { revision, pairs, below: below.text, leases: details }
}

/** Resolves when the endpoint answers a linearizable read, or asks for a user. */
async function answers(endpoint: string): Promise<void> {
  for (const until = performance.now() + readyDeadlineMs; ; await sleep(100)) {
    const client = new GrpcClient(endpoint)
    const { code, text } = await client.call('range', { ...allKeys, count_only: true }, 2_000)
    client.close()
    if (code === 0 || /user name is empty/.test(text)) return
    assert.ok(performance.now() < until, `${endpoint}: ${text}`)
  }
}

/** Starts a cluster whose members were restored from `file` with `tool`. */
async function startRestored(
  server: string,
  tool: string,
  file: string,
  size: number,
  flags: string[] = [],
): Promise<ProcessCluster> {
  const label = 'restored'
  const places = await placesAt('127.0.0.1', size)
  const cluster = await planServers(server, { label, size, places })
  const members = places.map(({ peer }, at) => `n${at + 1}=http://${peer}`)
  for (const [at, { name, directory: dataDirectory }] of cluster.nodes.entries()) {
    const member = [
      `--name=${name}`,
      `--data-dir=${dataDirectory}`,
      `--initial-cluster=${members.join()}`,
      `--initial-cluster-token=${label}`,
      `--initial-advertise-peer-urls=http://${places[at]?.peer}`,
    ]
    run(tool, 'restore', file, ...member, ...flags)
  }
  cluster.launch()
  await Promise.all(cluster.endpoints.map(answers))
  return cluster
}

function endpointOf(cluster: ProcessCluster): string {
  return cluster.endpoints[0] ?? ''
}

for (const { name, server, tool } of etcds) {
  test(`${name} starts from a snapshot of Quorate, with the same keys, revisions and leases`, async () => {
    const source = await startCluster(command, { label: 'quorate', size: 1 })
    const file = join(directory, `quorate-${name}.db`)
    try {
      const compacted = await fill(endpointOf(source))
      const expected = await contentOf(endpointOf(source), compacted)
      run('etcdctl', `--endpoints=${endpointOf(source)}`, 'snapshot', 'save', file)
      const theirs = JSON.parse(run(tool, 'snapshot', 'status', file, '--write-out=json'))
      const ours = JSON.parse(run(quorate, 'status', file, '--json'))
      // The older tool has no version, and counts something else.
      assert.deepEqual(ours, {
        version: '3.6.0',
        ...theirs,
        ...(tool === 'etcdctl' && { totalKey: ours.totalKey }),
      })
      const etcd = await startRestored(server, `${tool} snapshot`, file, 1)
      try {
        assert.deepEqual(await contentOf(endpointOf(etcd), compacted), expected)
        // etcd can also change the pages that Quorate has written.
        await change(endpointOf(etcd))
        await etcd.nodes[0]?.end('SIGTERM')
        // This checks all pages.
        run(tool, 'snapshot', 'status', join(etcd.nodes[0]?.directory ?? '', 'member/snap/db'))
      } finally {
        await etcd.stop()
      }
    } finally {
      await source.stop()
    }
  })

  test(`three nodes of Quorate start from a snapshot of ${name}, and one from its data directory`, async () => {
    const source = await startCluster(server, { label: 'etcd', size: 1 })
    const [saved, copy] = [join(directory, `${name}.db`), join(directory, `${name}-copy`)]
    let expected: unknown
    let compacted = 0
    try {
      compacted = await fill(endpointOf(source))
      expected = await contentOf(endpointOf(source), compacted)
      run(quorate, 'save', saved, `--endpoints=${endpointOf(source)}`)
      await source.nodes[0]?.end('SIGTERM')
      cpSync(source.nodes[0]?.directory ?? '', copy, { recursive: true })
    } finally {
      await source.stop()
    }
    const three = await startRestored(command, quorate, saved, 3)
    try {
      for (const endpoint of three.endpoints) assert.deepEqual(await contentOf(endpoint, compacted), expected)
      await change(endpointOf(three))
    } finally {
      await three.stop()
    }
    assert.match(
      failure(quorate, 'restore', join(copy, 'member/snap/db'), `--data-dir=${join(directory, 'refused')}`)
        .text,
      /--skip-hash-check/,
    )
    const one = await startRestored(command, quorate, copy, 1)
    try {
      assert.deepEqual(await contentOf(endpointOf(one), compacted), expected)
    } finally {
      await one.stop()
    }
  })
}

for (const server of [command, 'etcd']) {
  test(`the users of ${server === 'etcd' ? 'etcd' : 'Quorate'} are restored, and nobody else gets access`, async () => {
    const source = await startCluster(server, { label: 'users', size: 1 })
    const [file, password] = [join(directory, 'users.db'), join(directory, 'password')]
    writeFileSync(password, 'secret\n')
    const etcdctl = (cluster: ProcessCluster, ...args: string[]): string =>
      run('etcdctl', `--endpoints=${endpointOf(cluster)}`, ...args)
    try {
      etcdctl(source, 'put', 'a', '1')
      for (const user of ['ann', 'root']) etcdctl(source, 'user', 'add', `${user}:secret`)
      etcdctl(source, 'role', 'add', 'reader')
      etcdctl(source, 'role', 'grant-permission', 'reader', 'read', 'a')
      etcdctl(source, 'user', 'grant-role', 'ann', 'reader')
      etcdctl(source, 'user', 'grant-role', 'root', 'root')
      etcdctl(source, 'auth', 'enable')
      const login = ['--user=root', `--password-file=${password}`]
      run(quorate, 'save', file, `--endpoints=${endpointOf(source)}`, ...login)
    } finally {
      await source.stop()
    }
    writeFileSync(password, 'other\n')
    const restored = await startRestored(command, quorate, file, 1, [`--root-password-file=${password}`])
    try {
      for (const user of ['ann:secret', 'root:other'])
        assert.equal(etcdctl(restored, `--user=${user}`, 'get', 'a'), 'a\n1\n')
      assert.throws(() => etcdctl(restored, '--user=ann:Secret', 'get', 'a'), /authentication failed/)
      assert.throws(() => etcdctl(restored, 'get', 'a'), /user name is empty/)
      assert.throws(() => etcdctl(restored, '--user=ann:secret', 'put', 'a', '2'), /permission denied/)
    } finally {
      await restored.stop()
    }
  })
}

test('a damaged snapshot is refused, and nothing is written', async () => {
  const file = join(directory, 'quorate-etcd in the path.db')
  const content = readFileSync(file)
  const target = join(directory, 'damaged')
  for (const damage of ['a changed byte', 'a missing end']) {
    const damaged = join(directory, 'damaged.db')
    content[50_000] = (content[50_000] ?? 0) ^ 1
    writeFileSync(damaged, content)
    if (damage === 'a missing end') truncateSync(damaged, 100_000)
    const { status, text } = failure(quorate, 'restore', damaged, `--data-dir=${target}`)
    assert.equal(status, 3, `${damage}: ${text}`)
    assert.match(failure('ls', target).text, /No such file/)
  }
})
