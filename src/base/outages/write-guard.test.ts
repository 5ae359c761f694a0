import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime } from '../../../test/support/kafka/manual-time.ts'
import { outagesOf } from './outages.ts'
import { type Caller, type Verdict, WriteGuard } from './write-guard.ts'

const tickMs = 100

/** A node with peers, and one connection to it. */
class Story {
  readonly time = new ManualTime()
  readonly outages = outagesOf(this.time)
  hasLeft = false
  guard = this.connect()

  constructor() {
    this.outages.isAlone = false
    this.run(tickMs)
  }

  connect(): WriteGuard {
    return WriteGuard.ofConnection(this.time, () => this.hasLeft)
  }

  /** The node ticks, and is cut off from these groups. */
  run(ms: number, lostGroups: readonly number[] = [], isIsolated = false): void {
    for (let passedMs = 0; passedMs < ms; passedMs += tickMs) {
      this.time.advance(tickMs)
      this.outages.ticked(this.time.monotonicMs(), tickMs)
      this.outages.reportCutOff(this.time.monotonicMs(), lostGroups)
      this.outages.reportIsolation(this.time.monotonicMs(), isIsolated)
    }
  }

  read(isIdle = true): void {
    this.guard.heard(this.time.monotonicMs(), isIdle)
  }

  check(): Verdict {
    return this.guard.check(this.time.monotonicMs())
  }
}

test('a client that writes and closes at a healthy node is served, also after a long silence', () => {
  const story = new Story()
  story.run(60_000)
  story.read()
  story.hasLeft = true
  for (let request = 0; request < 10; request++) {
    story.run(400)
    assert.equal(story.check(), 'start')
  }
})

test('a write that is read after a stall waits for the close that may follow it', async () => {
  for (const hasLeft of [false, true]) {
    const story = new Story()
    story.time.advance(1_000)
    story.read()
    assert.equal(story.check(), 'wait')
    story.hasLeft = hasLeft
    await story.guard.inputRead()
    assert.equal(story.check(), hasLeft ? 'left' : 'start')
  }
})

test('a client that has outlasted a delay may write and close afterwards', async () => {
  const story = new Story()
  story.read()
  story.guard.delay()
  assert.equal(story.check(), 'wait')
  await story.guard.inputRead()
  assert.equal(story.check(), 'start')
  story.hasLeft = true
  assert.equal(story.check(), 'start')
})

test('no write starts behind a slow request of a client that has left, although it went on sending', () => {
  const story = new Story()
  story.read()
  assert.equal(story.check(), 'start')
  story.run(2_000)
  story.read(false)
  story.hasLeft = true
  assert.deepEqual([story.check(), story.check()], ['left', 'left'])
  assert.equal(story.outages.abandonedCount, 1)
})

test('a wait does not count against a client that has closed without waiting, but a retry or a stall does', () => {
  const verdictAfter = (waitedMs: number, then: (story: Story) => void): Verdict => {
    const story = new Story()
    story.read()
    story.run(waitedMs)
    story.hasLeft = true
    story.guard.ended(story.time.monotonicMs())
    then(story)
    return story.check()
  }
  assert.equal(
    verdictAfter(400, (story) => story.run(5_000)),
    'start',
  )
  assert.equal(
    verdictAfter(500, (story) => story.run(5_000)),
    'left',
  )
  assert.equal(
    verdictAfter(0, (story) => story.guard.delay()),
    'left',
  )
  assert.equal(
    verdictAfter(0, (story) => story.time.advance(5_000)),
    'left',
  )
})

test('a write that is read after a stall is as old as the stall, also if its node is cut off later', () => {
  const story = new Story()
  const stalledMs = story.time.monotonicMs() + tickMs
  story.time.advance(1_000)
  story.run(2 * tickMs)
  story.read()
  story.hasLeft = true
  assert.equal(story.guard.lateSinceMs(story.time.monotonicMs()), stalledMs)
  story.guard.delay()
  assert.equal(story.guard.lateSinceMs(story.time.monotonicMs()), stalledMs)
  story.run(tickMs, [0])
  assert.equal(story.guard.lateSinceMs(story.time.monotonicMs()), stalledMs)
  story.read()
  assert.equal(
    story.guard.lateSinceMs(story.time.monotonicMs()),
    undefined,
    'a partition may have held these bytes',
  )
})

test('a write does not outlast a partition that may have hidden the close of its client', () => {
  const story = new Story()
  story.read()
  story.run(3_000, [0])
  story.run(tickMs)
  assert.equal(story.check(), 'unseen')
})

test('a write may wait for peers that were already down when it was read', async () => {
  const story = new Story()
  story.run(1_000, [0])
  story.read()
  story.run(3_000, [0])
  assert.equal(story.check(), 'wait')
  await story.guard.inputRead()
  assert.equal(story.check(), 'start')
})

