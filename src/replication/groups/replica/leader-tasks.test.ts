import assert from 'node:assert/strict'
import test from 'node:test'
import type { Time } from '../../../base/io/index.ts'
import { LeaderTaskRunner } from './leader-tasks.ts'

/** A runner with tasks that record their calls. */
class Fixture {
  readonly calls: string[] = []
  readonly runner: LeaderTaskRunner
  appliedIndex = 7
  isSettled = true

  constructor() {
    const time: Pick<Time, 'monotonicMs' | 'wallMs'> = { monotonicMs: () => 1_000, wallMs: () => 0 }
    const leaderTasks = {
      start: () => this.calls.push('start'),
      stop: () => this.calls.push('stop'),
      postpone: (_: number, stalledMs: number) => this.calls.push(`postpone ${stalledMs}`),
      tick: () => {
        this.calls.push('tick')
        return []
      },
      refused: () => undefined,
    }
    this.runner = new LeaderTaskRunner({
      raft: { lastIndex: 7 } as never,
      time: time as Time,
      machine: Object.defineProperty({ leaderTasks }, 'appliedIndex', {
        get: () => this.appliedIndex,
      }) as never,
      host: { pauses: { graceMs: () => 0 } },
      isSettledLeader: () => this.isSettled,
      propose: () => undefined,
    })
  }

  tick(stalledMs = 0): void {
    this.runner.tick(1_000, stalledMs)
  }
}

test('leader tasks start when the leadership is settled and the log of that time is applied', () => {
  const fixture = new Fixture()
  fixture.isSettled = false
  fixture.tick()
  fixture.isSettled = true
  fixture.appliedIndex = 6
  fixture.tick()
  assert.deepEqual(fixture.calls, [])
  fixture.appliedIndex = 7
  fixture.tick()
  assert.deepEqual(fixture.calls, ['start'])
})

test('a stall postpones leader tasks before they run, also if every tick is late', () => {
  const fixture = new Fixture()
  fixture.tick()
  fixture.tick(1_500)
  fixture.tick(2_000)
  fixture.tick()
  assert.deepEqual(fixture.calls, ['start', 'postpone 1500', 'tick', 'postpone 2000', 'tick', 'tick'])
})

test('a leader that is deposed stops its tasks, and starts them anew when it leads again', () => {
  const fixture = new Fixture()
  fixture.tick()
  fixture.runner.deposed()
  fixture.tick(1_500)
  assert.deepEqual(fixture.calls, ['start', 'stop', 'start'])
})
