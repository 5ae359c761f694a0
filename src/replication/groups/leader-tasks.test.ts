import assert from 'node:assert/strict'
import test from 'node:test'
import type { Time } from '../../base/io/index.ts'
import { LeaderTaskRunner } from './leader-tasks.ts'

/** A runner with tasks that record their calls. */
class Fixture {
  readonly calls: string[] = []
  readonly runner: LeaderTaskRunner
  appliedIndex = 7
  isSettled = true
  #response: { resolve(): void; reject(error: Error): void } | undefined

  constructor() {
    const time: Pick<Time, 'monotonicMs' | 'wallMs'> = { monotonicMs: () => 1_000, wallMs: () => 0 }
    const leaderTasks = {
      start: () => this.calls.push('start'),
      stop: () => this.calls.push('stop'),
      suspend: () => this.calls.push('suspend'),
      tick: () => [],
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
      confirmLeadership: () =>
        new Promise((resolve, reject) => {
          this.#response = { resolve, reject }
        }),
      event: (action) => action(),
    })
  }

  tick(wasPaused = false): void {
    this.runner.tick(1_000, wasPaused)
  }

  /** Ends the quorum round that the runner has requested. */
  async endRound(isConfirmed: boolean): Promise<void> {
    assert.ok(this.#response, 'a round was requested')
    if (isConfirmed) this.#response.resolve()
    else this.#response.reject(new Error('not confirmed'))
    this.#response = undefined
    await new Promise(setImmediate)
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

test('after a pause, leader tasks are suspended until a new quorum round confirms the leadership', async () => {
  const fixture = new Fixture()
  fixture.tick()
  fixture.tick(true)
  fixture.tick()
  assert.deepEqual(fixture.calls, ['start', 'suspend'])
  await fixture.endRound(false)
  fixture.tick()
  assert.deepEqual(fixture.calls, ['start', 'suspend'])
  await fixture.endRound(true)
  fixture.tick()
  assert.deepEqual(fixture.calls, ['start', 'suspend', 'start'])
})

test('a leader that is deposed while its tasks are suspended stops them, so that their deadlines are not used again', () => {
  const fixture = new Fixture()
  fixture.tick()
  fixture.tick(true)
  fixture.runner.deposed()
  assert.deepEqual(fixture.calls, ['start', 'suspend', 'stop'])
})
