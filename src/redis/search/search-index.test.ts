// What an index does at its limits: memory, long steps, abandoned updates, and what a reader may not see.
import assert from 'node:assert/strict'
import test from 'node:test'
import { blobOf, hashOf, IndexedKeys, jsonOf } from '../../../test/support/indexed-keys.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { finish, SeededRandom, type Steps } from '../../base/util/index.ts'
import { writeReply } from '../codec/index.ts'
import { alterDefinition, type Definition, parseDefinition } from './index.ts'
import { OpenTerms } from './open-terms.ts'

const small = { openCount: 16, openBytes: 1e9, sealedCount: 512, sealedBytes: 1e9 }
const facts = { name: 'i', builtShare: 1, cursors: { count: 0, allCount: 0, countMax: 1_024 } }
const wordsUpTo = (count: number): string => Array.from({ length: count }, (_, at) => `w${at}`).join(' ')
const keysOf = (keys: IndexedKeys, query: string): unknown =>
  keys.search([query, 'NOCONTENT', 'DIALECT', '2'])

function stepCountOf(steps: Steps<unknown>): number {
  return [...steps].length
}

test('updates in a steady state do not grow the memory, even without maintenance, and deletions free it', () => {
  const random = new SeededRandom(1)
  const keys = new IndexedKeys('SCHEMA t TEXT g TAG n NUMERIC', small)
  const empty = keys.index.bytes
  const write = (number: number): void => {
    const unique = `${random.nextU32()}`
    keys.set(`k${number}`, hashOf({ t: `common u${unique}`, g: unique, n: unique }))
  }
  for (let number = 0; number < 500; number++) write(number)
  keys.settle()
  const filled = keys.index.bytes
  for (let count = 0; count < 3_000; count++) write(random.between(0, count % 2 === 0 ? 500 : 5))
  assert.ok(keys.index.bytes < 2.5 * filled, `${keys.index.bytes} bytes after ${filled}`)
  for (let number = 0; number < 500; number++) keys.set(`k${number}`, undefined)
  keys.settle()
  assert.equal(keys.index.bytes, empty)
})

test('deletions free the memory of the open segment, for which eviction waits', () => {
  const keys = new IndexedKeys('SCHEMA t TEXT NOSTEM')
  for (let at = 0; at < 200; at++) keys.set(`k${at}`, hashOf({ t: wordsUpTo(30).replaceAll('w', `d${at}w`) }))
  keys.settle()
  const filled = keys.index.bytes
  for (let at = 0; at < 120; at++) keys.set(`k${at}`, undefined)
  keys.settle()
  assert.ok(keys.index.bytes < filled / 2, `${keys.index.bytes} bytes after ${filled}`)
  assert.deepEqual(keysOf(keys, 'd0w1|d199w1'), [1, 'k199'])
})

test('a deletion during a merge is not lost', () => {
  const keys = new IndexedKeys('SCHEMA t TEXT', { ...small, openCount: 2 })
  keys.set('a', hashOf({ t: wordsUpTo(5_000) }))
  keys.set('b', hashOf({ t: 'w1' }))
  keys.index.maintain()
  keys.set('b', undefined)
  keys.settle()
  assert.deepEqual(keysOf(keys, 'w1'), [1, 'a'])
})

test('a merge that pauses within the postings of one word loses none', (t) => {
  if (isLeftOut(t)) return
  const keys = new IndexedKeys('SCHEMA t TEXT', { ...small, openCount: 2 })
  for (const key of 'abcdefgh') keys.set(key, hashOf({ t: `${'x '.repeat(60_000)}${key}z` }))
  keys.settle()
  for (const key of 'abh') assert.deepEqual(keysOf(keys, `"x ${key}z"`), [1, key])
})

test('the open segment copies long postings once for all queries, and again when they have grown', () => {
  const terms = new OpenTerms()
  const term = terms.termOf('x')
  for (let position = 0; position < 100; position++) terms.add(term, 0, 0, position)
  assert.equal(terms.postingsOf(term.index), terms.postingsOf(term.index))
  terms.add(term, 0, 0, 100)
  assert.equal(terms.postingsOf(term.index).store.positionCount, 101)
})

