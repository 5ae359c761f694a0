// Random edits against plain objects, and random texts against the parsers.
import assert from 'node:assert/strict'
import test from 'node:test'
import { CopyingReplica, Replica } from '../../../test/support/redis-replica.ts'
import {
  bytesFromHex,
  bytesFromLatin1,
  finish,
  present,
  SeededRandom,
  utf8Decode,
} from '../../base/util/index.ts'
import type { Effects } from '../dataset/index.ts'
import { jsonFromCbor } from './cbor.ts'
import { rootOf, runsOf } from './children.ts'
import { Draft } from './parts.ts'
import { isNode, type Slot } from './slots.ts'

type Json = null | boolean | number | string | Json[] | { [name: string]: Json }
type Container = Json[] | { [name: string]: Json }

const isContainer = (value: Json | undefined): value is Container =>
  typeof value === 'object' && value !== null
const drawName = (random: SeededRandom): string =>
  random.pick(['a', 'b', '"],', `n${random.between(0, 150)}`])

/** Returns a value whose arrays and objects are text, nodes with one page, or nodes with several levels. */
function drawValue(random: SeededRandom, depth: number): Json {
  if (depth <= 0 || random.chance(0.3))
    return random.pick([
      null,
      true,
      random.between(0, 999),
      'a\n:[{',
      'x'.repeat(random.pick([3, 40, 300, 600])),
    ])
  const count = random.between(0, random.pick([3, 3, 12, 150]))
  const items = Array.from({ length: count }, () => drawValue(random, count > 12 ? 0 : depth - 1))
  return random.chance(0.5) ? items : Object.fromEntries(items.map((item) => [drawName(random), item]))
}

/** Changes a random array or object in `root`, and returns the request for the same change. `root` never becomes empty. */
function drawEdit(random: SeededRandom, root: { [name: string]: Json }): string[] {
  let [path, target]: [string, Container] = ['$', root]
  for (let left = random.between(1, 4); left > 0; left--) {
    const children: [string, Json][] = Object.entries(target).filter(([, child]) => isContainer(child))
    if (children.length === 0) break
    const [key, child] = random.pick(children)
    path += `[${Array.isArray(target) ? key : JSON.stringify(key)}]`
    target = child as Container
  }
  const value = drawValue(random, 2)
  const text = JSON.stringify(value)
  if (!Array.isArray(target)) {
    const name = drawName(random)
    const isRemoval = target !== root && random.chance(0.3)
    if (isRemoval) delete target[name]
    else target[name] = value
    if (isRemoval && random.chance(0.5)) return ['JSON.MERGE', 'k', path, JSON.stringify({ [name]: null })]
    path += `[${JSON.stringify(name)}]`
    return isRemoval ? ['JSON.DEL', 'k', path] : [random.pick(['JSON.SET', 'JSON.MSET']), 'k', path, text]
  }
  const at = random.between(0, target.length + 1)
  const end = random.between(at, target.length + 1)
  const kind = at === end ? 'insert' : random.pick(['insert', 'set', 'set', 'pop', 'pop', 'slice', 'trim'])
  if (kind === 'insert') {
    const values = [value, ...Array.from({ length: random.pick([0, 0, 120]) }, () => drawValue(random, 0))]
    target.splice(at, 0, ...values)
    return ['JSON.ARRINSERT', 'k', path, `${at}`, ...values.map((one) => JSON.stringify(one))]
  }
  if (kind === 'trim') {
    target.splice(0, target.length, ...target.slice(at, end))
    return ['JSON.ARRTRIM', 'k', path, `${at}`, `${end - 1}`]
  }
  target.splice(at, kind === 'slice' ? end - at : 1, ...(kind === 'set' ? [value] : []))
  if (kind === 'set') return ['JSON.SET', 'k', `${path}[${at}]`, text]
  return kind === 'pop' ? ['JSON.ARRPOP', 'k', path, `${at}`] : ['JSON.DEL', 'k', `${path}[${at}:${end}]`]
}

/** Returns the parts of the document `k` that a walk from its root does not read. */
function lostParts(replica: Replica): string[] {
  const keyspace = replica.dataset.keyspace(0)
  const parts = present(keyspace.documents?.partsOf('k'), 'it exists')
  const lost = new Set(keyspace.fields('k', 'json'))
  const draft = new Draft({
    get: (name) => (lost.delete(name) ? parts.get(name) : assert.fail(`${name} is read twice`)),
  })
  const visit = (slot: Slot): void => {
    if (isNode(slot)) for (const { slots } of runsOf(draft, slot)) slots.forEach(visit)
  }
  visit(rootOf(draft))
  return [...lost].filter((name) => name !== '#')
}

