import assert from 'node:assert/strict'
import test from 'node:test'
import { aggregate, aggregateInSteps, type Doc, type Setting } from '../../../test/support/aggregations.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { finish } from '../../base/util/index.ts'
import { writeReply } from '../codec/index.ts'
import { type Result, readStep } from './index.ts'

const fruits: Doc[] = [
  { key: 'f:1', c: 'red', n: 4, name: 'apple' },
  { key: 'f:2', c: 'yellow', n: 2, name: 'lemon' },
  { key: 'f:3', c: 'red', n: 5, name: 'cherry' },
  { key: 'f:4', c: 'red', name: 'apple' },
]

function* numbered(count: number): Iterable<Doc> {
  for (let at = 0; at < count; at++) yield { n: (at * 7_919) % count }
}

function resultOf(...args: Parameters<typeof aggregateInSteps>): Result {
  const result = finish(aggregateInSteps(...args))
  assert.ok(!('error' in result), JSON.stringify(result))
  return result
}

function pausesOf(...args: Parameters<typeof aggregateInSteps>): number {
  return [...aggregateInSteps(...args)].length
}

test('readStep reads one step, and leaves other options to its caller', () => {
  const args = ['index', '*', 'sortby', '2', '@n', 'desc', 'MAX', '3', 'DIALECT', '2']
  const keys = [{ name: 'n', isDescending: true }]
  assert.deepEqual(readStep(args, 2), { step: { kind: 'sort', keys, countMax: 3, at: 2, end: 8 }, end: 8 })
  assert.equal(readStep(args, 8), undefined)
})

test('rows have the computed properties, the loaded ones, and the attributes that steps use', () => {
  const source: Setting['source'] = { computed: [['__score', () => 0.5]] }
  assert.deepEqual(
    aggregate('LOAD 4 @__key name AS fruit APPLY @n*@__score AS n LIMIT 1 1', fruits, { source }),
    [2, ['__score', '0.5', '__key', 'f:2', 'fruit', 'lemon', 'n', '1']],
  )
  assert.deepEqual(aggregate('LOAD * APPLY upper(@name) AS name SORTBY 1 @n MAX 1', fruits), [
    4,
    ['name', 'LEMON', 'n', '2', 'key', 'f:2', 'c', 'yellow'],
  ])
})

test('a source may pause and may refuse', () => {
  const source: Setting['source'] = {
    field: (path) =>
      path === '$['
        ? { error: 'ERR bad path' }
        : function* (doc) {
            yield
            return doc.n ?? { error: 'ERR too much' }
          },
  }
  assert.deepEqual(aggregate('LOAD 1 $.n LIMIT 0 1', [undefined, ...fruits], { source }), [1, ['$.n', '4']])
  assert.equal(pausesOf('LOAD 1 $.n LIMIT 0 2', [undefined, ...fruits], { source }), 3)
  assert.equal(aggregate('LOAD 1 $.n', fruits, { source }), 'ERR too much')
  assert.equal(aggregate('LOAD 1 $[', fruits, { source }), 'ERR bad path (in the step at argument 1)')
})

test('nothing is loaded for dropped rows, and a LIMIT of the matches ends the search', () => {
  let loadCount = 0
  const source: Setting['source'] = { field: () => () => ++loadCount }
  aggregate('LOAD 1 body SORTBY 1 @n LIMIT 5 3', numbered(1_000), { source })
  assert.equal(loadCount, 3)
  assert.deepEqual(aggregate('LIMIT 1 2', numbered(Number.POSITIVE_INFINITY)), [3, [], []])
  assert.deepEqual(aggregate('LIMIT 0 0', fruits), [4])
})

test('of the MAX and the LIMIT of one sort, the later one gives the count', () => {
  for (const [steps, numbers] of Object.entries({
    'SORTBY 1 @n MAX 2 LIMIT 0 4': '0,1,2,3',
    'SORTBY 1 @n MAX 2 APPLY @n AS n LIMIT 2 2': '2,3',
    'SORTBY 1 @n MAX 3 LIMIT 0 1': '0',
    'SORTBY 1 @n LIMIT 0 1 LIMIT 3 2': '3,4',
    'LIMIT 1 1 SORTBY 2 @n DESC MAX 2': '7,6',
    'LIMIT 0 2 LOAD 1 n SORTBY 2 @n DESC': '8,7',
    'LIMIT 0 0 SORTBY 1 @n MAX 2': '',
    'SORTBY 1 @n MAX 3 FILTER @n>0 LIMIT 0 5': '1,2',
  }))
    assert.equal(String(aggregate(steps, numbered(9)).slice(1)).replaceAll('n,', ''), numbers, steps)
})

test('a LIMIT of unsorted rows applies after the SORTBY that follows it', () => {
  assert.deepEqual(aggregate('LIMIT 0 1 SORTBY 2 @n DESC', fruits), [4, ['n', '5']])
  assert.deepEqual(aggregate('SORTBY 1 @n LIMIT 0 2 SORTBY 2 @n DESC', fruits), [4, ['n', '4'], ['n', '2']])
})

