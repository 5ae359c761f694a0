// Values at the edges of their types go from the SDK to Confluent's serializers and back: `npm run qualify -- schemas`.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { promisify } from 'node:util'
import type { Topic } from '../../../../src/index.ts'
import { startTestCluster } from '../../../../src/testing.ts'
import { temporaryDirectory } from '../../../processes/harness.ts'

const run = promisify(execFile)
const folder = import.meta.dirname
const texts = {
  avro: readFileSync(join(folder, 'payment.avsc'), 'utf8'),
  protobuf: readFileSync(join(folder, 'payment.proto'), 'utf8'),
  json: '{"title":"Payment","type":"object","properties":{"id":{"type":"integer"},"note":{"type":"string"}}}',
}
const names = ['avro', 'protobuf', 'json'] as const
const receipt = Uint8Array.of(0, 0xff)
const values = {
  avro: {
    id: -(2n ** 63n),
    amount: '-123456789012345678.90',
    receipt,
    at: 1e12,
    notes: { ü: null, b: '😀' },
    state: 'OPEN',
  },
  protobuf: {
    id: 2n ** 64n - 1n,
    amount: -(2n ** 63n),
    receipt,
    at: { seconds: 1e9, nanos: 0 },
    notes: { '-1': '😀' },
    steps: [-1, 0],
    state: 'OPEN',
    account: 0,
  },
  json: { id: 2n ** 63n - 1n, note: '😀' },
}
/** For Avro and JSON, the serializers for Node have no integers beyond 2^53. */
const valuesForNode = {
  ...values,
  avro: { ...values.avro, id: -(2 ** 52) + 1 },
  json: { ...values.json, id: 2 ** 53 - 1 },
}

test("the SDK and Confluent's serializers read each other's records, with one of three nodes down", async (t) => {
  await using cluster = await startTestCluster({ nodes: 3 })
  const { client } = cluster
  const set = join(temporaryDirectory(t), 'descriptors')
  await run('python3', [
    '-m',
    'grpc_tools.protoc',
    `-I${folder}`,
    '--include_imports',
    `-o${set}`,
    'payment.proto',
  ])
  for (const name of names) await client.topic(name).create({ partitions: 1 })
  await cluster.crash(0)
  const task = { ...texts, url: cluster.schemaRegistryUrls[1], descriptors: readFileSync(set, 'base64') }

  for (const [program, file, expected] of [
    ['python3', 'client.py', values],
    [process.execPath, 'client.cjs', valuesForNode],
  ] as const) {
    await t.test(file, async () => {
      const schemaOf = (name: keyof typeof texts) => ({
        [name]: texts[name],
        ...(name === 'protobuf' && { message: 'Ledger.Payment' }),
      })
      const records: Record<string, string> = {}
      for (const name of names) {
        const { offset } = await client.topic(name, { schema: schemaOf(name) }).publish(expected[name])
        records[name] = Buffer.from(await valueAt(client.topic(name, { format: 'bytes' }), offset)).toString(
          'base64',
        )
      }
      const { stdout } = await run(program, [join(folder, file), JSON.stringify({ ...task, records })])
      for (const name of names) {
        const bytes = Buffer.from(JSON.parse(stdout)[name], 'base64')
        const { offset } = await client.topic(name, { format: 'bytes' }).publish(bytes)
        for (const schema of [true, schemaOf(name)])
          assert.deepEqual(await valueAt(client.topic(name, { schema }), offset), expected[name])
      }
      if (file !== 'client.py') return
      // The id of the schema is in a header.
      for (const name of names) {
        const [id, payload] = JSON.parse(stdout).headed[name].map((part: string) =>
          Buffer.from(part, 'base64'),
        )
        const raw = client.topic(name, { format: 'bytes' })
        const { offset } = await raw.publish(payload, { headers: { __value_schema_id: id } })
        for (const schema of [true, schemaOf(name)])
          assert.deepEqual(await valueAt(client.topic(name, { schema }), offset), expected[name])
      }
    })
  }
})

async function valueAt<Value>(topic: Topic<Value>, from: number): Promise<Value> {
  for await (const { value } of topic.consume({ from, onSkip: ({ message }) => assert.fail(message) }))
    return value
  assert.fail('the consumer has ended')
}
