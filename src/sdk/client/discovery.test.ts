import assert from 'node:assert/strict'
import { test } from 'node:test'
import { QuorateError } from '../../base/util/index.ts'
import type { MemberView } from '../../etcd/codec/index.ts'
import { findAddresses } from './discovery.ts'
import { readEndpoints } from './endpoints.ts'

function member(id: bigint, told: Record<string, string>, state = 'alive'): MemberView {
  const entries = Object.entries(told).map(([name, value]) => ({ name, value }))
  return { id, state, stateSeconds: 60, suspicionHundredths: 0, startedMs: 0, entries }
}

/** Member 1 responds with one view after the other. */
async function kafkaUrls(endpoint: string, ...views: MemberView[][]): Promise<string[]> {
  const header = { clusterId: 1n, memberId: 1n, revision: 0, raftTerm: 1 }
  const view = async () => ({ header, coordinator: 1n, members: views.shift() ?? [] })
  const found = await findAddresses('kafka', { view, endpoints: readEndpoints(endpoint, false) })
  return found.map(({ host, port, isSecure }) => `${host} ${port}${isSecure ? ' tls' : ''}`)
}

test('the responding member comes first, a node that is down last, and a removed one not at all', async () => {
  const members = [
    member(2n, { kafka: 'plaintext://down:1' }, 'failed'),
    member(3n, { kafka: 'sasl_ssl://[2001:db8::1]:2' }),
    member(4n, { kafka: 'plaintext://gone:3' }, 'removed'),
    member(5n, { kafka: 'none' }),
    member(1n, { kafka: 'sasl_plaintext://own:4' }),
  ]
  assert.deepEqual(await kafkaUrls('own', members), ['own 4', '2001:db8::1 2 tls', 'down 1'])
})

test('a loopback address counts only if the cluster is on this machine', async () => {
  const local = member(1n, { kafka: 'plaintext://127.0.0.1:9092' })
  assert.deepEqual(await kafkaUrls('localhost', [local]), ['127.0.0.1 9092'])
  assert.deepEqual(await kafkaUrls('192.0.2.77', [local, member(2n, { kafka: 'ssl://b:1' })]), ['b 1 tls'])
  await assert.rejects(kafkaUrls('192.0.2.77', [local]), /only on its own machines.*--listen-kafka-urls/)
})

test('a starting member is asked again', async () => {
  const views = [[member(1n, { kafka: 'starting' })], [member(1n, { kafka: 'plaintext://a:1' })]]
  assert.deepEqual(await kafkaUrls('a', ...views), ['a 1'])
})

test('the error says whether the server is too old, or serves no such clients', async () => {
  await assert.rejects(kafkaUrls('a', [member(1n, { kafka: 'none' })]), /no node serves Kafka clients/)
  const untold = { code: 'unimplemented', message: /it is etcd, or an older release/ }
  await assert.rejects(kafkaUrls('a', [member(1n, { version: '0.1.0' })]), untold)
  const view = () => Promise.reject(new QuorateError('unimplemented', 'unknown service'))
  await assert.rejects(findAddresses('redis', { view, endpoints: [] }), untold)
})