test('reducers skip what they cannot use, and have the names that Redis generates', () => {
  const steps =
    'GROUPBY 0 REDUCE SUM 1 @c REDUCE MIN 1 c REDUCE Max 1 @x REDUCE QUANTILE 2 @n 0.5 REDUCE STDDEV 1 n AS s'
  const name = (rest: string): string => `__generated_alias${rest}`
  assert.deepEqual(aggregate(steps, fruits)[1], [
    ...[name('sumc'), 'nan', name('minc'), 'red', name('maxx'), null],
    ...[name('quantilen,0.5'), '4', 's', '1.52752523165'],
  ])
  const mixed = [{ n: 'z' }, { n: '10' }, { n: 9 }, { n: 'a' }]
  assert.deepEqual(aggregate('GROUPBY 0 REDUCE MIN 1 n AS a REDUCE MAX 1 n AS b', mixed)[1], [
    'a',
    '9',
    'b',
    '10',
  ])
})

test('a row with lists as keys joins a group for each combination', () => {
  const docs = [{ a: ['x', 'y'], b: [1, 2] }, { a: 'y', b: 2 }, { a: [] }]
  const row = (a: string | null, b: string | null, count: number): unknown => [
    'a',
    a,
    'b',
    b,
    'n',
    `${count}`,
  ]
  assert.deepEqual(aggregate('GROUPBY 2 @a @b REDUCE COUNT 0 AS n', docs), [
    5,
    ...[row('x', '1', 1), row('y', '1', 1), row('x', '2', 1), row('y', '2', 2), row(null, null, 1)],
  ])
})

test('COLLECT projects, orders, limits and deduplicates the rows of a group', () => {
  const collect = (args: string): unknown => {
    const steps = `LOAD 1 name GROUPBY 1 @c REDUCE COLLECT ${args.split(' ').length} ${args} AS all`
    return (aggregate(steps, fruits)[1] as { map: unknown }[][])[3]?.map(({ map }) => map)
  }
  assert.deepEqual(collect('FIELDS 2 @__key @n SORTBY 2 @n DESC LIMIT 1 2'), [
    ['__key', 'f:1', 'n', '4'],
    ['__key', 'f:4'],
  ])
  assert.deepEqual(collect('FIELDS 1 @name DISTINCT SORTBY 2 @__key DESC'), [
    ['name', 'apple'],
    ['name', 'cherry'],
  ])
  assert.deepEqual(collect('FIELDS * LIMIT 0 1'), [['name', 'apple', 'c', 'red']])
})

test('RANDOM_SAMPLE depends only on the seed, and is uniform', () => {
  const sample = (seed: number): string[] =>
    (aggregate('GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @n 2', numbered(4), { seed })[1] as string[][])[1] ?? []
  assert.deepEqual(sample(7), sample(7))
  const picks = Map.groupBy(Array.from({ length: 400 }, (_, seed) => sample(seed)).flat(), String)
  assert.equal(picks.size, 4)
  for (const { length } of picks.values()) assert.ok(length > 160 && length < 240, `${length} of 400`)
})

test('a wrong step is refused with its position', () => {
  const cases = {
    'LOAD 2 n AS': 'LOAD path AS name - must be accompanied with NAME',
    'LOAD 9 n': 'Bad arguments for LOAD: Expected 9 arguments',
    'LOAD 1 n': 'LOAD cannot be applied after projectors or reducers',
    'SORTBY 2 @c UP': 'MISSING ASC or DESC after sort field (UP)',
    'SORTBY 1 @n': 'Property `n` not loaded nor in schema',
    'FILTER @n': 'Property `n` not loaded nor in pipeline at offset 0',
    'LIMIT -1 2': 'LIMIT needs two numeric arguments',
    'LIMIT 5 0': 'The `offset` of the LIMIT must be 0 when `num` is 0',
    'GROUPBY 1 c': 'Bad arguments for GROUPBY: Unknown property `c`. Did you mean `@c`?',
    'GROUPBY 1 @n': 'No such property `n`',
    'GROUPBY 1 @c REDUCE COUNT 0 AS c': 'Property `c` specified more than once',
    'GROUPBY 0 REDUCE MEDIAN 0': 'No such reducer: MEDIAN',
    'GROUPBY 0 REDUCE SUM 0': 'Missing arguments for SUM',
    'GROUPBY 0 REDUCE SUM 2 @c @c': 'Unknown argument `@c` for SUM',
    'GROUPBY 0 REDUCE SUM 1 @n': 'Property `n` not present in document or pipeline',
    'GROUPBY 0 REDUCE QUANTILE 2 @c 2': 'Percentage must be between 0.0 and 1.0',
    [`LOAD 9000${' n'.repeat(9_000)}`]: 'The steps of an aggregation can have at most 8192 arguments',
  }
  for (const [step, error] of Object.entries(cases))
    assert.equal(aggregate(`GROUPBY 1 @c ${step}`, fruits), `ERR ${error} (in the step at argument 4)`)
  assert.equal(aggregate('FILTER 1 '.repeat(257), fruits), 'ERR An aggregation can have at most 256 steps')
})

