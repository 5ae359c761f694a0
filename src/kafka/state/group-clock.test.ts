import assert from 'node:assert/strict'
import test from 'node:test'
import { EventLog, encodeEventCommand } from './index.ts'

const minuteMs = 60_000
const quiet = encodeEventCommand({ kind: 'trim', trims: [] })

test('the leader of a quiet group proposes a command every five minutes, so that records can expire', () => {
  const log = new EventLog({ recentBytesMax: 0, appended: () => undefined })
  const { leaderTasks } = log
  const apply = (timeMs: number): unknown =>
    log.apply({ index: log.appliedIndex + 1, term: 1, timeMs, command: quiet })
  assert.deepEqual(leaderTasks.tick(9 * minuteMs), [], 'this node does not lead')
  leaderTasks.start(10 * minuteMs)
  assert.deepEqual(leaderTasks.tick(14 * minuteMs), [])
  assert.deepEqual(leaderTasks.tick(15 * minuteMs), [quiet])
  assert.deepEqual(leaderTasks.tick(16 * minuteMs), [], 'one is on its way')
  leaderTasks.refused()
  assert.deepEqual(leaderTasks.tick(17 * minuteMs), [quiet], 'it was refused')
  apply(0)
  assert.deepEqual(leaderTasks.tick(18 * minuteMs), [])
  apply(1)
  assert.deepEqual(leaderTasks.tick(22 * minuteMs), [], 'the group is in use')
  assert.deepEqual(leaderTasks.tick(26 * minuteMs), [])
  assert.deepEqual(leaderTasks.tick(27 * minuteMs), [quiet])
  leaderTasks.stop()
  assert.deepEqual(leaderTasks.tick(99 * minuteMs), [])
})
