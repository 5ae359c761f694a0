// Runs unmodified clients of Redis against a node that it starts:
//   node --test --test-force-exit test/clients/redis/acceptance.ts
// REDIS_URL names another server instead, such as a real Redis. REDIS_CLIENTS names a directory with the packages in
// node_modules. Without it, they are installed into a temporary one. redis-cli and redis-benchmark must be installed.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import test, { after } from 'node:test'
import { promisify } from 'node:util'
import { Etcd3 } from 'etcd3'
import { createCertificate } from '../../../src/base/platform/index.ts'
import { nodeOfCommand, type ProcessNode, waitReady } from '../../processes/harness.ts'
import { freePorts } from '../../support/ports.ts'
import { program } from '../../support/program.ts'
import { installClients } from './install.ts'

const programs = [
  'ioredis',
  'node-redis',
  'sessions',
  'socket-io',
  'rate-limits',
  'scripts',
  'bullmq',
  'contention',
  'tools',
]
const startDeadlineMs = 60_000
const host = '127.0.0.1'

// The first test lasts until all others are known. Otherwise a run could end before.
const loaded = Promise.withResolvers<void>()
test('all programs can be loaded', () => loaded.promise)

const directory = mkdtempSync(join(tmpdir(), 'quorate-redis-clients-'))
const nodes: ProcessNode[] = []
after(async () => {
  for (const node of nodes) await node.end('SIGTERM')
  rmSync(directory, { recursive: true, force: true })
})
const isOwnNode = process.env.REDIS_URL === undefined
if (isOwnNode) {
  process.env.REDIS_URL = `redis://${(await startNode('n1', 'redis')).redis}`
  process.env.REDIS_USERS_URL = `rediss://${await startNodeWithUsers()}`
  programs.push('logins')
}

const project = installClients(directory)
for (const name of programs) await import(join(project, 'programs', `${name}.mjs`))
test('the examples of docs/use/redis.md print what the page shows, and end', async () => {
  const page = readFileSync(resolve(import.meta.dirname, '../../../docs/use/redis.md'), 'utf8')
  const examples = [...page.matchAll(/^```js\n(.*?)^```\n\n```text\n(.*?)^```/gms)]
  assert.equal(examples.length, 2)
  const file = join(project, 'example.mjs')
  for (const [, example = '', output] of examples) {
    writeFileSync(file, example.replace('redis://127.0.0.1:6379', process.env.REDIS_URL ?? ''))
    const { stdout } = await promisify(execFile)(process.execPath, [file], { timeout: startDeadlineMs })
    assert.equal(stdout, output)
  }
})
if (isOwnNode) {
  const { acknowledgeDuring, addDuring } = await import(join(project, 'programs', 'crash.mjs'))
  const crash = async (): Promise<void> => {
    const [node] = nodes
    // At once: to look for its descendants takes a moment.
    process.kill(node?.pid ?? assert.fail('no such node'), 'SIGKILL')
    await node?.end('SIGKILL')
    node?.start()
  }
  test('ioredis: what was acknowledged is there after kill -9, and the client goes on', () =>
    addDuring(crash))
  test('ioredis: entries of a stream and what a consumer has acknowledged survive kill -9', () =>
    acknowledgeDuring(crash))
}
loaded.resolve()

async function startNode(
  name: string,
  scheme: 'redis' | 'rediss',
  flags: readonly string[] = [],
): Promise<{ readonly endpoint: string; readonly redis: string }> {
  const [endpoint = '', peer, redis = ''] = (await freePorts(3)).map((port) => `${host}:${port}`)
  const node = nodeOfCommand(name, endpoint, join(directory, name), [
    ...[
      process.execPath,
      program,
      `--data-dir=${join(directory, name)}`,
      `--listen-client-urls=http://${endpoint}`,
    ],
    ...[
      `--listen-peer-urls=http://${peer}`,
      '--listen-kafka-urls=',
      `--listen-redis-urls=${scheme}://${redis}`,
    ],
    ...flags,
  ])
  nodes.push(node)
  node.start()
  await waitReady(endpoint, startDeadlineMs, node)
  return { endpoint, redis }
}

/** Returns its address for clients of Redis. It has the users that programs/logins.mjs describes. */
async function startNodeWithUsers(): Promise<string> {
  const day = 24 * 60 * 60 * 1_000
  const validity = { validFrom: new Date(Date.now() - day), validUntil: new Date(Date.now() + day) }
  const named = { name: 'authority', hosts: [], use: 'authority', ...validity } as const
  const authority = { name: named.name, ...createCertificate(named) }
  const server = createCertificate({ name: 'server', hosts: [host], use: 'member', authority, ...validity })
  const files = { ca: authority.certificate, cert: server.certificate, key: server.key }
  for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), content)
  process.env.REDIS_CA = join(directory, 'ca')
  const flags = [`--cert-file=${join(directory, 'cert')}`, `--key-file=${join(directory, 'key')}`]
  const { endpoint, redis } = await startNode('n2', 'rediss', flags)
  const etcd = new Etcd3({ hosts: `http://${endpoint}` })
  const [ann, root] = [etcd.user('ann'), etcd.user('root')]
  await ann.create('pencil')
  await root.create('secret')
  const clerk = etcd.role('clerk')
  await clerk.create()
  await clerk.grant({ permission: 'Readwrite', range: etcd.range({ prefix: 'orders/' }) })
  await ann.addRole('clerk')
  // The first root user may have it already.
  await etcd
    .role('root')
    .create()
    .catch(() => undefined)
  await root.addRole('root')
  await etcd.auth.authEnable()
  etcd.close()
  return redis
}
