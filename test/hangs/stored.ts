// Reads what the cluster has stored for the logs of a client, with other libraries than the client's own.
import assert from 'node:assert/strict'
import { kcat } from '../clients/kafka/kcat.ts'
import type { ProcessNode } from '../processes/harness.ts'
import { bytes, bytesOf, messageOf, messagesOf, numberOf } from '../support/keys.ts'
import { withRedis } from '../support/redis-client.ts'
import type { Stored } from './checks.ts'
import type { Client } from './clients.ts'
import { kafkaPort, redisPort } from './hosts.ts'

const eventMsMax = 60_000

export function readStored(protocol: Client['protocol'], node: ProcessNode, lane: string): Promise<Stored[]> {
  return { kafka: readPartition, redis: readList, etcd: readHistory }[protocol](node, lane)
}

/** kcat reads only committed records. */
async function readPartition({ host }: ProcessNode, lane: string): Promise<Stored[]> {
  const [topic = '', partition = ''] = lane.split('/')
  const whole = ['-C', '-t', topic, '-p', partition, '-o', 'beginning', '-e', '-X', 'fetch.wait.max.ms=10']
  const output = await kcat([`${host}:${kafkaPort}`], [...whole, '-f', '%o %s\n'])
  return [...output.matchAll(/^(\d+) (.*)$/gm)].map(([, offset, value]) => ({
    position: Number(offset),
    number: Number(value),
  }))
}

async function readList({ host }: ProcessNode, lane: string): Promise<Stored[]> {
  const items = await withRedis({ host, redisPort }, (redis) => redis.must(`LRANGE ${lane} 0 -1`))
  assert.ok(Array.isArray(items))
  return items.map((item, position) => ({ position, number: Number(item) }))
}

async function readHistory(node: ProcessNode, lane: string): Promise<Stored[]> {
  const key = bytes(lane)
  const [newest] = messagesOf((await node.must('range', { key })).kvs)
  const stream = node.client.openStream('watch')
  stream.send({ create_request: { key, start_revision: 1 } })
  const stored: Stored[] = []
  while ((stored.at(-1)?.position ?? 0) < numberOf(newest?.mod_revision)) {
    const message = (await stream.next(eventMsMax)) ?? assert.fail(`the history of ${lane} is incomplete`)
    for (const { mod_revision, value } of messagesOf(message.events).map(({ kv }) => messageOf(kv)))
      stored.push({ position: numberOf(mod_revision), number: Number(Buffer.from(bytesOf(value))) })
  }
  stream.close()
  return stored
}
