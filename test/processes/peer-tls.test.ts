// Members that talk with TLS: wrong and renewed certificates, and the change of a running cluster from http to https and back.
import assert from 'node:assert/strict'
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { type CertificateOptions, createCertificate, type KeyPair } from '../../src/base/platform/index.ts'
import { messagesOf } from '../support/keys.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, type ProcessCluster, type ProcessNode, planCluster, runToEnd } from './harness.ts'
import { Writers } from './writers.ts'

function create(options: Partial<CertificateOptions>): KeyPair {
  const [validFrom, validUntil] = [new Date(Date.now() - 60_000), new Date(Date.now() + 3_600_000)]
  return createCertificate({
    name: 'member',
    hosts: ['127.0.0.1'],
    use: 'member',
    validFrom,
    validUntil,
    ...options,
  })
}

const authority = { name: 'authority', ...create({ name: 'authority', use: 'authority' }) }

/** Writes the files of a member, and returns the flags that name them. */
function filesOf(node: ProcessNode, pair: KeyPair): string[] {
  const write = (name: string, content: string): string => {
    const path = `${node.directory}.${name}`
    writeFileSync(`${path}.new`, content)
    renameSync(`${path}.new`, path)
    return path
  }
  return [
    ...['--peer-cert-file', write('crt', pair.certificate)],
    ...['--peer-key-file', write('key', pair.key)],
    ...['--peer-trusted-ca-file', write('ca', authority.certificate)],
  ]
}

type Scheme = 'http' | 'https'

function peerUrl(node: ProcessNode, scheme: Scheme): string {
  return `${scheme}://127.0.0.1:${node.peerPort}`
}

/** The flags with all peer URLs. */
function urlFlags(
  { nodes }: ProcessCluster,
  node: ProcessNode,
  scheme: Scheme,
  listen: readonly Scheme[],
): string[] {
  return [
    ...['--listen-peer-urls', listen.map((each) => peerUrl(node, each)).join()],
    ...['--initial-advertise-peer-urls', peerUrl(node, scheme)],
    ...['--initial-cluster', nodes.map((each) => `${each.name}=${peerUrl(each, scheme)}`).join()],
  ]
}

function countOf(node: ProcessNode, pattern: RegExp): number {
  return node.program.stderr.split('\n').filter((line) => pattern.test(line)).length
}

test('a member with a wrong certificate is refused, and joins as soon as it has a right one', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 3)
  for (const node of cluster.nodes) {
    const pair = create(node.name === 'n3' ? {} : { authority })
    node.flags = [...urlFlags(cluster, node, 'https', ['https']), ...filesOf(node, pair)]
    node.start()
  }
  const [first, , third] = cluster.nodes
  assert.ok(first !== undefined && third !== undefined)
  await first.ready()
  const writers = new Writers(t, [first], 2)
  await writers.more(20)
  await third.program.printed('serving-without-leader')
  // By then, each side has tried many times.
  assert.equal(countOf(first, /"info".*tls-handshake-failed.*client certificate: /), 1)
  assert.equal(countOf(first, /"info".*peer-unreachable.*comes from an unknown authority/), 1)
  filesOf(third, create({ authority }))
  await eventually('group with all members', async () =>
    (await third.status()).group.leader === (await first.status()).group.leader ? true : undefined,
  )
  await writers.stop()
  await cluster.agree()
  await writers.check(third)
})

test('a cluster changes from http to https and back while it serves, and its members keep their ids', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 3)
  const [first] = cluster.nodes
  assert.ok(first !== undefined)
  await cluster.start()
  const list = async (): Promise<unknown[]> =>
    messagesOf((await first.must('memberList', {})).members).map(({ ID, name }) => [ID, name])
  const ids = await list()
  const writers = new Writers(t, cluster.nodes, 4)
  const restartEach = async (flagsOf: (node: ProcessNode) => readonly string[]): Promise<void> => {
    for (const node of cluster.nodes) {
      await node.end('SIGTERM')
      node.flags = flagsOf(node)
      await node.startReady()
      await writers.more(50)
    }
  }
  for (const [before, after] of [
    ['http', 'https'],
    ['https', 'http'],
  ] as const) {
    const both = [before, after]
    await restartEach((node) => [
      ...urlFlags(cluster, node, before, both),
      ...filesOf(node, create({ authority })),
    ])
    for (const node of cluster.nodes) {
      const { memberId } = await node.status()
      await first.must('memberUpdate', { ID: BigInt(`0x${memberId}`), peerURLs: [peerUrl(node, after)] })
    }
    await restartEach((node) => [
      ...urlFlags(cluster, node, after, [after]),
      ...filesOf(node, create({ authority })),
    ])
    assert.deepEqual(await list(), ids)
  }
  await writers.stop()
  await cluster.agree()
  for (const node of cluster.nodes) await writers.check(node)
})

test('a node with a certificate joins as a data member, and nobody has to allow it before', async (t) => {
  if (isLeftOut(t)) return
  const { nodes } = await planCluster(t, 2)
  const [voter, joining] = nodes
  assert.ok(voter !== undefined && joining !== undefined)
  const url = peerUrl(voter, 'https')
  voter.flags = ['--listen-peer-urls', url, ...filesOf(voter, create({ authority }))]
  await voter.startReady()
  const flags = ['--listen-peer-urls', peerUrl(joining, 'https'), '--join', url]
  joining.flags = [...flags, ...filesOf(joining, create({}))]
  joining.start()
  await voter.program.printed(/tls-handshake-failed.*client certificate: /)
  await joining.end('SIGTERM')
  joining.flags = [...flags, ...filesOf(joining, create({ authority }))]
  await joining.startReady()
  assert.equal((await joining.status()).clusterId, (await voter.status()).clusterId)
})

test('a backup is restored for https URLs without a certificate, and a member that was restored for http says so', async (t) => {
  if (isLeftOut(t)) return
  const old = await planCluster(t, 1)
  await old.start()
  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runToEnd(args)
    assert.equal(code, 0, stderr)
    return stdout
  }
  const backup = join(old.directory, 'backup')
  const endpointOf = ({ nodes }: ProcessCluster): string[] => ['--endpoints', nodes[0]?.endpoint ?? '']
  await run('put', 'setting', 'on', ...endpointOf(old))
  await run('backup', 'save', backup, ...endpointOf(old))
  const restore = async (size: number, scheme: Scheme): Promise<ProcessCluster> => {
    const cluster = await planCluster(t, size)
    for (const node of cluster.nodes) {
      const own = ['--name', node.name, '--data-dir', node.directory]
      await run('backup', 'restore', backup, ...own, ...urlFlags(cluster, node, scheme, [scheme]))
      node.flags = [...urlFlags(cluster, node, 'https', ['https']), ...filesOf(node, create({ authority }))]
    }
    await cluster.start()
    return cluster
  }
  const secure = await restore(2, 'https')
  assert.match(await run('get', 'setting', ...endpointOf(secure)), /on/)
  for (const node of secure.nodes) assert.equal(countOf(node, /peer-scheme-differs/), 0)
  for (const node of (await restore(1, 'http')).nodes)
    assert.equal(countOf(node, /peer-scheme-differs.*this member at http:/), 1)
})
