// How `quorate cluster` treats flags and environment variables.
import assert from 'node:assert/strict'
import { createServer } from 'node:net'
import test from 'node:test'
import { messagesOf } from '../support/keys.ts'
import { freePorts } from '../support/ports.ts'
import { isLeftOut } from '../support/slow.ts'
import { ProcessNode, type Program, runToEnd, startProgram, temporaryDirectory } from './harness.ts'

test('quorate cluster starts despite variables for a single node, and after its supervisor was killed', async (t) => {
  if (isLeftOut(t)) return
  const directory = temporaryDirectory(t)
  const ports = await freePorts(6)
  const urls = ports.map((port) => `http://127.0.0.1:${port}`)
  const start = (): Program => {
    const args = [
      ...['cluster', '--data-dir', directory, '--snapshot-count=50'],
      ...['--listen-client-urls', urls.slice(0, 3).join(', ')],
      ...['--listen-peer-urls', urls.slice(3).join()],
    ]
    const cluster = startProgram(args, {
      ETCD_NAME: 'etcd-1',
      ETCD_INITIAL_CLUSTER_STATE: 'existing',
      ETCD_ADVERTISE_CLIENT_URLS: 'http://10.0.0.1:2379',
      QUORATE_LISTEN_METRICS_URLS: 'http://127.0.0.1:1',
    })
    t.after(() => cluster.send('SIGTERM'))
    return cluster
  }
  const killed = start()
  await killed.printed('ready to serve client requests')
  killed.send('SIGKILL')
  await killed.ended()

  const cluster = start()
  await cluster.printed('ready to serve client requests')
  assert.doesNotMatch(cluster.stdout, /will not be restarted/)
  const first = new ProcessNode('n1', directory, ports)
  t.after(() => first.client.close())
  const { members } = await first.must('memberList', {})
  const clientUrls = messagesOf(members).flatMap((member) => member.clientURLs)
  assert.deepEqual(clientUrls.sort(), urls.slice(0, 3).sort())
  cluster.send('SIGTERM')
  assert.deepEqual(await cluster.ended(), { code: 0, signal: null })
})

test('quorate cluster does not announce the port of a node that could not start', async (t) => {
  if (isLeftOut(t)) return
  const ports = await freePorts(6)
  const urls = ports.map((port) => `http://127.0.0.1:${port}`)
  const other = createServer((socket) => socket.destroy()).listen(ports[0], '127.0.0.1')
  t.after(() => other.close())
  const cluster = startProgram([
    ...['cluster', '--data-dir', temporaryDirectory(t)],
    ...['--listen-client-urls', urls.slice(0, 3).join(), '--listen-peer-urls', urls.slice(3).join()],
  ])
  t.after(() => cluster.send('SIGTERM'))
  await cluster.printed('Ctrl-C')
  assert.match(cluster.stdout, /only 2 of 3 nodes are ready to serve client requests: n1 could not start/)
  assert.ok(cluster.stdout.includes(`ETCDCTL_ENDPOINTS=127.0.0.1:${ports[1]},127.0.0.1:${ports[2]}\n`))
  cluster.send('SIGTERM')
  await cluster.ended()
})

test('an invalid flag causes one error, and no node is started', async () => {
  for (const [args, says] of [
    [['--snapshot-count', 'many'], /^quorate: --snapshot-count: must be a whole number .*\n$/],
    [
      ['--snapshot-cuont', '5'],
      /^quorate: unknown flag --snapshot-cuont; did you mean --snapshot-count\?\n$/,
    ],
  ] as const) {
    const { code, stdout, stderr } = await runToEnd(['cluster', ...args])
    assert.deepEqual([code, stdout], [2, ''])
    assert.match(stderr, says)
  }
})
