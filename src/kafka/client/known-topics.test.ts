import assert from 'node:assert/strict'
import test from 'node:test'
import { zeroUuid } from '../codec/index.ts'
import { KnownTopics, lagMsMax, type TopicView } from './known-topics.ts'

/** "a 1@5 -@5": the id, then the leader and its epoch for each partition. "none": no such topic. */
function viewOf(text: string): TopicView {
  const [id = '', ...places] = text.split(' ')
  if (id === 'none') return undefined
  const partitions = places.map((place) => {
    const [leader, epoch] = place.split('@')
    return {
      leader: leader === '-' ? undefined : Number(leader),
      leaderEpoch: Number(epoch),
      replicas: [],
      inSync: [],
    }
  })
  return { name: 'orders', id: id === '0' ? zeroUuid : id, isInternal: false, partitions }
}

/** Each step has the views of one look-up, and the state that the client then has. */
function check(known: KnownTopics, steps: readonly (readonly [string, string])[], nowMs = 0): void {
  for (const [views, expected] of steps)
    assert.deepEqual(known.learn('orders', views.split(', ').map(viewOf), nowMs), viewOf(expected), views)
}

test('a topic loses no partition, and a partition does not return to an earlier leader', () => {
  check(new KnownTopics(), [
    ['a 1@5 2@5', 'a 1@5 2@5'],
    ['a 1@5', 'a 1@5 2@5'],
    ['a 3@6 1@4', 'a 3@6 2@5'],
    ['a -@-1 -@-1 1@2', 'a 3@6 2@5 1@2'],
  ])
})

test('a leader can be lost, and the epoch of a candidate does not hide the leader that serves', () => {
  check(new KnownTopics(), [
    ['a 1@5', 'a 1@5'],
    ['a -@9', 'a -@5'],
    ['a 2@4', 'a -@5'],
    ['a 2@6', 'a 2@6'],
  ])
})

test('a name gets another topic or none by a vote, and a replaced topic never returns', () => {
  const known = new KnownTopics()
  check(known, [['b 1@5 1@5', 'b 1@5 1@5']])
  assert.deepEqual(
    ['b 1@1', 'a 1@1', 'none'].map((view) => known.needsVote('orders', viewOf(view), 0)),
    [false, true, true],
  )
  check(known, [
    ['a 1@1, b 1@5 1@5', 'b 1@5 1@5'],
    ['none, b 1@5 1@5', 'b 1@5 1@5'],
    ['c 2@1, b 1@5 1@5, c 2@1', 'c 2@1'],
    ['b 1@5 1@5, b 1@5 1@5', 'c 2@1'],
  ])
})

test('a topic that seemed to be missing returns with all that was known, unless this client has deleted it', () => {
  const known = new KnownTopics()
  check(known, [
    ['a 1@5 1@5', 'a 1@5 1@5'],
    ['none', 'none'],
    ['a 1@5', 'a 1@5 1@5'],
  ])
  known.retire('orders', 'a')
  check(known, [
    ['a 1@5 1@5', 'none'],
    ['b 1@5', 'b 1@5'],
  ])
})

test('servers without topic ids are believed', () => {
  check(new KnownTopics(), [
    ['0 1@5 1@5', '0 1@5 1@5'],
    ['0 2@0', '0 2@0'],
  ])
})

test('a cluster that has gone back is believed when no broker confirms the newer state for long, another one at once', () => {
  const known = new KnownTopics()
  check(known, [
    ['a 1@5 1@5', 'a 1@5 1@5'],
    ['a 2@1', 'a 1@5 1@5'],
  ])
  assert.ok(known.needsVote('orders', viewOf('a 2@1'), lagMsMax))
  check(known, [['a 2@1, a 1@5 1@5', 'a 1@5 1@5']], lagMsMax)
  check(known, [['a 2@1', 'a 1@5 1@5']], 2 * lagMsMax)
  check(known, [['a 2@1, a 2@1', 'a 2@1']], 3 * lagMsMax)
  known.enter('restored')
  check(known, [['a 3@0', 'a 3@0']], 3 * lagMsMax)
})
