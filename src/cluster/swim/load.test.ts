import assert from 'node:assert/strict'
import test from 'node:test'
import { allAreRight, TestCluster } from '../../../test/support/gossip/cluster.ts'

interface Load {
  messages: number
  bytes: number
  /** Of the busiest member. */
  bytesMax: number
}

/** What a member sends in a period. With `changes`, every member changes one of its entries in each period. */
function measure(count: number, periods: number, changes: boolean): Load {
  const cluster = new TestCluster(1)
  cluster.startAll(count)
  cluster.until('all know each other', 20_000, () => allAreRight(cluster))
  cluster.pass(8000)
  cluster.countsBytes = true
  for (const member of cluster.running) {
    member.sentMessages = 0
    member.sentBytes = 0
  }
  for (let period = 0; period < periods; period++) {
    if (changes) {
      for (const member of cluster.running) {
        cluster.do(member, (gossip) => gossip.setEntry('load', Uint8Array.of(period, 1, 2, 3), cluster.nowMs))
      }
    }
    cluster.pass(1000)
  }
  let [messages, bytes, bytesMax] = [0, 0, 0]
  for (const { sentMessages, sentBytes } of cluster.running) {
    messages += sentMessages / count / periods
    bytes += sentBytes / count / periods
    bytesMax = Math.max(bytesMax, sentBytes / periods)
  }
  if (process.env.GOSSIP_COUNTS !== undefined) console.log({ count, changes, messages, bytes, bytesMax })
  return { messages, bytes, bytesMax }
}

test('a member sends as much in a cluster of 100 as in one of 10', () => {
  const [small, middle, large] = [measure(10, 20, false), measure(30, 20, false), measure(100, 10, false)]
  for (const load of [small, middle, large]) {
    // A ping, an answer, and a comparison in every other period.
    assert.ok(load.messages > 2.4 && load.messages < 2.6, `${load.messages} messages in a period`)
    assert.ok(load.bytes < 250, `${load.bytes} bytes in a period`)
    assert.ok(load.bytesMax < 2 * load.bytes, `the busiest member sends ${load.bytesMax} bytes in a period`)
  }
  assert.ok(large.bytes < 1.25 * small.bytes, `${small.bytes} bytes with 10 members, ${large.bytes} with 100`)
})

test('when all members change their entries all the time, the bytes of a member still have a limit', () => {
  for (const count of [10, 40]) {
    const { bytes } = measure(count, 5, true)
    assert.ok(bytes < 8 * 1400, `${count} members: ${bytes} bytes in a period`)
  }
})
