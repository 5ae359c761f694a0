import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime } from '../../../test/support/etcd-api.ts'
import { RecentSyncs } from './recent-syncs.ts'

test('old syncs are forgotten, but only when enough new ones have followed', async () => {
  const time = new ManualTime()
  const counts = [0, 100]
  const syncs = new RecentSyncs(time, () => counts)
  const after = async (fastCount: number): Promise<number[]> => {
    counts[0] = fastCount
    await time.advance(30_000)
    return syncs.read()
  }
  assert.deepEqual(
    [await after(0), await after(99), await after(99), await after(100)],
    [
      [0, 100],
      [99, 100],
      [99, 100],
      [100, 0],
    ],
  )
  syncs.stop()
})
