import assert from 'node:assert/strict'
import test from 'node:test'
import { MemoryRegistry, record } from '../../../test/support/memory-registry.ts'
import { createNodeTime } from '../../base/platform/index.ts'
import { type RegistryCall, RegistryRequests } from '../client/index.ts'
import { guidOf } from '../formats/index.ts'
import { type Moved, moveRegistry } from './index.ts'

type Request = Parameters<RegistryCall>[0]
type Reply = Awaited<ReturnType<RegistryCall>>
/** Stands between the move and a registry. */
type Filter = (request: Request, pass: (request: Request) => Reply) => Reply

const storeError = { status: 500, body: '{"error_code":50001,"message":"store error"}' }
const price = '{"type":"record","name":"Price","fields":[{"name":"net","type":"double","default":0.0}]}'
const edition = 'edition = "2023";\n\nmessage A {}\n'

function ask(registry: MemoryRegistry, line: string, body?: object): Record<string, unknown> {
  const [method = '', path = ''] = line.split(' ')
  return JSON.parse(registry.call({ method, path, body: JSON.stringify(body) }).body)
}

/** Its ids end at 40, and that schema is gone. */
function oldRegistry(): MemoryRegistry {
  const old = new MemoryRegistry()
  const references = [{ name: 'Price', subject: 'a/price', version: 3 }]
  const steps: [string, object?][] = [
    ['PUT /mode', { mode: 'IMPORT' }],
    ['POST /subjects/a%2Fprice/versions?deleted=true', { schema: price, id: 9, version: 3 }],
    [
      'POST /subjects/orders/versions',
      { schema: record('Order', 'price:Price'), references, id: 2, version: 1 },
    ],
    ['POST /subjects/keys/versions?deleted=true', { schema: '"long"', id: 5, version: 1 }],
    ['POST /subjects/keys/versions', { schema: '"long"', id: 5, version: 4 }],
    ['POST /subjects/calls/versions', { schemaType: 'PROTOBUF', schema: edition, id: 7, version: 1 }],
    ['POST /subjects/gone/versions?deleted=true', { schema: '"int"', id: 40, version: 1 }],
    ['DELETE /subjects/gone?permanent=true'],
    ['PUT /config', { compatibility: 'FULL', normalize: true }],
    ['PUT /config/keys', { compatibility: 'NONE', validateNewSchemas: false }],
    ['PUT /mode/orders', { mode: 'READONLY' }],
    ['PUT /mode/keys', { mode: 'READWRITE' }],
    ['PUT /mode', { mode: 'READWRITE' }],
  ]
  for (const [line, body] of steps) assert.equal(ask(old, line, body).error_code, undefined, line)
  return old
}

function move(
  from: MemoryRegistry,
  to: MemoryRegistry,
  filters: { from?: Filter; to?: Filter } = {},
): Promise<Moved> {
  const open = (
    registry: MemoryRegistry,
    filter: Filter = (request, pass) => pass(request),
  ): RegistryRequests => {
    const call: RegistryCall = async (request) => filter(request, (passed) => registry.call(passed))
    return new RegistryRequests({ call, time: createNodeTime(), timeoutMs: 0 })
  }
  return moveRegistry({ source: open(from, filters.from), target: open(to, filters.to) })
}

function contentOf(registry: MemoryRegistry): string[] {
  const entries = registry.catalog.entries('').filter(({ name }) => name !== 'schemas/head')
  const values = entries.map(({ name, value }) => {
    const text = Buffer.from(value).toString()
    return `${name} ${
      name.startsWith('schemas/subject/')
        ? Object.entries(JSON.parse(text))
            .map((pair) => JSON.stringify(pair))
            .sort()
        : text
    }`
  })
  return [...values, JSON.stringify([ask(registry, 'GET /config'), ask(registry, 'GET /mode')])]
}

function assertFailed(moved: Moved, target: MemoryRegistry, problem: RegExp): void {
  assert.match('problems' in moved ? moved.problems.join('\n') : 'it succeeded', problem)
  assert.equal(ask(target, 'POST /subjects/new/versions', { schema: '"double"' }).error_code, 42205)
}

/** Changes the JSON of the replies for one path. */
function changing(path: RegExp, change: (json: object) => object): Filter {
  return (request, pass) => {
    const reply = pass(request)
    return path.test(request.path)
      ? { ...reply, body: JSON.stringify(change(JSON.parse(reply.body))) }
      : reply
  }
}

