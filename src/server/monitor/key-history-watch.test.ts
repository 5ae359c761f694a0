import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime } from '../../../test/support/etcd-api.ts'
import { type WatchedKeys, watchKeyHistory } from './key-history-watch.ts'

test('a large history is logged within a minute, and then once an hour', async () => {
  const [time, events] = [new ManualTime(), [] as string[]]
  const store = { used: 1e6 }
  const status = { core: { revision: 1e6, compactRevision: 0 }, store, budget: { disk: { freeBytes: 1e9 } } }
  const keys = { status: () => status, keyCount: () => 10 } as unknown as WatchedKeys
  const watch = watchKeyHistory(keys, { time, logger: { log: (_, event) => void events.push(event) } })
  await time.advance(120_000)
  assert.deepEqual(events, [])
  store.used = 1e8
  await time.advance(60_000)
  assert.deepEqual(events, ['key-history-large'])
  await time.advance(3_600_000)
  assert.equal(events.length, 2)
  watch.stop()
  await time.advance(3_600_000)
  assert.equal(events.length, 2)
})
