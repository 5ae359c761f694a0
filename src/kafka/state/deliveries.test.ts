import assert from 'node:assert/strict'
import test from 'node:test'
import type { DeliverCommand } from './contract.ts'
import { Deliveries } from './deliveries.ts'

test('a replica names the offsets of late deliveries only if it has appended them all', () => {
  const deliveries = new Deliveries()
  const deliver = (previous: string, name: string, baseOffset: number): void => {
    const command = { previous, name, appends: [{ partition: 't-0' }] } as unknown as DeliverCommand
    deliveries.add(command, [{ errorCode: 0, baseOffset, startOffset: 0 }])
  }
  deliver('', 'a', 0)
  // The delivery b came in a snapshot.
  deliver('b', 'd', 5)
  deliver('d', 'e', 7)
  const after = (name: string) => deliveries.offsetsAfter(name, 'e')

  assert.deepEqual(after('e'), new Map())
  assert.deepEqual(after('d'), new Map([['t-0', [7]]]))
  for (const name of ['b', 'c']) assert.deepEqual(after(name), new Map([['t-0', [7, 5]]]))
  assert.equal(after('a'), undefined)
})
