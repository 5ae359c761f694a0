import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TrackingTable } from './tracking-table.ts'

/** A table with readers 1 and 2, and a function that takes what they were told. */
function tableWith(...prefixes: readonly string[]): [TrackingTable, () => readonly string[]] {
  const table = new TrackingTable()
  const told: string[] = []
  for (const id of [1, 2])
    table.add(id, { invalidate: (keys) => told.push(`${id}: ${keys ?? 'all'}`) }, prefixes)
  return [table, () => told.splice(0)]
}

test('a reader is told of the first change after its read', () => {
  const [table, told] = tableWith()
  table.remember(1, 'a')
  table.remember(2, 'b')
  for (const key of ['a', 'a', 'c']) table.changed(key)
  assert.deepEqual([told(), table.keyCount, table.itemCount], [['1: a'], 1, 1])
  table.flush()
  assert.deepEqual([told(), table.keyCount], [['1: all', '2: all'], 0])
})

test('a writer that is spared its own change is still told of the next one', () => {
  const [table, told] = tableWith()
  for (const id of [1, 2]) table.remember(id, 'a')
  table.changed('a', 1)
  assert.deepEqual(told(), ['2: a'])
  table.changed('a')
  assert.deepEqual(told(), ['1: a'])
})

test('a full table invalidates its oldest keys', () => {
  const [table, told] = tableWith()
  for (const key of ['a', 'b', 'c']) table.remember(1, key)
  while (table.evictOne(1, 1e6));
  assert.deepEqual(told(), ['1: a', '1: b'])
  table.remember(1, 'd')
  while (table.evictOne(9, 1));
  assert.deepEqual(told(), ['1: c', '1: d'])
})

test('a broadcast has one message for each prefix, or one for all keys after very many changes', () => {
  const [table, told] = tableWith('a', 'b')
  for (const key of ['a1', 'b1', 'a2', 'a1', 'c1']) table.changed(key, 2)
  table.broadcast()
  assert.deepEqual(told(), ['1: a1,a2', '1: b1'])
  table.remove(2)
  for (let i = 0; i < 5_000; i++) table.changed(`a${i}`.padEnd(1_000))
  table.broadcast()
  assert.deepEqual(new Set(told()), new Set(['1: all']))
  assert(
    !table.add(
      3,
      { invalidate: () => undefined },
      Array.from({ length: 1_023 }, (_, at) => `x${at}`),
    ),
  )
  table.remove(1)
  assert.deepEqual([table.readerCount, table.prefixCount], [0, 0])
})