test('a move carries texts, ids, GUIDs, versions, references, deletions, settings and the highest id', async () => {
  const [old, target] = [oldRegistry(), new MemoryRegistry()]
  const onlyReads: Filter = (request, pass) =>
    request.method === 'GET' ? pass(request) : assert.fail(request.path)
  for (const _run of ['first', 'again']) {
    const moved = await move(old, target, { from: onlyReads })
    assert.match(
      JSON.stringify(moved),
      /"versionCount":5,"subjectCount":4,.*"unreadable":\["the schema 7 .*editions/,
    )
    assert.deepEqual(contentOf(target), contentOf(old))
  }
  assert.equal(ask(target, `GET /schemas/guids/${guidOf(price, [])}`).schema, price)
  assert.equal(ask(target, 'POST /subjects/new/versions', { schema: '"double"' }).id, 42)
  assert.ok(!('problems' in (await move(old, target))), 'a later run leaves newer schemas alone')
  assert.equal(ask(target, 'GET /subjects/new/versions/1').id, 42)
})

test('a move that breaks off at any change gives no old id away, and the next run completes it', async () => {
  const old = oldRegistry()
  for (let changesMax = 1, isDone = false; !isDone; changesMax++) {
    const target = new MemoryRegistry()
    let changes = 0
    const breaking: Filter = (request, pass) => {
      if (changes >= changesMax) return storeError
      const before = target.catalog.get('schemas/head')
      const reply = pass(request)
      changes += Number(target.catalog.get('schemas/head') !== before)
      return reply
    }
    isDone = !('problems' in (await move(old, target, { to: breaking })))
    for (const subject of ['new', 'keys']) {
      const body = '{"schema": "\\"double\\""}'
      const { reply } = target.decide({ method: 'POST', path: `/subjects/${subject}/versions`, body })
      assert.ok(
        reply.status !== 200 || JSON.parse([...reply.body].join('')).id > 40,
        `after ${changes} changes`,
      )
    }
    assert.ok(!('problems' in (await move(old, target))))
    assert.deepEqual(contentOf(target), contentOf(old))
  }
})

test('a move fails, and the target stays closed, if anything does not arrive', async () => {
  const orders = /^\/subjects\/orders\/versions\/1/
  const failing: Filter = (request, pass) => (orders.test(request.path) ? storeError : pass(request))
  const forgetting: Filter = (request, pass) =>
    request.method === 'POST' && request.path.includes('orders') ? { status: 200, body: '{}' } : pass(request)
  const cases: [{ from?: Filter; to?: Filter }, RegExp][] = [
    [{ from: failing }, /at the source, .*version 1 of orders: store error/],
    [{ from: () => ({ status: 200, body: '<html>' }) }, /at the source, .*not answer as a schema registry/],
    [
      { from: changing(orders, (json) => ({ ...json, schema: '{' })) },
      /version 1 of orders \(id 2\).*not JSON/,
    ],
    [
      { from: changing(orders, (json) => ({ ...json, ruleSet: { domainRules: [{ name: 'r' }] } })) },
      /ruleSet/,
    ],
    [{ from: changing(/^\/config\/keys/, () => ({ alias: 'other' })) }, /subject keys.*"alias"/],
    [{ from: changing(/^\/subjects\?/, () => [':.eu:orders']) }, /:\.eu:orders is in a context/],
    [{ from: changing(/^\/mode$/, () => ({ mode: 'FORWARD' })) }, /FORWARD/],
    [{ to: forgetting }, /in the target, version 1 of orders is missing/],
    [
      {
        to: (request, pass) =>
          pass({ ...request, path: request.path.replace(/(keys\/versions)\?deleted=true$/, '$1') }),
      },
      /differs in "deleted"/,
    ],
  ]
  for (const [filters, problem] of cases) {
    const target = new MemoryRegistry()
    assertFailed(await move(oldRegistry(), target, filters), target, problem)
  }
})

test('a move fails if the source changes meanwhile, and the next run brings the change', async () => {
  const [old, target] = [oldRegistry(), new MemoryRegistry()]
  const racing: Filter = (request, pass) => {
    if (request.method === 'POST') ask(old, 'POST /subjects/late/versions', { schema: '"bytes"' })
    return pass(request)
  }
  assertFailed(await move(old, target, { to: racing }), target, /has changed: version 1 of late is new/)
  ask(old, 'DELETE /subjects/keys')
  await move(old, target)
  assert.deepEqual(contentOf(target), contentOf(old))
})

test('a move copies nothing into a registry that has given away an id of the source', async () => {
  const target = new MemoryRegistry()
  ask(target, 'POST /subjects/early/versions', { schema: '"string"' })
  assertFailed(await move(oldRegistry(), target), target, /version 1 of early is not in the source/)
  assert.deepEqual(ask(target, 'GET /subjects'), ['early'])
})

test('a move in the wrong direction changes nothing', async () => {
  const old = oldRegistry()
  await assert.rejects(move(new MemoryRegistry(), old), /the source has no subjects/)
  assert.deepEqual(contentOf(old), contentOf(oldRegistry()))
})

test('a move reads a registry that cuts its lists short, and one that knows no GUIDs', async () => {
  const [old, target] = [oldRegistry(), new MemoryRegistry()]
  const older = changing(/versions\/\d/, (json) => ({ ...json, guid: undefined, deleted: undefined }))
  const from: Filter = (request, pass) =>
    older({ ...request, path: request.path.replace('offset', 'limit=1&offset') }, pass)
  await move(old, target, { from })
  assert.deepEqual(contentOf(target), contentOf(old))
})
