// Which texts are one schema, and what an import keeps.
import assert from 'node:assert/strict'
import test from 'node:test'
import { MemoryRegistry, record } from '../../../test/support/memory-registry.ts'
import { guidOf } from '../formats/index.ts'

type Reply = Record<string, unknown>

class Api extends MemoryRegistry {
  ask(line: string, body?: object): Reply {
    const [method = '', path = ''] = line.split(' ')
    return JSON.parse(this.call({ method, path, body: JSON.stringify(body) }).body)
  }

  register(subject: string, schema: string, more?: object): Reply {
    return this.ask(`POST /subjects/${subject}/versions`, { schema, ...more })
  }

  /** As the schema of a subject of its own, `s` and the id. */
  import(id: number, schema: string, more?: object): Reply {
    this.ask('PUT /mode?force=true', { mode: 'IMPORT' })
    const reply = this.register(`s${id}`, schema, { id, version: 1, ...more })
    this.ask('PUT /mode', { mode: 'READWRITE' })
    return reply
  }
}

const withField = (field: string): string => `{"type":"record","name":"R","fields":[${field}]}`
const price = withField('{"name":"price","type":"double","default":0.0}')
const proto = (text: string): string => `syntax = "proto3";\n\n${text}\n`

test('an import keeps the text and the GUID, and serializers find the schema in any layout', () => {
  const texts = [
    ['AVRO', price],
    ['AVRO', withField('{"name":"a","type":"int","x":1E+2,"1":"\\u001F"}')],
    ['JSON', '{"title":"\\u001F"}'],
    ['PROTOBUF', proto('message A {\n  string a = 1 [(x) = {\n    tags: [\n      "PII"\n    ]\n  }];\n}')],
  ] as const
  for (const [schemaType, schema] of texts)
    for (const sent of [{}, { guid: guidOf(schema, []) }]) {
      const [api, guid] = [new Api(), guidOf(schema, [])]
      api.import(7, schema, { schemaType, ...sent })
      assert.deepEqual(api.ask(`GET /schemas/guids/${guid}`), { guid, schemaType, schema })
      for (const subject of ['s7', 'other'])
        for (const text of [schema, ` ${schema}`]) {
          const reply = api.register(subject, text, { schemaType })
          assert.deepEqual([reply.id, reply.version, reply.guid], [7, 1, guid])
        }
      for (const subject of ['s7', 'other'])
        for (const query of ['', '?permanent=true']) api.ask(`DELETE /subjects/${subject}${query}`)
      assert.equal(api.catalog.entries('').length, 1, 'only the head is left')
    }
})

test('an import of a text that no registry stores gives the canonical one', () => {
  assert.equal(new Api().import(1, '{ "type": "int" }').schema, '"int"')
})

test('an import takes a GUID that is not the hash of the text, unless another schema has it', () => {
  const [api, guid] = [new Api(), guidOf('"int"\x01', [])]
  assert.equal(api.import(1, '"int"', { guid, metadata: {} }).guid, guid)
  assert.equal(api.register('other', '"int"').id, 1)
  assert.match(String(api.import(2, '"long"', { guid }).message), /Another schema has the GUID/)
  api.import(3, '"float"', { guid: guidOf('"double"', []) })
  assert.equal(api.register('double', '"double"').id, 4)
})

test('a schema that an earlier release has respelled gets its old GUID from a second import, and keeps its new one', () => {
  const [api, guid] = [new Api(), guidOf(price, [])]
  const earlier = api.import(7, ` ${price}`)
  assert.notEqual(earlier.guid, guid)
  assert.equal(api.import(7, price, { guid }).guid, guid)
  for (const each of [guid, earlier.guid]) assert.equal(api.ask(`GET /schemas/guids/${each}`).schema, price)
  assert.match(String(api.import(7, '"int"', { guid }).message), /Another schema has the id 7/)
})

test('the entry of a GUID that an earlier release has left behind names no schema', () => {
  const [api, guid] = [new Api(), guidOf('"int"', [])]
  api.catalog.apply([{ name: `schemas/guid/${guid}/1`, value: new Uint8Array(), version: 1 }])
  assert.equal(api.register('a', '"long"').id, 1)
  assert.equal(api.ask(`GET /schemas/guids/${guid}`).error_code, 40403)
})

