// A case is a method, a path and a body. `Name(field:type,...)` is an Avro record; `id=`, `version=` and
// `refer=Name:subject:version` add to it. `as USER OPERATION:TOPIC...` changes the caller, and `entries` lists what is stored.
import assert from 'node:assert/strict'
import test from 'node:test'
import { countWork } from '../../../test/support/count-work.ts'
import { MemoryRegistry, record, root } from '../../../test/support/memory-registry.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { runTestdata } from '../../../test/support/testdata.ts'
import { storedBytesMax, usageOf } from '../registry-usage/index.ts'

runTestdata('src/schemas/registry/testdata', () => {
  const registry = new MemoryRegistry()
  let caller = root
  return ({ name: method, args: [path = '', ...words] }) => {
    if (method === 'as') {
      const allows = (operation: string, topic = 'cluster'): boolean =>
        words.includes(`${operation}:${topic}`)
      caller = path === 'root' ? root : { user: path === 'anonymous' ? undefined : path, allows }
      return ''
    }
    const entries = registry.catalog.entries('').filter(({ name }) => name !== 'schemas/head')
    const stored = entries.reduce((sum, { name, value }) => sum + Buffer.byteLength(name) + value.length, 0)
    assert.equal(usageOf(registry.catalog).bytes, stored)
    if (method === 'entries')
      return registry.catalog
        .entries('')
        .map(({ name, value }) => `${name} ${Buffer.from(value)}`.trim())
        .join('\n')
    const { status, body } = registry.call({ method, path, body: bodyOf(words) }, caller)
    if (status !== 200) return `${status} ${Object.values(JSON.parse(body)).join(' ')}`
    return JSON.stringify(JSON.parse(body), brief)
  }
})

function bodyOf(words: readonly string[]): string {
  const [, name, fields = ''] = /^(\w+)\((.*)\)$/.exec(words[0] ?? '') ?? []
  if (name === undefined) return words.join(' ')
  const pairs = words.slice(1).map((word) => word.split('='))
  const references = pairs
    .filter(([key]) => key === 'refer')
    .map(([, text = '']) => text.split(':'))
    .map(([imported, subject, version]) => ({ name: imported, subject, version: Number(version) }))
  const schema = record(name, ...fields.split(',').filter(Boolean))
  return JSON.stringify({ schema, references, ...Object.fromEntries(pairs) })
}

/** Leaves out the usual, and writes a record as its name and those of its fields. */
function brief(key: string, value: unknown): unknown {
  if (key === 'guid' || value === 'AVRO') return key === 'guid' || key === 'schemaType' ? undefined : value
  if (key !== 'schema' || !String(value).startsWith('{')) return value
  const { name, fields }: { name: string; fields?: { name: string }[] } = JSON.parse(String(value))
  return fields === undefined ? value : `${name}(${fields.map((field) => field.name)})`
}

const post = (registry: MemoryRegistry, subject: string, schema: string, more: object = {}) =>
  registry.call({
    method: 'POST',
    path: `/subjects/${subject}/versions`,
    body: JSON.stringify({ schema, ...more }),
  })

test('two registrations that were decided on the same state exclude each other', () => {
  const registry = new MemoryRegistry()
  post(registry, 'first', '"int"')
  const [one, other] = ['a', 'b'].map((subject) => {
    const body = JSON.stringify({ schema: record(subject) })
    return registry.decide({ method: 'POST', path: `/subjects/${subject}/versions`, body }).changes[0]
  })
  assert.deepEqual([one?.name, one?.expected], ['schemas/head', 1])
  assert.deepEqual([other?.name, other?.expected], ['schemas/head', 1])
})

test('a transitive check reaches the oldest of many versions, and interrupts the rules only a few times', () => {
  const registry = new MemoryRegistry()
  const setLevel = (compatibility: string): unknown =>
    registry.call({ method: 'PUT', path: '/config', body: JSON.stringify({ compatibility }) })
  setLevel('NONE')
  post(registry, 's', record('R', 'a:string'))
  for (let n = 100; n < 199; n++) post(registry, 's', record('R', `f${n}:int=0`))
  setLevel('BACKWARD_TRANSITIVE')
  registry.roundCount = 0
  assert.match(post(registry, 's', record('R', 'a:long=100')).body, /40901.*cannot read version 1:/)
  assert.ok(registry.roundCount <= 10, `${registry.roundCount} rounds`)
})

test('a body of brackets, and a schema that is nested too deeply, are refused', () => {
  const registry = new MemoryRegistry()
  const brackets = registry.call({ method: 'POST', path: '/subjects/a/versions', body: '['.repeat(2e6) })
  assert.match(brackets.body, /too many fields/)
  const deep = `${'{"type":"array","items":'.repeat(5_000)}"int"${'}'.repeat(5_000)}`
  assert.match(post(registry, 'a', deep).body, /42201.*(deep|nest)/)
})

test('the work of a request is about the same with 100 and with 10,000 schemas', (t) => {
  if (isLeftOut(t)) return
  const registry = new MemoryRegistry()
  post(registry, 'common', record('Common'))
  const references = [{ name: 'Common', subject: 'common', version: 1 }]
  let count = 0
  const workAt = (size: number): number => {
    // All subjects share the key, and refer to the same version.
    const add = (): void => {
      const topic = `t${++count}`
      assert.equal(post(registry, `${topic}-key`, '"string"').status, 200)
      assert.equal(post(registry, `${topic}-value`, record(topic, 'c:Common'), { references }).status, 200)
    }
    while (count < size) add()
    return countWork(() => {
      add()
      const subject = `/subjects/t${count}-value`
      for (const request of [
        'GET /schemas/ids/2',
        `GET ${subject}/versions/latest`,
        `DELETE ${subject}`,
        `DELETE ${subject}?permanent=true`,
      ]) {
        const [method = '', path = ''] = request.split(' ')
        assert.equal(registry.call({ method, path }).status, 200)
      }
    })
  }
  workAt(10)
  const [small, large] = [workAt(100), workAt(10_000)]
  t.diagnostic(`${small} and ${large} steps, ${usageOf(registry.catalog).bytes} bytes`)
  assert.ok(large < 1.5 * small, `${small} and ${large} steps`)
})

test('a full registry refuses new schemas, and deletes make room', (t) => {
  if (isLeftOut(t)) return
  const registry = new MemoryRegistry()
  const large = (n: number): string =>
    JSON.stringify({ type: 'fixed', name: `F${n}`, size: 1, doc: 'é'.repeat(500_000) })
  let count = 0
  while (post(registry, `s${count}`, large(count)).status === 200) count++
  assert.equal(count, Math.floor(storedBytesMax / 1_000_300))
  assert.match(post(registry, 'more', large(count)).body, /42205.*limited to/)
  for (const path of ['/subjects/s0', '/subjects/s0?permanent=true'])
    assert.equal(registry.call({ method: 'DELETE', path }).status, 200)
  assert.equal(post(registry, 'more', large(count)).status, 200)
  assert.equal(JSON.parse(registry.call({ method: 'GET', path: '/schemas' }).body).length, count)
})
