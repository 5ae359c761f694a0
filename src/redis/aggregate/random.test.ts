// Compares random pipelines with a model that loads everything first, and runs each step on a whole array.
import assert from 'node:assert/strict'
import test from 'node:test'
import { aggregate, type Doc } from '../../../test/support/aggregations.ts'
import { isThorough } from '../../../test/support/slow.ts'
import { SeededRandom } from '../../base/util/index.ts'

/** Each row has the numbers `a` and `b`. The number `m` may be missing, until a GROUPBY replaces it. */
type Row = Readonly<Record<string, number>>
type Modelled<Model> = readonly [text: string, model: Model]

const seedCount = isThorough ? 5_000 : 300

const operators: Record<string, (left: number, right: number) => number | boolean> = {
  '+': (left, right) => left + right,
  '-': (left, right) => left - right,
  '*': (left, right) => (left * right) % 1_000,
  '<': (left, right) => left < right,
  '>=': (left, right) => left >= right,
  '==': (left, right) => left === right,
  '!=': (left, right) => left !== right,
  '&&': (left, right) => left !== 0 && right !== 0,
  '||': (left, right) => left !== 0 || right !== 0,
}

function randomExpression(random: SeededRandom, depth: number): Modelled<(row: Row) => number> {
  const number = random.between(-3, 9)
  if (depth === 0)
    return random.pick<Modelled<(row: Row) => number>>([
      ['@a', (row) => row.a as number],
      ['@b', (row) => row.b as number],
      ['case(exists(@m),@m,7)', (row) => row.m ?? 7],
      [`${number}`, () => number],
    ])
  const [leftText, left] = randomExpression(random, depth - 1)
  const [rightText, right] = randomExpression(random, random.between(0, depth))
  const [sign, compute] = random.pick(Object.entries(operators))
  return [
    `(${leftText}${sign}${rightText}${sign === '*' ? '%1000' : ''})`,
    (row) => Number(compute(left(row), right(row))),
  ]
}

function sorted(rows: readonly Row[], name: string, direction: string): Row[] {
  const sign = direction === 'ASC' ? 1 : -1
  const present = rows.filter((row) => name in row)
  present.sort((one, other) => sign * ((one[name] as number) - (other[name] as number)))
  return [...present, ...rows.filter((row) => !(name in row))]
}

function randomReduction(random: SeededRandom): Modelled<(rows: Row[]) => number> {
  const name = random.pick(['a', 'b'])
  const numbers = (rows: Row[]): number[] => rows.map((row) => row[name] as number)
  return random.pick<Modelled<(rows: Row[]) => number>>([
    ['COUNT 0', (rows) => rows.length],
    ['COUNT_DISTINCT 1 @m', (rows) => new Set(rows.flatMap((row) => row.m ?? [])).size],
    [`SUM 1 @${name}`, (rows) => numbers(rows).reduce((sum, number) => sum + number)],
    [`MIN 1 @${name}`, (rows) => Math.min(...numbers(rows))],
    [`MAX 1 @${name}`, (rows) => Math.max(...numbers(rows))],
    [
      `QUANTILE 2 @${name} 0.5`,
      (rows) => numbers(sorted(rows, name, 'ASC'))[(rows.length - 1) >> 1] as number,
    ],
    [`FIRST_VALUE 1 @${name}`, (rows) => numbers(rows)[0] as number],
    [`FIRST_VALUE 4 @${name} BY @m DESC`, (rows) => numbers(sorted(rows, 'm', 'DESC'))[0] as number],
  ])
}