test('a write that was read during an isolation does not outlast it by half a second', () => {
  const verdictAfter = (isolatedMs: number, healedMs: number): Verdict => {
    const story = new Story()
    story.run(1_000, [0], true)
    story.read()
    story.run(isolatedMs, [0], true)
    story.run(healedMs)
    const verdict = story.check()
    assert.equal(story.guard.mayHaveLeftUnseen(story.time.monotonicMs()), verdict === 'unseen')
    return verdict
  }
  assert.equal(verdictAfter(300, 0), 'wait')
  assert.equal(verdictAfter(300, 1_000), 'wait')
  assert.equal(verdictAfter(500, 0), 'unseen')
  assert.equal(verdictAfter(500, 1_000), 'unseen')
})

test('a connection that was heard during an isolation may deliver an abandoned write after it, and not before', () => {
  const verdictAfter = (healedMs: number): Verdict => {
    const story = new Story()
    story.run(1_000, [0], true)
    story.guard = story.connect()
    story.run(3_000, [0], true)
    story.run(healedMs)
    story.read()
    story.hasLeft = true
    return story.check()
  }
  assert.equal(verdictAfter(0), 'start')
  assert.equal(verdictAfter(1_000), 'left')
})

test('a group that stays offline does not hide a partition', () => {
  const story = new Story()
  story.run(1_000, [7])
  story.read()
  story.run(3_000, [0, 7])
  assert.equal(story.check(), 'unseen')
})

test('after a partition, an old connection may deliver an abandoned write for as long again', () => {
  const verdictAfter = (healedMs: number, isNew: boolean): Verdict => {
    const story = new Story()
    story.run(10_000, [0])
    story.run(healedMs)
    if (isNew) story.guard = story.connect()
    story.read()
    story.hasLeft = true
    return story.check()
  }
  assert.equal(verdictAfter(9_000, false), 'left')
  assert.equal(verdictAfter(9_000, true), 'start')
  assert.equal(verdictAfter(20_000, false), 'start')
})

test('the first segment after a partition does not vouch for the requests that have waited through it', () => {
  const story = new Story()
  story.read()
  story.run(3_000, [0])
  story.run(tickMs)
  story.read(false)
  assert.equal(story.check(), 'unseen')
})

test('the first write after a partition waits for the close that TCP retransmits later', async () => {
  const story = new Story()
  story.run(3_000, [0])
  story.run(tickMs)
  story.read()
  assert.equal(story.check(), 'wait')
  const verdict = story.guard.inputRead().then(() => story.check())
  for (let turn = 0; turn < 10; turn++) await story.time.yieldTurn()
  story.run(200)
  story.hasLeft = true
  story.run(200)
  assert.equal(await verdict, 'left')
})

test('a call from the same process outlasts a partition', async () => {
  const story = new Story()
  story.guard = WriteGuard.ofLocalCall(story.time, () => false)
  story.run(3_000, [0])
  assert.equal(story.check(), 'wait')
  await story.guard.inputRead()
  assert.equal(story.check(), 'start')
})

test('a call is as old as its arrival, not as its guard', () => {
  const story = new Story()
  story.guard = WriteGuard.ofCall(story.time, { hasLeft: () => true }, 800)
  assert.equal(story.check(), 'left')
})

test('after a stall, a call waits for the backlog of its connection, which may cancel it', async () => {
  const story = new Story()
  story.time.advance(1_000)
  let slices = 10
  story.guard = WriteGuard.ofCall(story.time, {
    hasLeft: () => slices === 0,
    hasUnparsedInput: () => --slices > 0,
  })
  assert.equal(story.check(), 'wait')
  await story.guard.inputRead()
  assert.equal(story.check(), 'left')
})

test('after a partition, the first calls on an old connection wait for its close, and no others do', async () => {
  const story = new Story()
  const connect = (): Caller => ({
    hasLeft: () => story.hasLeft,
    history: { calledMs: story.time.monotonicMs(), retransmittedByMs: 0 },
  })
  /** The client closes 200 ms after its calls have arrived. */
  const verdictsOn = async (caller: Caller): Promise<Verdict[]> => {
    story.hasLeft = false
    const verdicts = [1, 2].map(async () => {
      const guard = WriteGuard.ofCall(story.time, caller)
      if (guard.check(story.time.monotonicMs()) === 'wait') await guard.inputRead()
      return guard.check(story.time.monotonicMs())
    })
    for (let turn = 0; turn < 10; turn++) await story.time.yieldTurn()
    story.run(200)
    story.hasLeft = true
    story.run(200)
    return await Promise.all(verdicts)
  }
  const old = connect()
  story.run(3_000, [0])
  story.run(tickMs)
  assert.deepEqual(await verdictsOn(old), ['left', 'left'])
  assert.deepEqual(await verdictsOn(old), ['start', 'start'])
  assert.deepEqual(await verdictsOn(connect()), ['start', 'start'])
})

test('a single node serves every write that it has read, as Redis does', () => {
  const story = new Story()
  story.outages.isAlone = true
  story.time.advance(5_000)
  story.read()
  story.hasLeft = true
  assert.equal(story.check(), 'start')
})
