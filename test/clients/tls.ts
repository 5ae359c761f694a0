// Runs unmodified clients with TLS against a server that it starts:
//   node --test --test-force-exit test/clients/tls.ts
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import https from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import test from 'node:test'
import { Etcd3 } from 'etcd3'
import { createCertificate } from '../../src/base/platform/index.ts'
import { nodeOfCommand, waitReady } from '../processes/harness.ts'
import { freePorts } from '../support/ports.ts'
import { program } from '../support/program.ts'

const deadlineMs = 20_000
const directory = mkdtempSync(join(tmpdir(), 'tls-'))
const [etcd = 0, plain = 0, metrics = 0, kafka = 0, peers = 0] = await freePorts(5)
const host = '127.0.0.1'
const validity = { validFrom: new Date(Date.now() - 60_000), validUntil: new Date(Date.now() + 3_600_000) }
const authority = {
  name: 'authority',
  ...createCertificate({ name: 'authority', hosts: [], use: 'authority', ...validity }),
}
// Webhooks also use it as clients.
const server = createCertificate({
  name: 'server',
  hosts: [host, 'localhost'],
  use: 'member',
  authority,
  ...validity,
})
const client = createCertificate({ name: 'client', hosts: [], use: 'client', authority, ...validity })
const file = (name: string, content: string): string => {
  const path = join(directory, name)
  writeFileSync(path, content)
  return path
}
const [ca, cert, key] = [
  file('ca.crt', authority.certificate),
  file('client.crt', client.certificate),
  file('client.key', client.key),
]
const node = nodeOfCommand('n1', `${host}:${plain}`, join(directory, 'data'), [
  process.execPath,
  program,
  `--data-dir=${join(directory, 'data')}`,
  `--listen-client-urls=https://${host}:${etcd},http://${host}:${plain},unixs://${directory}/db.sock`,
  `--listen-metrics-urls=https://${host}:${metrics}`,
  `--listen-kafka-urls=SSL://${host}:${kafka}`,
  `--listen-peer-urls=http://${host}:${peers}`,
  `--cert-file=${file('server.crt', server.certificate)}`,
  `--key-file=${file('server.key', server.key)}`,
  `--trusted-ca-file=${ca}`,
  '--webhook-allow-networks=127.0.0.1/32',
])

function run(command: string, args: readonly string[], stdin = ''): Promise<string> {
  const options = { timeout: deadlineMs, env: { ...process.env, ETCDCTL_API: '3' } }
  return new Promise((resolve, reject) => {
    const child = execFile(command, args, options, (error, stdout) =>
      error ? reject(error) : resolve(stdout),
    )
    child.stdin?.end(stdin)
  })
}

test.before(async () => {
  node.start()
  await waitReady(node.endpoint, deadlineMs, node)
})

test.after(async () => {
  await node.end('SIGTERM')
  rmSync(directory, { recursive: true, force: true })
})

test('etcdctl', async () => {
  const files = [`--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`]
  const etcdctl = (...args: string[]): Promise<string> =>
    run('etcdctl', [`--endpoints=https://${host}:${etcd}`, ...files, ...args])
  assert.equal(await etcdctl('put', 'a', 'b'), 'OK\n')
  assert.equal(await etcdctl('get', 'a'), 'a\nb\n')
  assert.match(await etcdctl('member', 'list'), new RegExp(`https://${host}:${etcd},`))
})

test('etcdctl through a Unix socket', async () => {
  // Its path is no host that a certificate could be valid for.
  const files = ['--insecure-transport=false', '--insecure-skip-tls-verify', `--cert=${cert}`, `--key=${key}`]
  const socket = `unixs://${directory}/db.sock`
  assert.equal(await run('etcdctl', [`--endpoints=${socket}`, ...files, 'put', 'e', 'f']), 'OK\n')
})

test('etcd3', { timeout: deadlineMs }, async () => {
  const credentials = {
    rootCertificate: Buffer.from(authority.certificate),
    privateKey: Buffer.from(client.key),
    certChain: Buffer.from(client.certificate),
  }
  // grpc-js passes the host to Node as the name of the server, and Node 26 refuses an address there.
  const etcd3 = new Etcd3({ hosts: `https://localhost:${etcd}`, credentials })
  const watcher = await etcd3.watch().key('c').create()
  const event = new Promise((resolve) => watcher.once('put', (kv) => resolve(kv.value.toString())))
  await etcd3.put('c').value('d')
  assert.equal(await event, 'd')
  etcd3.close()
})

test('probes and metrics', async () => {
  for (const port of [etcd, metrics]) {
    const answer = await new Promise<string>((resolve, reject) => {
      const options = { ca: authority.certificate, cert: client.certificate, key: client.key, agent: false }
      https
        .get(`https://${host}:${port}/health`, options, (response) => resolve(text(response)))
        .on('error', reject)
    })
    assert.equal(answer, '{"health":"true","reason":""}')
  }
})

test('kcat, and the commands for topics', async () => {
  const settings = {
    'security.protocol': 'SSL',
    'ssl.ca.location': ca,
    'ssl.certificate.location': cert,
    'ssl.key.location': key,
  }
  const options = Object.entries(settings).flatMap(([name, value]) => ['-X', `${name}=${value}`])
  const kcat = [`-b${host}:${kafka}`, ...options]
  await run('kcat', [...kcat, '-P', '-t', 'greetings'], 'hello\n')
  assert.equal(await run('kcat', [...kcat, '-C', '-t', 'greetings', '-e', '-q']), 'hello\n')
  const files = [`--ca-file=${ca}`, `--cert-file=${cert}`, `--key-file=${key}`]
  const list = await run(process.execPath, [program, 'topic', 'list', `--brokers=${host}:${kafka}`, ...files])
  assert.match(list, /greetings/)
})

test('webhooks, which verify the members', async (t) => {
  const received = Promise.withResolvers<string>()
  const endpoint = createServer(async (request, response) => {
    received.resolve(await text(request))
    response.end()
  })
  endpoint.listen(0, host)
  await once(endpoint, 'listening')
  t.after(() => {
    endpoint.close()
    endpoint.closeAllConnections()
  })
  const { port } = endpoint.address() as AddressInfo
  const quorate = (...args: string[]): Promise<string> => {
    const files = [`--ca-file=${ca}`, `--cert-file=${cert}`, `--key-file=${key}`]
    return run(process.execPath, [program, ...args, `--brokers=${host}:${kafka}`, ...files], 'order 1\n')
  }
  await quorate('topic', 'create', 'orders')
  await quorate('webhook', 'create', 'billing', '--topic=orders', `--url=http://${host}:${port}/`)
  await quorate('produce', 'orders')
  assert.equal(await received.promise, 'order 1')
})
