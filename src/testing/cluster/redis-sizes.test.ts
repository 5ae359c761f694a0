import assert from 'node:assert/strict'
import test from 'node:test'
import { connectLines, type LineClient } from '../../../test/support/redis-lines.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { writeReply } from '../../redis/codec/index.ts'
import { startTestCluster } from './cluster.ts'
import type { TestNode } from './contract.ts'

const mebibyte = 1024 * 1024

async function connect({ redisUrl }: TestNode): Promise<LineClient> {
  const client = await connectLines(Number(new URL(redisUrl).port))
  await client.run('SELECT 1', 'DEL none')
  return client
}

test('a string that no single RPC carries is written and read through every node', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await startTestCluster({ nodes: 3 })
  t.after(() => cluster.close())
  const clients = await Promise.all(cluster.nodes.map(connect))
  for (const [at, client] of clients.entries()) {
    const value = `${at}2345`.repeat(mebibyte)
    client.send(writeReply(['SET', 'large', value], 2))
    assert.equal(await client.run(), '+OK')
    assert.ok((await clients.at(at - 1)?.run('GET large')) === `$${value.length} ${value}`)
  }
})

test('a string ends at 64 MiB, and a transaction that could not be forwarded is refused', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await startTestCluster({ nodes: 1 })
  t.after(() => cluster.close())
  const client = await connect(cluster.nodes[0] as TestNode)
  const set = writeReply(['SET', 'a', 'x'.repeat(64 * mebibyte)], 2)
  client.send(`MULTI\r\n${set.repeat(3)}`)
  assert.match(await client.run('EXEC', 'EXISTS a'), /-EXECABORT .* 144 MiB :0$/)
  client.send(set)
  assert.match(await client.run('STRLEN a', 'APPEND a x'), /^\+OK :67108864 -ERR string exceeds/)
})

test('above maxmemory, a write is refused when it is queued, unless its pipeline frees memory first', async (t) => {
  const cluster = await startTestCluster({ nodes: 1, flags: { 'redis-maxmemory': '200kb' } })
  t.after(() => cluster.close())
  const client = await connect(cluster.nodes[0] as TestNode)
  await client.run('SETRANGE large 300000 x')
  client.send('MULTI\r\n')
  await client.read('+OK\r\n')
  assert.match(await client.run('SET a 1', 'EXEC'), /^-OOM .* -EXECABORT .* previous errors\.$/)
  assert.equal(await client.run('DEL large', 'MULTI', 'SET a 1', 'EXEC'), ':1 +OK +QUEUED *1 +OK')
})
