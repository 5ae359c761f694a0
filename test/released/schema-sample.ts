// Schemas in each language, with a reference, a deleted version, settings, and records that carry their ids.
import assert from 'node:assert/strict'
import { withClient } from './library.ts'
import type { Sample, Server } from './sample.ts'

const id = { name: 'id', type: 'long' }
const note = { name: 'note', type: 'string', default: '' }
const order = (...fields: readonly object[]) => ({ type: 'record', name: 'Order', fields })

const registrations: readonly (readonly [subject: string, request: object])[] = [
  ['order', { schema: JSON.stringify(order(id)) }],
  // The attributes are in an unusual order.
  [
    'order',
    { schema: JSON.stringify({ fields: [id, note], doc: 'An order', name: 'Order', type: 'record' }) },
  ],
  [
    'invoice',
    {
      schema: JSON.stringify({ type: 'record', name: 'Invoice', fields: [{ name: 'order', type: 'Order' }] }),
      references: [{ name: 'Order', subject: 'order', version: 2 }],
    },
  ],
  [
    'click',
    {
      schemaType: 'PROTOBUF',
      schema:
        'syntax = "proto3"; import "google/protobuf/timestamp.proto"; message Click { google.protobuf.Timestamp at = 1; }',
    },
  ],
  ['user', { schemaType: 'JSON', schema: '{"type":"object","properties":{"name":{"type":"string"}}}' }],
  ['dropped', { schema: '"long"' }],
  ['dropped', { schema: '"double"' }],
]

export const schemas: Sample = {
  async write(server, library) {
    for (const [subject, request] of registrations)
      await askRegistry(server, 'POST', `subjects/${subject}/versions`, request)
    await askRegistry(server, 'DELETE', 'subjects/dropped/versions/1')
    await askRegistry(server, 'PUT', 'config/order', { compatibility: 'FULL_TRANSITIVE' })
    await askRegistry(server, 'PUT', 'mode/user', { mode: 'READONLY' })
    await withClient(server, library, async (client) => {
      const typed = client.topic('typed', { schema: { avro: order(id, note) } })
      await typed.create({ partitions: 1 })
      await typed.publish({ id: 7, note: 'first' })
    })
  },

  async read(server) {
    const all = new Map<string, unknown>()
    const get = async <Body>(path: string): Promise<Body> => {
      const body = await askRegistry<Body>(server, 'GET', path)
      all.set(path, body)
      return body
    }
    for (const subject of new Set([...registrations.map(([name]) => name), 'typed-value'])) {
      await get(`subjects/${subject}/versions`)
      for (const version of await get<number[]>(`subjects/${subject}/versions?deleted=true`)) {
        const found = await get<Registered>(`subjects/${subject}/versions/${version}?deleted=true`)
        await get(`schemas/ids/${found.id}`)
        await get(`schemas/guids/${found.guid}`)
      }
    }
    for (const path of ['config/order', 'mode/user', 'subjects/order/versions/2/referencedby'])
      await get(path)
    return all
  },

  async resume(server, library) {
    // A serializer registers its schema at each start. It must get the id that its old records carry.
    for (const [version, [subject, request]] of registrations.slice(0, 2).entries()) {
      const stored = await askRegistry<Registered>(server, 'GET', `subjects/order/versions/${version + 1}`)
      const found = await askRegistry<Registered>(server, 'POST', `subjects/${subject}/versions`, request)
      assert.equal(found.id, stored.id)
    }
    const used = await askRegistry<Registered[]>(server, 'GET', 'schemas?deleted=true')
    const added = await askRegistry<Registered>(server, 'POST', 'subjects/new/versions', {
      schema: '"bytes"',
    })
    assert.ok(used.length > registrations.length && used.every((each) => each.id < added.id))
    await assert.rejects(askRegistry(server, 'POST', 'subjects/order/versions', { schema: '"int"' }), /409/)
    await withClient(server, library, async (client) => {
      for await (const { value } of client.topic('typed', { schema: true }).consume({ from: 'start' })) {
        assert.equal(JSON.stringify(value), '{"id":7,"note":"first"}')
        break
      }
    })
  },
}

export interface Registered {
  readonly id: number
  readonly guid: string
  readonly schema: string
}

/** Returns the body of the response. Throws unless its status is 200. */
export async function askRegistry<Body>(
  { node }: Pick<Server, 'node'>,
  method: string,
  path: string,
  request?: object,
): Promise<Body> {
  const response = await fetch(`http://${node.endpoint}/schema-registry/${path}`, {
    method,
    // Up to 0.3.0, a stop waits up to five seconds for a connection that is kept alive. With a backup, it can run out of time.
    headers: node.build === undefined ? {} : { connection: 'close' },
    body: request === undefined ? null : JSON.stringify(request),
    signal: AbortSignal.timeout(30_000),
  })
  const text = await response.text()
  assert.equal(response.status, 200, `${method} ${path}: ${response.status} ${text}`)
  return JSON.parse(text)
}
