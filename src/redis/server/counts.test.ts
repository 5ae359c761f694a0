import assert from 'node:assert/strict'
import test from 'node:test'
import { network, noPeers, openStore, startMember, time } from '../../../test/support/local-store.ts'
import { sha1 } from '../../../test/support/scripts.ts'
import { createMemoryDisk } from '../../base/platform/index.ts'
import { finish, type Steps } from '../../base/util/index.ts'
import { KeyCount } from './requests/counts.ts'
import { RedisServer } from './server.ts'

test('the key count is current if it is quick, and otherwise continues in later turns', async (t) => {
  const node = await startMember(createMemoryDisk())
  t.after(() => node.stop())
  const store = await openStore(node)
  // Each reading of the clock takes `readMs`.
  let [nowMs, readMs] = [0, 0.01]
  const monotonicMs = (): number => (nowMs += readMs)
  const server = new RedisServer({ network, sha1, time: { ...time, monotonicMs } })
  server.open({ database: store, storage: store, peers: noPeers })
  store.execute(['MSET', ...Array.from({ length: 4_000 }, (_, at) => `key${at}`)])
  assert.equal(server.keyCount(), 2_000)
  store.execute(['DEL', 'key0'])
  nowMs += 1_000
  readMs = 1
  assert.equal(server.keyCount(), 2_000)
  readMs = 0
  await time.yieldTurn()
  await time.yieldTurn()
  assert.equal(server.keyCount(), 1_999)
})

test('a count during which the process stalls is cached for at most ten seconds', () => {
  let [nowMs, keys] = [0, 1]
  function* stalled(): Steps<number> {
    yield
    nowMs += 5_000
    return keys
  }
  const count = new KeyCount(stalled, () => nowMs)
  assert.equal(finish(count.read()), 1)
  keys = 2
  nowMs += 9_999
  assert.equal(finish(count.read()), 1)
  nowMs += 1
  assert.equal(finish(count.read()), 2)
})