function randomStep(random: SeededRandom): Modelled<(rows: Row[]) => Row[]> {
  const [expression, evaluate] = randomExpression(random, random.between(0, 4))
  const [name, direction] = [random.pick(['a', 'b', 'm']), random.pick(['ASC', 'DESC'])]
  const [offset, count] = [random.between(0, 4), random.between(1, 30)]
  const [[first, reduceFirst], [second, reduceSecond]] = [randomReduction(random), randomReduction(random)]
  const sort = `SORTBY 2 @${name} ${direction}`
  return random.pick<Modelled<(rows: Row[]) => Row[]>>([
    [`APPLY ${expression} AS ${name}`, (rows) => rows.map((row) => ({ ...row, [name]: evaluate(row) }))],
    [`FILTER ${expression}`, (rows) => rows.filter((row) => evaluate(row) !== 0)],
    [sort, (rows) => sorted(rows, name, direction)],
    [`${sort} MAX ${count}`, (rows) => sorted(rows, name, direction).slice(0, count)],
    [`SORTBY 4 @m ${direction} @a DESC`, (rows) => sorted(sorted(rows, 'a', 'DESC'), 'm', direction)],
    // The filters keep the LIMIT from being joined with its neighbours.
    [`FILTER 1 LIMIT ${offset} ${count} FILTER 1`, (rows) => rows.slice(offset, offset + count)],
    [
      `GROUPBY 1 @a REDUCE ${first} AS b REDUCE ${second} AS m`,
      (rows) =>
        [...Map.groupBy(rows, (row) => row.a as number)].map(([a, all]) => ({
          a,
          b: reduceFirst(all),
          m: reduceSecond(all),
        })),
    ],
  ])
}

test('a random pipeline gives the rows of the model', () => {
  for (let seed = 1; seed <= seedCount; seed++) {
    const random = new SeededRandom(seed)
    const docs = Array.from({ length: random.between(0, 150) }, (_, b): Row => {
      const a = random.between(-5, 20)
      return random.chance(0.7) ? { a, b, m: random.between(0, 6) } : { a, b }
    })
    const steps = Array.from({ length: random.between(1, 7) }, () => randomStep(random))
    const text = `LOAD 3 a b m ${steps.map(([text]) => text).join(' ')}`
    const rows = steps.reduce((rows, [, model]) => model(rows), docs)
    const expected = rows.map((row) => Object.entries(row).flat().map(String))
    assert.deepEqual(aggregate(text, docs).slice(1), expected, `seed ${seed}: ${text}`)
  }
})

test('any sequence of words and tokens gives rows or an error', () => {
  const tokens = [
    ..."@a @s @l @x $p 1 -1 1e400 .5 inf NULL '%s%' \"1,2\" '%c%' + - * / % ^ ! < == && || ( ) ) ) , , , \\ ' @ \xff".split(
      ' ',
    ),
    ...'exists case substr split format timefmt parsetime geodistance contains upper month matched_terms'
      .split(' ')
      .map((name) => `${name}(`),
  ]
  const phrases = [
    ...'LOAD 1 s|LOAD *|GROUPBY 1 @l|GROUPBY 0|SORTBY 1 @l|SORTBY 2 @s DESC|MAX 1|LIMIT 0 2|AS l|AS|0|9|@a|*'.split(
      '|',
    ),
    ...'TOLIST 1 l|MAX 1 l|AVG 1 s|COLLECT 3 FIELDS * DISTINCT|FIRST_VALUE 3 a BY l'
      .split('|')
      .map((one) => `GROUPBY 0 REDUCE ${one} AS l`),
  ]
  const docs: Doc[] = [
    { a: 1, s: 'a,b', l: ['x', [2]] },
    { a: Number.NaN, s: '', l: null },
    { a: -1e300, s: '7', l: [] },
  ]
  const counts = { rows: 0, errors: 0 }
  for (let seed = 1; seed <= 10 * seedCount; seed++) {
    const random = new SeededRandom(seed)
    const some = (pick: () => string): string[] => Array.from({ length: random.between(1, 5) }, pick)
    const call = (): string =>
      `${random.pick(tokens.slice(-12))}${some(() => random.pick(tokens.slice(0, 14))).join()})`
    const expression = (): string => (random.chance(0.6) ? call() : some(() => random.pick(tokens)).join(''))
    const text = some(() => (random.chance(0.4) ? `APPLY ${expression()} AS l` : random.pick(phrases))).join(
      ' ',
    )
    const reply = aggregate(text, docs, { parameter: () => '3' })
    if (typeof reply === 'string') assert.match(reply, /^ERR \S/, `seed ${seed}: ${text}`)
    else assert.doesNotMatch(JSON.stringify(reply), /undefined|NaN|Infinity/, `seed ${seed}: ${text}`)
    counts[typeof reply === 'string' ? 'errors' : 'rows']++
  }
  assert.ok(counts.rows > seedCount && counts.errors > seedCount, JSON.stringify(counts))
})