test('random edits give the document that plain objects give, leave no part behind, and can be replayed and undone', () => {
  for (const seed of [1, 2, 3]) {
    const [random, leader, follower] = [new SeededRandom(seed), new CopyingReplica(), new Replica()]
    let root: { [name: string]: Json } = { list: [], map: {} }
    leader.reply('JSON.SET', 'k', '$', JSON.stringify(root))
    follower.apply(leader.dataset.seal().chunks())
    const edit = (): Effects => {
      const args = drawEdit(random, root)
      assert.doesNotMatch(JSON.stringify(leader.reply(...args)), /^\{"error"/, `seed ${seed}: ${args}`)
      return leader.dataset.seal()
    }
    for (let round = 0; round < 12; round++) {
      const log = Array.from({ length: 12 }, edit)
      // A snapshot is read during further edits, and the replay makes it exact.
      for (const chunk of round % 4 === 0 ? leader.dataset.snapshot(4_096) : []) {
        follower.apply([chunk])
        log.push(edit())
      }
      const kept = structuredClone(root)
      for (const effects of [edit(), edit()].reverse()) effects.undo()
      root = kept
      for (const effects of log) follower.apply(effects.chunks())
      const where = `seed ${seed}, round ${round}`
      for (const replica of [leader, follower])
        assert.ok(replica.reply('JSON.GET', 'k') === JSON.stringify(root), where)
      assert.deepEqual([lostParts(leader), follower.dataset.checksum], [[], leader.dataset.checksum], where)
    }
  }
})

/** Returns the text with a few characters inserted, replaced or removed. */
function mutated(random: SeededRandom, text: string, alphabet: string): string {
  const characters = [...text]
  for (let left = random.between(0, 3); left > 0; left--) {
    const inserted = random.chance(0.7) ? [random.pick([...alphabet])] : []
    characters.splice(random.between(0, characters.length + 1), random.between(0, 2), ...inserted)
  }
  return characters.join('')
}

test('a damaged document is accepted exactly if it is JSON in UTF-8, and then keeps its value', () => {
  const [random, replica] = [new SeededRandom(4), new Replica()]
  const sample =
    '{"a": [1, -2.50, 3e2, true, null, {}], "\\u00e9\\n": {"a": "\xc3\xa9\\"\\/", "b": [[]], "a": 0.1}}'
  for (let step = 0; step < 3_000; step++) {
    const text = mutated(random, sample, '{}[]",:\\ue0-.19 \n\xc3\xff')
    const reply = replica.run('DEL k') && JSON.stringify(replica.reply('JSON.SET', 'k', '$', text))
    let expected: unknown
    try {
      expected = JSON.parse(utf8Decode(bytesFromLatin1(text)) ?? '', (_, value) =>
        value === Infinity ? assert.fail() : value,
      )
    } catch {
      assert.match(reply, /invalid JSON at position \d+/, `step ${step}: ${text}`)
      continue
    }
    const stored = utf8Decode(bytesFromLatin1(`${replica.reply('JSON.GET', 'k')}`)) ?? ''
    assert.deepEqual(JSON.parse(stored), expected, `step ${step}: ${text}`)
  }
})

test('a damaged path gets its matches or an error with a position, in reads and writes', () => {
  const [random, replica] = [new SeededRandom(5), new Replica()]
  const samples = [
    '$..a[-1:9:2].*',
    '$.b[?(@.a>=1.5&&!(@[0]==$.c||@.*=~"^x+"))]',
    `.b[0,1]['a',"\\u00e9"]`,
    '$..[?(@!=null)]',
  ]
  const document = `{"a":[[1],{"a":[2,3]}],"b":[{"a":2,"s":"xx"},[${'7,'.repeat(200)}7]],"c":7}`
  for (let step = 0; step < 2_000; step++) {
    const path = mutated(random, random.pick(samples), '$@.*[]()?:,\'"\\!=<&|a0- \xff')
    const [name = '', ...rest] = random
      .pick(['GET', 'DEL', 'CLEAR', 'ARRPOP', 'SET []', 'MERGE {"a":null}'])
      .split(' ')
    replica.reply('JSON.SET', 'k', '$', document)
    const reply = JSON.stringify(replica.reply(`JSON.${name}`, 'k', path, ...rest))
    if (reply.startsWith('{"error"'))
      assert.match(reply, /position \d+|Path does not exist|static path|out of range/, path)
    else if (replica.reply('EXISTS', 'k') === 1)
      assert.deepEqual(lostParts(replica), [], `step ${step}: ${name} ${path}`)
  }
})

test('damaged CBOR gives JSON or an error', () => {
  const random = new SeededRandom(6)
  const sample = bytesFromHex(
    'a2616101616288f5f662c3a924f93e00fb3fb999999999999ad84d4401002c01da0001000044cd3d2040',
  )
  assert.equal(
    finish(jsonFromCbor(sample)),
    '{"a":1,"b":[true,null,"\xc3\xa9",-5,1.5,0.1,[1,300],[0.1,2.5]]}',
  )
  for (let step = 0; step < 3_000; step++) {
    const bytes = sample.with(random.between(0, sample.length), random.between(0, 256))
    const text = finish(
      jsonFromCbor(bytes.subarray(0, random.pick([bytes.length, random.between(0, bytes.length)]))),
    )
    if (typeof text === 'string') JSON.parse(text)
  }
  assert.deepEqual(finish(jsonFromCbor(new Uint8Array(999).fill(0x81))), {
    error: 'ERR A document can have at most 128 levels',
  })
})