test('a parameter has the limit of a tag', () => {
  const args = ['@g:{$p}', 'DIALECT', '2', 'PARAMS', '2', 'p', 'x'.repeat(2 ** 20 + 1)]
  assert.deepEqual(new IndexedKeys('SCHEMA g TAG').search(args), {
    error: 'ERR A parameter can have at most 1048576 bytes',
  })
})

test('a narrow range of a sealed segment has each document once', () => {
  const keys = new IndexedKeys('ON JSON SCHEMA $.n AS n NUMERIC', { ...small, openCount: 100 })
  for (let at = 0; at < 100; at++)
    keys.set(`k${at}`, jsonOf(`{"n":[${(at * 37) % 100},${((at * 37) % 100) + 0.5}]}`))
  keys.settle()
  const found = ['@n:[36.5 37.5]', '@n:[(36.5 (38]', '@n:[99.5 +inf]'].map((query) => keysOf(keys, query))
  assert.deepEqual(found, [
    [2, 'k1', 'k28'],
    [1, 'k1'],
    [1, 'k27'],
  ])
})

test('a long document is indexed in steps, and views see the old one until the last', () => {
  const keys = new IndexedKeys('SCHEMA t TEXT')
  keys.set('k', hashOf({ t: 'old' }))
  const long = hashOf({ t: `${'filler '.repeat(70_000)} new end` })
  let count = 0
  for (const _ of keys.index.update('k', long)) {
    assert.deepEqual([keysOf(keys, 'old'), keysOf(keys, 'filler')], [[1, 'k'], [0]])
    if (++count === 3) break
  }
  assert.deepEqual([count, keysOf(keys, 'old'), keysOf(keys, 'filler')], [3, [1, 'k'], [0]])
  assert.ok(stepCountOf(keys.index.update('k', long)) > 10)
  keys.settle()
  assert.deepEqual(
    [keysOf(keys, 'old'), keysOf(keys, '"filler new end"'), keysOf(keys, '"new filler"')],
    [[0], [1, 'k'], [0]],
  )
})

test('a document beyond a limit leaves the index, and FT.INFO has the reason', () => {
  const keys = new IndexedKeys('SCHEMA t TEXT g TAG')
  keys.set('k', hashOf({ t: 'old' }))
  keys.set('k', hashOf({ t: 'new', g: 'x'.repeat(2 ** 20 + 1) }))
  keys.set('other', hashOf({ t: 'other' }))
  assert.deepEqual([keysOf(keys, 'old | new'), keys.index.failureCount], [[0], 1])
  const info = keys.withView((view) => finish(view.info(facts, keys.reader())))
  assert.match(writeReply(info, 2), /A tag can have at most 1048576 bytes/)
})

test('a long JSON array is indexed in steps', (t) => {
  if (isLeftOut(t)) return
  const keys = new IndexedKeys('ON JSON SCHEMA $.n AS n NUMERIC')
  const document = jsonOf(JSON.stringify({ n: Array.from({ length: 20_000 }, (_, at) => 1e14 + at) }))
  assert.ok(stepCountOf(keys.index.update('k', document)) > 10)
  assert.deepEqual(
    [keysOf(keys, `@n==${1e14 + 19_999}`), keysOf(keys, `@n>${1e14 + 19_999}`)],
    [[1, 'k'], [0]],
  )
})

test('a query beyond a limit or its TIMEOUT gets an error instead of a part', (t) => {
  if (isLeftOut(t)) return
  const keys = new IndexedKeys('SCHEMA t TEXT NOSTEM')
  keys.set('k', hashOf({ t: wordsUpTo(5_100) }))
  assert.deepEqual(keysOf(keys, 'w*'), [1, 'k'])
  const errorOf = (query: string): string => (keysOf(keys, query) as { error: string }).error
  assert.match(errorOf('w* '.repeat(10)), /at most 50000 terms/)
  assert.match(errorOf(`${'('.repeat(65)}w1${')'.repeat(65)}`), /at most 64 levels.* at offset 64/)
  assert.match(errorOf(wordsUpTo(20_001)), /at most 20000 clauses/)
  let nowMs = 0
  assert.deepEqual(keys.search(['w*', 'TIMEOUT', '2'], { nowMs: () => nowMs++ }), {
    error: 'Timeout limit was reached',
  })
})

