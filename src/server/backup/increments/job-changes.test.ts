import assert from 'node:assert/strict'
import test from 'node:test'
import { JobCore, tableOf } from '../../../../test/support/job-core.ts'
import { memorySpool } from '../../../../test/support/memory-spool.ts'
import { ByteWriter, SeededRandom } from '../../../base/util/index.ts'
import type { JobTableRow } from '../../../etcd/mvcc/index.ts'
import { type Frame, writeFrame } from './frames.ts'
import { JobChanges } from './job-changes.ts'
import { replayedJobs, sortedJobRows } from './job-replay.ts'
import { Replay } from './replay.ts'

class Story {
  readonly jobs = new JobCore()
  readonly replay = new Replay(memorySpool())
  changes: JobChanges
  base: readonly JobTableRow[] = []

  constructor(bytesMax?: number) {
    this.changes = new JobChanges(this.jobs.core, bytesMax)
  }

  /** `meanwhile` runs at each pause. The replay must then have the table of the cut. */
  increment({ meanwhile = (): void => undefined, isForked = false } = {}): Frame[] {
    const frames: Frame[] = []
    const take = (more: Iterable<Frame | undefined>): void => {
      for (const frame of more) frame === undefined ? meanwhile() : frames.push(frame)
    }
    take(this.changes.catchUp(isForked))
    const [cut, table] = [this.changes.cut(), this.jobs.table()]
    take(cut)
    this.changes.saved()
    const writer = new ByteWriter()
    for (const frame of frames) writeFrame(writer, frame)
    this.replay.add(writer.copy())
    assert.deepEqual(tableOf(replayedJobs(this.replay, { jobRows: () => this.base })), table)
    return frames
  }

  cancel(id: string): void {
    this.jobs.write({ kind: 'cancel', cancel: { queue: 'mail', id } })
  }
}

const restarts = (frames: readonly Frame[]): boolean => frames.some(({ kind }) => kind === 'restart')

test('an increment has nothing while no job changes, and only the changes otherwise', () => {
  const story = new Story()
  assert.deepEqual(story.increment(), [])
  story.jobs.add('mail', 'large', { data: new Uint8Array(50_000) })
  story.increment()
  assert.deepEqual(story.increment(), [])
  story.jobs.add('mail', 'small')
  const [frame, other] = story.increment()
  assert.deepEqual([frame?.kind, other], ['jobs', undefined])
  assert.ok((frame?.bytes.length ?? 0) < 1_000)
})

test('a job that came and went between two increments is gone, although the base has it', () => {
  const story = new Story()
  story.jobs.add('mail', 'old')
  story.changes.begin()
  story.jobs.add('mail', 'brief')
  story.base = story.jobs.rows().reverse()
  story.cancel('brief')
  assert.ok(!restarts(story.increment()))
})

test('an increment that is repeated has the changes of its failed attempt', () => {
  const story = new Story()
  story.increment()
  for (const id of ['a', 'b']) story.jobs.add('mail', id)
  story.changes.cut()
  story.cancel('a')
  assert.ok(!restarts(story.increment()))
})

test('a new source, an overflow, a snapshot, a fork and a failed restart each restart the series', () => {
  const story = new Story(20_000)
  story.increment()
  const causes = [
    () => {
      story.changes.close()
      story.changes = new JobChanges(story.jobs.core, 20_000)
    },
    () => story.jobs.add('mail', 'large', { data: new Uint8Array(20_000) }),
    () => {
      const other = new JobCore()
      other.add('other', 'installed')
      const [source, sink] = [other.core.openSnapshot(), story.jobs.core.beginRestore()]
      for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) sink.write(chunk)
      sink.finish()
    },
    () => void [...story.changes.catchUp(true)],
  ]
  for (const [at, cause] of causes.entries()) {
    story.jobs.add('mail', `job ${at}`)
    assert.ok(!restarts(story.increment()))
    story.cancel(`job ${at}`)
    cause()
    assert.ok(restarts(story.increment()), `cause ${at}`)
  }
  assert.ok(restarts(story.increment({ isForked: true })))
})

test('a restart reads a table that changes by more than the tracker holds, and ends at the cut', () => {
  const story = new Story(20_000)
  for (let at = 0; at < 100; at++) story.jobs.add('mail', `job ${at}`, { data: new Uint8Array(10_000) })
  let count = 0
  story.increment({
    meanwhile: () => {
      assert.ok(count < 200, 'the slices end although jobs are added')
      story.cancel(`job ${(37 * count++) % 100}`)
      story.jobs.add('mail', `new ${count}`, { data: new Uint8Array(3_000) })
    },
  })
  assert.ok(count > 20)
  assert.ok(!restarts(story.increment()))
})

test('an overflow before the cut fails the attempt', () => {
  const story = new Story(1_000)
  story.increment()
  story.jobs.add('mail', 'large', { data: new Uint8Array(1_000) })
  assert.throws(() => story.changes.cut(), { code: 'overloaded' })
})

test('a sort in many runs gives the last row of each key, and leaves nothing in the spool', () => {
  const random = new SeededRandom(1)
  for (const bytesMax of [1, 3_000, 20_000, 1e9]) {
    const changes = Array.from({ length: 500 }, (_, at) => ({
      key: Uint8Array.of(random.between(0, 100)),
      value: random.chance(0.3) ? undefined : new Uint8Array(at % 3).fill(at),
    }))
    const last = new Map(changes.map((change) => [change.key[0], change]))
    const expected = tableOf(
      last.values().flatMap(({ key, value }) => (value ? [{ key, value }] : [])),
    ).sort()
    const spool = memorySpool()
    assert.deepEqual(tableOf(sortedJobRows(changes, spool, bytesMax)), expected)
    assert.deepEqual([...spool.read('jobs/run/0')], [])
  }
})
