// Random queries against a scan of plain objects, while documents change, segments merge and views stay open.
import assert from 'node:assert/strict'
import test from 'node:test'
import { blobOf, hashOf, IndexedKeys } from '../../../test/support/indexed-keys.ts'
import { isThorough } from '../../../test/support/slow.ts'
import { SeededRandom, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { View } from './index.ts'

interface Row {
  readonly key: string
  readonly title: readonly string[]
  readonly body: readonly string[]
  readonly tags: readonly string[] | undefined
  readonly number: number | undefined
  readonly place: number | undefined
}

/** A query, and the score that it gives a row among `rows`. The score is undefined if the row does not match. */
interface Asked {
  readonly text: string
  score(row: Row, rows: readonly Row[]): number | undefined
}

const schema =
  'SCHEMA title TEXT WEIGHT 2 NOSTEM SORTABLE body TEXT tags TAG INDEXMISSING number NUMERIC ' +
  'place VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2'
const sizes = { openCount: 4, openBytes: 1e9, sealedCount: 40, sealedBytes: 1e9 }
const words = ['cat', 'cats', 'car', 'cart', 'dog', 'dogs', 'run', 'running', 'runs', 'zebra']
const stems: Readonly<Record<string, string>> = { cats: 'cat', dogs: 'dog', running: 'run', runs: 'run' }
const tags = ['red', 'green', 'grey', 'blue']

function drawRow(random: SeededRandom, key: string): Row {
  const some = (from: readonly string[], countMax: number): string[] =>
    Array.from({ length: random.between(0, countMax + 1) }, () => random.pick(from))
  return {
    key,
    title: some(words, 3),
    body: random.chance(0.02) ? [...Array(300).fill('dog'), ...some(words, 3)] : some(words, 8),
    tags: random.chance(0.8) ? some(tags, 2) : undefined,
    number: random.chance(0.8) ? random.between(-5, 6) : undefined,
    place: random.chance(0.8) ? random.between(0, 50) : undefined,
  }
}

function fieldsOf({ title, body, tags, number, place }: Row): Record<string, string> {
  return {
    title: title.join(' ').toUpperCase(),
    body: body.join(', the '),
    ...(tags && { tags: tags.join(' ,') }),
    ...(number !== undefined && { number: `${number}` }),
    ...(place !== undefined && { place: blobOf(place) }),
  }
}

const byKey = (one: Row, other: Row): number => Number(one.key.slice(1)) - Number(other.key.slice(1))
const countOf = (list: readonly string[], word: string): number => list.filter((one) => one === word).length
const lengthOf = ({ title, body }: Row): number => 2 * title.length + body.length

/** BM25 for a term that a row has `frequency` times in the asked fields. `has` tells whether a row has it in any field. */
function term(frequency: (row: Row) => number, has: (row: Row) => boolean): Asked['score'] {
  let facts: { count: number; average: number } | undefined
  return (row, rows) => {
    const times = frequency(row)
    if (times === 0) return undefined
    facts ??= {
      count: rows.filter(has).length,
      average: rows.reduce((sum, one) => sum + lengthOf(one), 0) / rows.length,
    }
    const idf = Math.log(1 + (rows.length - facts.count + 0.5) / (facts.count + 0.5))
    return (idf * times * 2.2) / (times + 1.2 * (0.25 + (0.75 * lengthOf(row)) / (facts.average || 1)))
  }
}

function any(scores: readonly Asked['score'][]): Asked['score'] {
  return (row, rows) => {
    const found = scores.flatMap((score) => score(row, rows) ?? [])
    return found.length === 0 ? undefined : found.reduce((sum, score) => sum + score)
  }
}

function all(scores: readonly Asked['score'][]): Asked['score'] {
  return (row, rows) => {
    const sum = scores.reduce((sum, score) => sum + (score(row, rows) ?? Number.NaN), 0)
    return Number.isNaN(sum) ? undefined : sum
  }
}

function word(text: string, inTitle = true, inBody = true): Asked['score'] {
  return term(
    ({ title, body }) => (inTitle ? 2 * countOf(title, text) : 0) + (inBody ? countOf(body, text) : 0),
    ({ title, body }) => title.includes(text) || body.includes(text),
  )
}

function stemmed(text: string, inTitle: boolean): Asked['score'] {
  const stem = stems[text] ?? text
  const forms = ({ body }: Row): number => body.filter((one) => stems[one] === stem).length
  return any([
    word(text, inTitle),
    term(forms, (row) => forms(row) > 0),
    ...(stem === text ? [] : [word(stem, false)]),
  ])
}

function tag(text: string): Asked['score'] {
  const has = (row: Row): boolean => row.tags?.includes(text) ?? false
  return term((row) => Number(has(row)), has)
}

function where(holds: (row: Row) => boolean): Asked['score'] {
  return (row) => (holds(row) ? 0 : undefined)
}

function drawLeaf(random: SeededRandom, isNegated: boolean): Asked {
  const [one, other, third] = [random.pick(words), random.pick(words), random.pick(words)]
  const [colour, low, slop] = [random.pick(tags), random.between(-5, 6), random.between(0, 3)]
  const matching = (pattern: RegExp): Asked['score'] =>
    any(words.filter((one) => pattern.test(one)).map((one) => word(one)))
  const hasPair = ({ body }: Row, isInOrder: boolean): boolean =>
    body.some(
      (first, at) =>
        first === 'car' &&
        body.slice(isInOrder ? at : Math.max(0, at - slop - 1), at + slop + 2).includes('zebra'),
    )
  const near = (isInOrder: boolean): Asked => ({
    text: `(@body:(car zebra)=>{$slop:${slop}; $inorder:${isInOrder}})`,
    score: all([word('car', false), word('zebra', false), where((row) => hasPair(row, isInOrder))]),
  })
  const phrase = (...parts: string[]): Asked => ({
    text: `@body:"${parts.join(' ')}"`,
    score: all([
      ...parts.map((part) => word(part, false)),
      where(({ body }) => ` ${body.join(' ')} `.includes(` ${parts.join(' ')} `)),
    ]),
  })
  return random.pick<() => Asked>([
    () => ({ text: one, score: isNegated ? word(one) : stemmed(one, true) }),
    () => ({ text: `@body:${one}`, score: isNegated ? word(one, false) : stemmed(one, false) }),
    () => ({ text: `@title:${one}`, score: word(one, true, false) }),
    () => phrase(one, other),
    () => phrase(one, other, third),
    () => near(random.chance(0.5)),
    () => ({ text: `${one.slice(0, 2)}*`, score: matching(new RegExp(`^${one.slice(0, 2)}`)) }),
    () => ({ text: `*${one.slice(-1)}`, score: matching(new RegExp(`${one.slice(-1)}$`)) }),
    () => ({ text: "w'?a*t'", score: matching(/^.a.*t$/) }),
    () => ({ text: '%cat%', score: matching(/^(cat|cats|car|cart)$/) }),
    () => ({ text: `@tags:{${colour}}`, score: tag(colour) }),
    () => ({ text: '@tags:{GR* | red}', score: any(['green', 'grey', 'red'].map(tag)) }),
    () => ({ text: 'ismissing(@tags)', score: where((row) => row.tags === undefined) }),
    () => ({
      text: `@number:[(${low} ${low + 3}]`,
      score: where(({ number = -9 }) => number > low && number <= low + 3),
    }),
    () => ({ text: `@number<${low}`, score: where(({ number = 9 }) => number < low) }),
    () => ({
      text: '@place:[VECTOR_RANGE 100 $v]',
      score: where(({ place = 99 }) => Math.abs(place - 20) <= 10),
    }),
  ])()
}

function drawQuery(random: SeededRandom, depth: number, isNegated = false): Asked {
  const kind = depth === 0 ? 'leaf' : random.pick(['leaf', ' ', ' ', ' | ', '-', '~'])
  if (kind === 'leaf') return drawLeaf(random, isNegated)
  const inner = (): Asked => drawQuery(random, depth - 1, isNegated || kind === '-')
  if (kind === '-' || kind === '~') {
    const { text, score } = inner()
    if (kind === '~') return { text: `~${text}`, score: (row, rows) => score(row, rows) ?? 0 }
    return { text: `-${text}`, score: (row, rows) => (score(row, rows) === undefined ? 0 : undefined) }
  }
  const several = Array.from({ length: random.between(2, 4) }, inner)
  const scores = several.map(({ score }) => score)
  return {
    text: `(${several.map(({ text }) => text).join(kind)})`,
    score: kind === ' ' ? all(scores) : any(scores),
  }
}

/** Asks a random query of a view, whose rows are in the order of their keys, and checks the reply. */
function* check(random: SeededRandom, keys: IndexedKeys, view: View, rows: readonly Row[]): Steps<void> {
  const { text, score } = drawQuery(random, 3)
  const mayRead = random.chance(0.3) ? (key: string) => !/[147]$/.test(key) : undefined
  const load = (key: string) => hashOf(fieldsOf(rows.find((row) => row.key === key) as Row))
  let matches = rows.filter((row) => score(row, rows) !== undefined && (mayRead?.(row.key) ?? true))
  let query = text
  if (random.chance(0.2)) {
    query = `(${text})=>[KNN 5 @place $v]`
    const distance = ({ place = 0 }: Row): number => Math.abs(place - 20)
    const nearest = matches
      .filter(({ place }) => place !== undefined)
      .sort((one, other) => distance(one) - distance(other))
    matches = matches.filter((row) => nearest.slice(0, 5).includes(row))
  }
  const [offset, count] = [random.between(0, 3), random.pick([1, 3, 100])]
  const sorted = random.pick([undefined, 'number', 'title', 'body'] as const)
  const isDescending = random.chance(0.5)
  const order = sorted === undefined ? [] : ['SORTBY', sorted, isDescending ? 'DESC' : 'ASC']
  const args = [
    query,
    ...`NOCONTENT WITHSCORES LIMIT ${offset} ${count} DIALECT 2 PARAMS 2 v`.split(' '),
    blobOf(20),
    ...order,
  ]
  const reply = yield* view.search(args, keys.reader({ mayRead, load }))
  assert.ok(Array.isArray(reply), `${query}: ${JSON.stringify(reply)}`)
  const [total, ...items] = reply as Reply[]
  assert.equal(total, matches.length, query)
  const found = items.flatMap((key, at) =>
    at % 2 === 0 ? [{ key, score: (items[at + 1] as { double: number }).double }] : [],
  )
  const assertScore = (actual: number, row: Row | undefined): void =>
    assert.ok(
      row !== undefined && Math.abs(actual - (score(row, rows) as number)) < 1e-9,
      `${query}: ${row?.key} has ${actual}`,
    )
  for (const one of found)
    assertScore(
      one.score,
      matches.find(({ key }) => key === one.key),
    )
  const sortValueOf = (row: Row): string | number | undefined => {
    if (sorted === undefined) return score(row, rows)
    return sorted === 'number' ? row.number : fieldsOf(row)[sorted]
  }
  const sign = isDescending || sorted === undefined ? -1 : 1
  const expected = matches
    .map((row, at) => ({ row, at, value: sortValueOf(row) }))
    .sort((one, other) => {
      if (one.value === other.value) return sign * (one.at - other.at)
      if (one.value === undefined || other.value === undefined) return one.value === undefined ? 1 : -1
      return one.value < other.value ? -sign : sign
    })
    .slice(offset, offset + count)
  assert.equal(new Set(found.map(({ key }) => key)).size, expected.length, query)
  // Scores that differ only by rounding can have either order.
  for (const [at, { row }] of expected.entries())
    if (sorted === undefined) assertScore(found[at]?.score as number, row)
    else assert.equal(found[at]?.key, row.key, `${query} ${order}`)
}

/** Returns an index of the rows, after a random history of other documents, deletions and merges. */
function afterHistory(random: SeededRandom, rows: readonly Row[], openCount: number): IndexedKeys {
  // These weights make the lengths fractions of very different sizes, whose sums are rounded.
  const weighted = schema
    .replace('WEIGHT 2', 'WEIGHT 98765432.1')
    .replace('body TEXT', 'body TEXT WEIGHT 0.003')
  const keys = new IndexedKeys(weighted, { ...sizes, openCount })
  const left = [...rows]
  while (left.length > 0) {
    const row = left.splice(random.between(0, left.length), 1)[0] as Row
    for (const key of [row.key, 'gone'])
      if (random.chance(0.4)) keys.set(key, hashOf(fieldsOf(drawRow(random, key))))
    keys.set(row.key, hashOf(fieldsOf(row)))
    if (random.chance(0.5)) keys.index.maintain()
  }
  keys.set('gone', undefined)
  return keys
}

test('indexes with the same documents and different histories give the same replies', () => {
  const random = new SeededRandom(1)
  const tails = [
    'WITHSCORES LIMIT 2 5',
    'WITHSCORES SCORER TFIDF LIMIT 0 100',
    'WITHSCORES SCORER BM25STD.NORM',
    'SORTBY number DESC LIMIT 3 4',
    'SORTBY title',
  ]
  const pipelines = [
    'ADDSCORES LOAD 1 @__key LIMIT 2 5',
    'LOAD 1 @__key SORTBY 2 @number DESC MAX 7',
    'LOAD 1 @__key APPLY matched_terms() AS terms',
    'ADDSCORES LOAD 1 @__key GROUPBY 1 @number REDUCE STDDEV 1 @__score REDUCE TOLIST 1 @__key REDUCE RANDOM_SAMPLE 2 @__key 2',
  ]
  for (let round = 0; round < (isThorough ? 40 : 1); round++) {
    const rows = Array.from({ length: 60 }, (_, at) => drawRow(random, `k${at}`))
    const [one, other] = [afterHistory(random, rows, 4), afterHistory(random, rows, round % 2 ? 7 : 1_000)]
    for (let count = 0; count < 60; count++) {
      const { text } = drawQuery(random, 2)
      const nearest = `=>[KNN ${random.between(1, 9)} @place $v]`
      const query = random.pick([text, text, `(${text})${nearest}`, `*${nearest}`, '*', "w'*'"])
      const argsWith = (tail: string): string[] => [
        query,
        ...`${tail} DIALECT 2 PARAMS 2 v`.split(' '),
        blobOf(20),
      ]
      const [search, pipeline] = [
        argsWith(`NOCONTENT ${random.pick(tails)}`),
        argsWith(random.pick(pipelines)),
      ]
      const replies = [one.search(search), one.aggregate(pipeline)]
      assert.ok(replies.every(Array.isArray), JSON.stringify(replies))
      assert.deepEqual([other.search(search), other.aggregate(pipeline)], replies, `${search} ${pipeline}`)
    }
  }
})

for (let seed = 1; seed <= (isThorough ? 20 : 1); seed++) {
  test(`each query equals a scan of the documents of its view (seed ${seed})`, () => {
    const random = new SeededRandom(seed)
    const keys = new IndexedKeys(schema, sizes)
    const model = new Map<string, Row>()
    const views: { view: View; rows: Row[] }[] = []
    for (let round = 0; round < (isThorough ? 1_500 : 400); round++) {
      const key = `k${random.between(0, 90)}`
      const row = drawRow(random, key)
      const fate = random.pick(['set', 'set', 'set', 'set', 'delete', 'misfit'])
      model.delete(key)
      if (fate === 'set') model.set(key, row)
      keys.set(
        key,
        fate === 'delete'
          ? undefined
          : hashOf({ ...fieldsOf(row), ...(fate === 'misfit' && { number: 'x' }) }),
      )
      for (let count = random.between(0, 3); count > 0; count--) keys.index.maintain()
      if (random.chance(0.1))
        views.push({ view: keys.index.openView(), rows: [...model.values()].sort(byKey) })
      if (views.length > 4) views.splice(random.between(0, 5), 1)[0]?.view.close()
      if (views.length === 0 || !random.chance(0.25)) continue
      const { view, rows } = random.pick(views)
      for (const _ of check(random, keys, view, rows)) keys.index.maintain()
    }
    assert.equal(keys.index.documentCount, model.size)
  })
}