test('the paths of a definition, and those of a result, share the budget of their document', () => {
  const paths = Array.from({ length: 50 }, (_, at) => `$..*..*..x${at}`)
  const keysWith = (count: number): IndexedKeys => {
    const fields = paths.slice(0, count).map((path, at) => `${path} AS f${at} TAG`)
    const keys = new IndexedKeys(`ON JSON SCHEMA ${fields.join(' ')}`)
    keys.set('k', jsonOf('['.repeat(30) + ']'.repeat(30)))
    return keys
  }
  assert.deepEqual([keysOf(keysWith(1), '*'), keysOf(keysWith(50), '*')], [[1, 'k'], [0]])
  assert.match(writeReply(keysWith(1).search(['*', 'RETURN', '50', ...paths]), 2), /too many steps/)
})

test('a list with one word on each line can be longer than a word', () => {
  const keys = new IndexedKeys('SCHEMA t TEXT NOSTEM')
  keys.set('k', hashOf({ t: `first\n${`${'x'.repeat(1_000)}\n`.repeat(1_100)}last` }))
  assert.deepEqual(keysOf(keys, 'first last'), [1, 'k'])
})

test('a hidden document shows in no total, group, neighbour, tag or error', () => {
  const keys = new IndexedKeys('SCHEMA g TAG n NUMERIC v VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2')
  keys.set('secret:1', hashOf({ g: 'secret', v: blobOf(0) }))
  keys.set('secret:2', hashOf({ n: 'secret' }))
  keys.set(`open${'x'.repeat(2 ** 20)}!`, hashOf({ v: 'x', n: 'secret' }))
  keys.set('open', hashOf({ g: 'open', v: blobOf(3) }))
  keys.settle()
  const hidden = { mayRead: (key: string) => /^openx*$/.test(key) }
  const nearest = ['*=>[KNN 1 @v $v AS d]', 'RETURN', '1', 'd', 'PARAMS', '2', 'v', blobOf(0)]
  assert.deepEqual(keys.search(nearest, hidden), [1, 'open', ['d', '9']])
  assert.deepEqual(keys.search(['*', 'LIMIT', '0', '0'], hidden), [1])
  assert.doesNotMatch(writeReply(keys.aggregate(['*', 'GROUPBY', '1', '@g'], hidden), 2), /secret/)
  keys.withView((view) => {
    assert.deepEqual(finish(view.tagValues('g', keys.reader(hidden))), { set: ['open'] })
    assert.deepEqual(finish(view.keys(hidden)), ['open'])
    const info = writeReply(finish(view.info(facts, keys.reader(hidden))), 2)
    assert.ok(info.includes('num_docs\r\n:1\r') && !info.includes('secret'))
  })
})

test('restored graphs need no linking, and answer filtered queries', (t) => {
  if (isLeftOut(t)) return
  const schema =
    'SCHEMA n NUMERIC v VECTOR HNSW 10 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 M 4 EF_CONSTRUCTION 10'
  const [saved, restored] = [new IndexedKeys(schema), new IndexedKeys(schema)]
  const fill = (keys: IndexedKeys): number => {
    for (let number = 0; number < 2_500; number++)
      keys.set(`k${number}`, hashOf({ n: `${number}`, v: blobOf(number) }))
    keys.index.endRestore()
    let count = 0
    for (; keys.index.needsMaintenance; count++) keys.index.maintain()
    return count
  }
  const builtCount = fill(saved)
  finish(restored.index.restoreGraphs(finish(saved.index.saveGraphs())))
  assert.ok(fill(restored) < builtCount)
  const args = [
    '@n>=100=>[KNN 2 @v $v EF_RUNTIME 200]',
    'NOCONTENT',
    'PARAMS',
    '2',
    'v',
    blobOf(0),
    'DIALECT',
    '2',
  ]
  assert.deepEqual(restored.search(args), [2, 'k100', 'k101'])
})

test('the arguments of an altered definition describe it whole', () => {
  const definition = parseDefinition('ON JSON PREFIX 1 p: SCHEMA $.a AS a TEXT'.split(' ')) as Definition
  const altered = alterDefinition(definition, 'SCHEMA ADD $.b AS b TAG'.split(' ')) as Definition
  assert.deepEqual([...altered.fields.keys()], ['a', 'b'])
  assert.deepEqual(parseDefinition(altered.args), altered)
  assert.deepEqual(alterDefinition(altered, 'SCHEMA ADD $.c AS b TAG'.split(' ')), {
    error: 'Duplicate field in schema - b',
  })
})
