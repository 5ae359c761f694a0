import assert from 'node:assert/strict'
import test from 'node:test'
import type { Time } from '../../base/io/index.ts'
import { emptyBytes } from '../../base/util/index.ts'
import type { RaftNode } from '../raft/index.ts'
import { defaultGroupLimits } from './options.ts'
import { Questions } from './questions.ts'

test('a question that is sent once is not repeated, and ends without an answer', async () => {
  let nowMs = 0
  const sent: { id: number; ms: number }[] = []
  const questions = new Questions({
    raft: { role: 'follower', leader: 2n } as RaftNode,
    time: { monotonicMs: () => nowMs } as Time,
    limits: defaultGroupLimits,
    incarnation: { high: 0, low: 0 },
    send: (_to, message) => {
      if (message.kind === 'question') sent.push({ id: message.id, ms: nowMs })
      return true
    },
    answerNode: () => assert.fail('nobody asks this node'),
    isStopped: () => false,
    failed: (error) => assert.fail(String(error)),
  })
  const once = questions.askReplica(3n, emptyBytes, { timeoutMs: 2_000, isSentOnce: true })
  const repeated = questions.askReplica(3n, emptyBytes, { timeoutMs: 2_000 })
  const ends = Promise.allSettled([once, repeated])
  for (; nowMs <= 2_100; nowMs += 100) questions.tick(nowMs)
  assert.deepEqual(
    (await ends).map(({ status }) => status),
    ['rejected', 'rejected'],
  )
  assert.deepEqual(sent, [
    { id: 1, ms: 0 },
    { id: 2, ms: 0 },
    { id: 2, ms: 500 },
    { id: 2, ms: 1_500 },
  ])
})

test('a change of the leader ends the questions to the leader, and not those to a replica', async () => {
  const questions = new Questions({
    raft: { role: 'follower', leader: 2n } as RaftNode,
    time: { monotonicMs: () => 0 } as Time,
    limits: defaultGroupLimits,
    incarnation: { high: 0, low: 0 },
    send: () => true,
    answerNode: () => assert.fail('nobody asks this node'),
    isStopped: () => false,
    failed: (error) => assert.fail(String(error)),
  })
  const toLeader = questions.ask('api', emptyBytes, { timeoutMs: 2_000 })
  const toReplica = questions.askReplica(2n, emptyBytes, { timeoutMs: 2_000 })
  questions.leaderChanged()
  await assert.rejects(toLeader, { code: 'leader-changed' })
  questions.answered({ kind: 'answer', id: 2, code: undefined, text: '', bytes: Uint8Array.of(7) })
  assert.deepEqual(await toReplica, Uint8Array.of(7))
})
