import assert from 'node:assert/strict'
import test from 'node:test'
import { program } from '../program/index.ts'
import { testDriver } from './driver.ts'

test('a keyed count can be queried, and publishes its changes', async () => {
  const words = program('words')
  const counts = words
    .stream<string>('lines', { format: 'text' })
    .flatMap((line) => line.split(' '))
    .groupBy((word) => word)
    .count()
  counts.to('counts')
  const driver = testDriver(words, { partitions: 3 })
  await driver.publish('lines', 'to be or not to be')
  await driver.publish('lines', 'be')
  assert.equal(await driver.get(counts, 'to'), 2)
  const changes = (await driver.read('counts')).map(({ key, value }) => `${key} ${value}`)
  assert.deepEqual(changes.sort(), ['be 2', 'be 3', 'not 1', 'or 1', 'to 2'])
})