test('a limit gives an error, and a sort with MAX or LIMIT keeps only the top', () => {
  const run = (steps: string, limits: NonNullable<Setting['limits']>): string =>
    String(aggregate(steps, numbered(2_000), { limits }))
  assert.match(run('LOAD 1 n', { rowCountMax: 1_999 }), /at most 1999 rows/)
  assert.match(run('SORTBY 1 @n FILTER 0', { rowCountMax: 1_999 }), /at most 1999 rows/)
  assert.match(run('GROUPBY 1 @n', { groupCountMax: 1_999 }), /at most 1999 groups/)
  assert.match(run('FILTER @n<0', { workUnitsMax: 5_000 }), /at most 5000 units/)
  const reductions = [
    'TOLIST 1 n',
    'COUNT_DISTINCT 1 n',
    'QUANTILE 2 n 1',
    'RANDOM_SAMPLE 2 n 1000',
    'COLLECT 2 FIELDS *',
  ]
  const small = { memoryBytesMax: 10_000 }
  for (const steps of ['SORTBY 1 @n', 'GROUPBY 1 @n', ...reductions.map((one) => `GROUPBY 0 REDUCE ${one}`)])
    assert.match(run(`${steps} FILTER 0`, small), /at most 10000 bytes/, steps)
  assert.equal(run('SORTBY 2 @n DESC MAX 2', small), '2000,n,1999,n,1998')
  assert.equal(run('SORTBY 1 @n APPLY @n+1 AS n LIMIT 3 1', small), '2000,n,4')
  assert.equal(run(`${'SORTBY 1 @n '.repeat(9)}FILTER 0`, { memoryBytesMax: 700_000 }), '0')
})

test('pages have the rows in order in both protocols, and the size falls to zero', () => {
  const result = resultOf('SORTBY 1 @n', fruits)
  const size = result.sizeBytes()
  assert.equal(writeReply(finish(result.read(1, 2)), 2), '*2\r\n:4\r\n*2\r\n$1\r\nn\r\n$1\r\n2\r\n')
  assert.ok(result.sizeBytes() > 0 && result.sizeBytes() < size)
  const results = [{ map: ['extra_attributes', { map: ['n', '4'] }, 'values', []] }]
  assert.deepEqual(finish(result.read(1, 3)), {
    map: [
      'attributes',
      [],
      'format',
      { status: 'STRING' },
      'results',
      results,
      'total_results',
      4,
      'warning',
      [],
    ],
  })
  assert.equal(result.rowsLeft(), 2)
  assert.deepEqual(finish(result.read(9, 2)), [4, ['n', '5'], []])
  assert.deepEqual([result.rowsLeft(), result.sizeBytes()], [0, 0])
})

test('pauses follow the work: that of a sort, of long keys, of combinations and of a reply', () => {
  const scan = pausesOf('FILTER @n<0', numbered(5_000))
  assert.ok(scan >= 10 && pausesOf('SORTBY 1 @n FILTER 0', numbered(5_000)) >= scan + 30)
  const s = 'x'.repeat(200_000)
  assert.ok(pausesOf('SORTBY 1 @s FILTER 0', Array(64).fill({ s })) >= 64 + 150)
  const list = Array(100).fill(1)
  assert.ok(pausesOf('GROUPBY 2 @a @b', [{ a: list, b: list }]) >= 15)
  assert.ok([...resultOf('GROUPBY 0 REDUCE TOLIST 1 n', numbered(9_000)).read(1, 2)].length >= 4)
})

test('many groups stay distinct when they spread over several maps', (t) => {
  if (isLeftOut(t)) return
  const docs = [...numbered(20_000), ...numbered(20_000)]
  const steps = 'GROUPBY 1 @n REDUCE COUNT 0 AS c GROUPBY 1 @c REDUCE COUNT 0 AS groups'
  assert.deepEqual(aggregate(steps, docs), [1, ['c', '2', 'groups', '20000']])
})

test('a sort of several blocks is stable', () => {
  const docs = Array.from({ length: 2_500 }, (_, i) => ({ n: (i * 7) % 10, i }))
  const expected = docs
    .toSorted((one, other) => one.n - other.n)
    .map(({ n, i }) => ['n', `${n}`, 'i', `${i}`])
  assert.deepEqual(aggregate('LOAD 2 n i SORTBY 1 @n', docs).slice(1), expected)
})

test('a sort of a million rows fits the default limits', (t) => {
  if (isLeftOut(t)) return
  const result = resultOf('SORTBY 2 @n DESC', numbered(1_000_000))
  assert.deepEqual(finish(result.read(2, 2)), [1_000_000, ['n', '999999'], ['n', '999998']])
  assert.equal(result.rowsLeft(), 999_998)
})
