// Opens an existing data directory: with other flags of the same member, with an embedded node, and by mistake with another
// member or container.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { openQuorate } from '../../src/index.ts'
import { bytes, bytesOf, messagesOf } from '../support/keys.ts'
import { freePorts } from '../support/ports.ts'
import { isLeftOut } from '../support/slow.ts'
import { eventually, type ProcessNode, planCluster, runToEnd, startProgram } from './harness.ts'

const valueAt = async (node: ProcessNode, key: string): Promise<string> => {
  const { kvs } = await node.must('range', { key: bytes(key) })
  return bytesOf(messagesOf(kvs)[0]?.value).toString()
}

test('a single member restarts with another address, name or token', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 1)
  const node = cluster.node(0)
  await node.startReady()
  await node.must('put', { key: bytes('greeting'), value: bytes('hello') })
  const [port = 0] = await freePorts(1)
  const starts = [
    ['--initial-cluster-token', 'another'],
    ['--name', 'other', '--initial-cluster', ''],
    ...[`http://127.0.0.1:${port}`, `http://localhost:${port}`, `http://127.0.0.1:${port}/`].map((url) => [
      ...['--listen-peer-urls', url, '--initial-cluster', `${node.name}=${url}`],
    ]),
  ]
  for (const flags of starts) {
    await node.end('SIGTERM')
    node.flags = flags
    await node.startReady()
    assert.equal(await valueAt(node, 'greeting'), 'hello', flags.join(' '))
  }
})

test('the program opens the data of an embedded node, and an embedded node that of the program', async (t) => {
  const cluster = await planCluster(t, 1)
  const node = cluster.node(0)
  const first = await openQuorate({ directory: node.directory })
  await first.put('greeting', 'hello')
  await first.close()
  await node.startReady()
  assert.equal(await valueAt(node, 'greeting'), 'hello')
  await node.end('SIGTERM')
  const second = await openQuorate({ directory: node.directory })
  const found = await second.get('greeting')
  await second.close()
  assert.equal(Buffer.from(found?.value ?? []).toString(), 'hello')
})

test('a start with the data directory of another member fails with code 3 and names the owner', async (t) => {
  const { nodes, node } = await planCluster(t, 3).then((planned) => ({
    nodes: planned.nodes,
    node: planned.node(0),
  }))
  node.start()
  await eventually('data directory', () => existsSync(join(node.directory, 'identity')) || undefined)
  await node.end('SIGKILL')
  const other = nodes[1]
  assert.ok(other !== undefined)
  const result = await runToEnd([...other.arguments, '--data-dir', node.directory])
  assert.equal(result.code, 3)
  assert.match(
    result.stderr,
    /has the data of member [0-9a-f]{16} at .* calls that member "n1", and this start is "n2"/,
  )
})

const canMakeContainers = spawnSync('unshare', ['--pid', '--fork', 'true']).status === 0

test('a second container with the same volume fails with code 4', {
  skip: !canMakeContainers,
}, async (t) => {
  const cluster = await planCluster(t, 1)
  const node = cluster.node(0)
  // In each container the program is process 1.
  const container = ['unshare', '--pid', '--fork', '--kill-child', '--mount-proc']
  node.wrapper = container
  await node.startReady()
  const second = startProgram([...node.arguments], {}, container)
  assert.equal((await second.ended()).code, 4)
  assert.match(second.stderr, /is in use by process 1 on /)
  await node.end('SIGKILL')
  await node.startReady()
})
