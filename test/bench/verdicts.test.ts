// What the benchmarks conclude from their figures.
import assert from 'node:assert/strict'
import test from 'node:test'
import { chartOfRows, type Row, tableOfRows } from '../../bench/compare/report.ts'
import { countsOf, regressionsOf } from '../../bench/costs/system-calls.ts'

test('a ratio above 1 favours Quorate, whether more or less is better', () => {
  const rowOf = (unit: Row['unit'], values: Row['values']): Row => ({
    work: 'w',
    id: 'i',
    heading: 'h',
    unit,
    values,
    p99Ms: {},
  })
  const rows = [
    rowOf('/s', { peer: 10, quorate: 20 }),
    rowOf('/s', { peer: 10, quorate: 9, limit: 10 }),
    rowOf(' ms', { peer: null, quorate: 8 }),
    rowOf(' MiB', { peer: 30, quorate: 10 }),
    rowOf(' s', { peer: 30, quorate: null }),
  ]
  const lines = tableOfRows(rows).split('\n').slice(3)
  assert.deepEqual(
    lines.map((line) => line.split(/ *\| */)).map((cells) => `${cells[4]} ${cells[5]}`.trim()),
    ['2.00', '0.90 1.00', '∞', '3.00', '0.00'],
  )
  assert.doesNotMatch(chartOfRows(rows), /NaN|Infinity|undefined/)
})

test('one more call in each request is a regression, and the calls of timers are not', () => {
  const countsWith = (more: (request: number) => string[]): ReturnType<typeof countsOf> => {
    const calls = Array.from({ length: 20 }, (_, i) => [
      'read(0x15',
      'pwrite64(0x9',
      ...more(i),
      'write(0x15',
    ])
    const lines = ['accept4(0x3, 0, 0, 0x80800) = 0x15', ...calls.flat().map((call) => `${call}, 0x1) = 0x1`)]
    return countsOf(lines.map((line) => `77 ${line}`).join('\n'), 20)
  }
  const recorded = countsWith(() => [])
  assert.deepEqual(recorded, { reads: 1, writes: 1, disk: 1, waits: 0, others: 0 })
  const regressionsWith = (more: (request: number) => string[]): string[] =>
    regressionsOf(countsWith(more), recorded)
  assert.deepEqual(
    regressionsWith((i) => (i % 2 === 0 ? ['fsync(0x8', 'write(0x4'] : [])),
    [],
  )
  assert.deepEqual(
    regressionsWith(() => ['fsync(0x8']),
    ['2 disk instead of 1'],
  )
  assert.deepEqual(
    regressionsWith(() => ['write(0x15']),
    ['2 writes instead of 1'],
  )
})
