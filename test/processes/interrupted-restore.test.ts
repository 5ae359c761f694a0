// Restores that must not start: one that was interrupted, and one for the wrong voters.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import test from 'node:test'
import { runBackup } from '../../src/cli/backup/backup.ts'
import { nodeArguments } from '../../src/cli/node/cluster.ts'
import { freePorts } from '../support/ports.ts'
import { isLeftOut } from '../support/slow.ts'
import { planCluster, startProgram } from './harness.ts'

const commandMs = 60_000

test('after an interrupted restore of a local cluster, no node starts empty', async (t) => {
  if (isLeftOut(t)) return
  const old = await planCluster(t, 1)
  await old.start()
  const backup = join(old.directory, 'backup')
  const save = startProgram(['backup', 'save', backup, '--endpoints', old.node(0).endpoint])
  assert.equal((await save.ended(commandMs)).code, 0, save.stderr)

  const urls = (await freePorts(6)).map((port) => `http://127.0.0.1:${port}`)
  const flags = ['--data-dir', join(old.directory, 'data'), '--listen-peer-urls', urls.slice(0, 3).join()]
  const write = process.stdout.write.bind(process.stdout)
  // The command prints a line after each node.
  const output = t.mock.method(process.stdout, 'write', (text: string, done?: () => void) => {
    if (String(text).startsWith('restored revision')) throw new Error(`interrupted after: ${text}`)
    return write(text, done)
  })
  await assert.rejects(
    runBackup(['restore', backup, '--cluster', ...flags]),
    /interrupted.*\nits voters are n1, n2, n3:/,
  )
  output.mock.restore()

  const unused = ['--listen-kafka-urls', ',,', '--listen-redis-urls', ',,']
  const [, ...others] = nodeArguments([...flags, '--listen-client-urls', urls.slice(3).join(), ...unused])
  for (const args of others) {
    const node = startProgram([...args])
    t.after(() => node.kill())
    assert.equal((await node.ended(commandMs)).code, 3)
    assert.match(node.stdout + node.stderr, /a backup was not completely restored/)
  }
})

test('a directory that was restored for one voter does not start with a list of several', async (t) => {
  if (isLeftOut(t)) return
  const old = await planCluster(t, 1)
  await old.start()
  const [backup, directory] = [join(old.directory, 'backup'), join(old.directory, 'restored')]
  const save = startProgram(['backup', 'save', backup, '--endpoints', old.node(0).endpoint])
  assert.equal((await save.ended(commandMs)).code, 0, save.stderr)
  const restore = startProgram(['backup', 'restore', backup, '--data-dir', directory])
  assert.equal((await restore.ended(commandMs)).code, 0, restore.stderr)
  assert.match(restore.stdout, /it is the only voter/)

  const [client, own, other] = (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`)
  const node = startProgram([
    ...['--name=n1', `--data-dir=${directory}`, `--initial-cluster=n1=${own},n2=${other}`],
    ...[
      `--listen-peer-urls=${own}`,
      `--initial-advertise-peer-urls=${own}`,
      `--listen-client-urls=${client}`,
    ],
    ...['--listen-kafka-urls=', '--listen-redis-urls='],
  ])
  t.after(() => node.kill())
  assert.equal((await node.ended(commandMs)).code, 2, node.stderr)
  assert.match(node.stdout + node.stderr, /made for a cluster of one voter, but --initial-cluster names 2/)
})

test('a single voter that has run still starts with a list of several, as it gets while its cluster grows', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await planCluster(t, 1)
  await cluster.start()
  const node = cluster.node(0)
  await node.end('SIGKILL')
  const [port] = await freePorts(1)
  node.flags = [...node.flags, `--initial-cluster=${node.name}=${node.peerUrl},next=http://127.0.0.1:${port}`]
  await assert.doesNotReject(node.startReady())
})