test('an import takes what only Confluent can read, and such a schema stays usable by its text', () => {
  const texts = [
    ['PROTOBUF', 'edition = "2023";\n\nmessage A {}\n'],
    ['PROTOBUF', 'message A {\n  optional group G = 1 {\n    optional int32 a = 2;\n  }\n}\n'],
    ['PROTOBUF', proto('import "lost.proto";\n\nmessage A {\n  Lost a = 1;\n  int32 b = 1;\n}')],
    ['JSON', '{"$ref":"https://shop.example/order.json"}'],
    ['JSON', '{"$dynamicRef":"#a","required":true}'],
  ] as const
  for (const [schemaType, schema] of texts) {
    const api = new Api()
    assert.equal(api.register('s1', schema, { schemaType }).error_code, 42201)
    assert.equal(api.import(1, schema, { schemaType }).schema, schema)
    assert.equal(api.register('s1', schema, { schemaType }).id, 1)
    assert.equal(api.ask('POST /subjects/s1', { schemaType, schema }).id, 1)
    const next = { schemaType, schema: schemaType === 'JSON' ? '{}' : proto('message A {}') }
    assert.equal(api.ask('POST /subjects/s1', next).error_code, 40403)
    assert.match(String(api.ask('POST /subjects/s1/versions', next).message), /version 1: cannot decide/)
  }
})

test('an import refuses what is no schema at all', () => {
  const texts = {
    AVRO: ['{"type":"text"}'],
    JSON: ['{'],
    PROTOBUF: ['message {', 'hello;', 'message A { int32 a = ; }'],
  }
  for (const [schemaType, schemas] of Object.entries(texts))
    for (const schema of schemas)
      assert.equal(new Api().import(1, schema, { schemaType }).error_code, 42201, schema)
})

test('Avro schemas that differ only in an order without meaning are one version', () => {
  const field = (rest: string): string => withField(`{"name":"a",${rest}}`)
  const pairs = [
    ['"type":{"type":"bytes","precision":9,"scale":2}', '"type":{"scale":2,"precision":9,"type":"bytes"}'],
    ['"type":"int","x":1,"y":2', '"type":"int","y":2,"x":1'],
    ['"type":"int","x":{"p":1,"q":2}', '"type":"int","x":{"q":2,"p":1}'],
    ['"type":"int","aliases":["p","q"]', '"type":"int","aliases":["q","p"]'],
    [
      '"type":{"type":"map","values":"int"},"default":{"p":1,"q":2}',
      '"type":{"type":"map","values":"int"},"default":{"q":2,"p":1}',
    ],
    ['"type":"double","default":0.0,"x":1,"y":2', '"type":"double","default":0.0,"y":2,"x":1'],
  ]
  for (const [one = '', other = ''] of pairs) {
    const api = new Api()
    api.import(1, field(one))
    api.register('s1', withField(''))
    assert.equal(api.ask('POST /subjects/s1', { schema: field(other) }).version, 1, other)
    assert.equal(api.register('s1', field(other)).version, 1)
    assert.equal(api.register('elsewhere', field(other)).id, 3, 'as with Confluent, only within a subject')
  }
  const api = new Api()
  api.register('s', field('"type":["int","long"],"doc":"a","x":[1,2]'))
  for (const other of [
    '["long","int"],"doc":"a","x":[1,2]',
    '["int","long"],"doc":"b","x":[1,2]',
    '["int","long"],"doc":"a","x":[2,1]',
  ])
    assert.equal(api.ask('POST /subjects/s', { schema: field(`"type":${other}`) }).error_code, 40403)
})

test('an Avro schema is found with its references inlined in another order', () => {
  const api = new Api()
  api.register('id', '{"type":"fixed","name":"Id","size":1,"x":1,"y":2}')
  api.register('s', record('R', 'id:Id'), { references: [{ name: 'Id', subject: 'id', version: 1 }] })
  const inlined = withField('{"name":"id","type":{"type":"fixed","name":"Id","size":1,"y":2,"x":1}}')
  assert.equal(api.ask('POST /subjects/s', { schema: inlined }).id, 2)
})

test('a mistake is refused in a new Avro schema, and does no harm in a stored one', () => {
  for (const schema of [record('R', 'note:string=null'), record('erp.Shop$Item.R')]) {
    const api = new Api()
    assert.equal(api.register('new', schema).error_code, 42201)
    assert.equal(api.ask('POST /compatibility/subjects/new/versions', { schema }).error_code, 42201)
    api.import(1, schema)
    assert.equal(api.register('s1', schema).id, 1)
    assert.equal(api.ask('POST /subjects/s1', { schema }).id, 1)
    assert.equal(api.ask('POST /compatibility/subjects/s1/versions', { schema }).is_compatible, true)
    const { name } = JSON.parse(schema)
    const references = [{ name, subject: 's1', version: 1 }]
    assert.equal(api.register('outer', record('Outer', `inner:${name}`), { references }).id, 2)
    assert.equal(api.register('s1', record('R')).version, 2)
    api.ask('PUT /config/new', { validateNewSchemas: false })
    assert.equal(api.register('new', schema).id, 1)
  }
})

test('an object in place of a name is refused like any other mistake', () => {
  const api = new Api()
  assert.equal(api.register('a', '"int"', { schemaType: { toString: 1 } }).error_code, 42201)
  assert.equal(api.register('a', '{"$schema":{"toString":1}}', { schemaType: 'JSON' }).id, 1)
})
