// A long command is paused between turns. Whatever happens meanwhile must see the state before it.
import assert from 'node:assert/strict'
import test from 'node:test'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { finish, isSteps, type Steps, utf8Encode } from '../../base/util/index.ts'
import { encodeCommand } from './command-codec.ts'
import type { Applied, PutOperation, RangeResult, WatchStream, WriteCommand } from './contract.ts'
import type { ConsistentCore } from './core.ts'
import { everyKey, plainRange } from './range.ts'

const lease = 7n
const deleteAll = { kind: 'deleteRange', ...everyKey, previous: false } as const
const longCommands: Readonly<Record<string, WriteCommand>> = {
  delete: deleteAll,
  revoke: { kind: 'leaseRevoke', id: lease, expired: false },
  transaction: { kind: 'transaction', compare: [], success: [deleteAll], failure: [] },
}

function put(key: string): PutOperation {
  const flags = { previous: false, ignoreValue: false, ignoreLease: false }
  return { kind: 'put', key: utf8Encode(key), value: utf8Encode(key), lease, ...flags }
}

function entryOf(core: ConsistentCore, write: WriteCommand): Parameters<ConsistentCore['apply']>[0] {
  return {
    index: core.appliedIndex + 1,
    term: 1,
    timeMs: 0,
    command: encodeCommand({ session: undefined, write }),
  }
}

function coreWith(keyCount: number): ConsistentCore {
  const core = openTestCore()
  core.apply(entryOf(core, { kind: 'leaseGrant', id: lease, ttlSeconds: 10 }))
  for (let i = 0; i < keyCount; i++) core.apply(entryOf(core, put(`key ${i}`)))
  return core
}

function begin(core: ConsistentCore, write: WriteCommand): Steps<Applied> {
  const steps = core.applyInSteps(entryOf(core, write))
  assert.ok(isSteps(steps))
  return steps
}

function watchAll(core: ConsistentCore, startRevision: number): WatchStream {
  const stream = core.openWatchStream(() => undefined)
  const flags = { previous: false, noPut: false, noDelete: false, progressNotify: false, fragment: false }
  stream.create({ ...everyKey, ...flags, startRevision, watchId: 0 })
  return stream
}

/** The number of deletions in each response that the stream has now. */
function deletions(core: ConsistentCore, stream: WatchStream): number[] {
  const counts: number[] = []
  for (let round = 0; round < 2; round++) {
    for (let output = stream.next(1e6); output !== undefined; output = stream.next(1e6)) {
      if (output.kind === 'events') counts.push(output.events.filter(({ kind }) => kind === 'delete').length)
    }
    while (core.maintain());
  }
  return counts.filter((count) => count > 0)
}

function shownBy(core: ConsistentCore): unknown {
  const { appliedIndex, digest, revision } = core
  return { appliedIndex, digest, revision, range: finish(core.range(plainRange(everyKey))) }
}

for (const [name, write] of Object.entries(longCommands)) {
  test(`a paused ${name} is invisible, and ends as one that was not paused`, () => {
    const [core, twin] = [coreWith(5), coreWith(5)]
    const before = shownBy(core)
    const steps = begin(core, write)
    let pauses = 0
    let step = steps.next()
    for (; step.done !== true; step = steps.next()) {
      pauses++
      assert.deepEqual(shownBy(core), before)
      assert.equal(core.takeBatch(), undefined)
    }
    assert.ok(pauses >= 4, `${pauses} pauses`)
    assert.deepEqual(step.value, twin.apply(entryOf(twin, write)))
    assert.deepEqual(shownBy(core), shownBy(twin))
    assert.deepEqual(core.takeBatch(), twin.takeBatch())
  })

  test(`watchers get all of a paused ${name} at its end, whenever they began`, () => {
    const core = coreWith(5)
    const streams = [watchAll(core, 0)]
    const steps = begin(core, write)
    while (steps.next().done !== true) {
      streams.push(watchAll(core, 0), watchAll(core, 2), watchAll(core, core.revision + 1))
      for (const stream of streams) assert.deepEqual(deletions(core, stream), [])
    }
    for (const stream of streams) assert.deepEqual(deletions(core, stream), [5])
  })
}

test('a count that is itself paused does not see the later steps of a command', () => {
  const keyCount = 5_000
  const core = coreWith(keyCount)
  const steps = begin(core, deleteAll)
  for (let i = 0; i < keyCount / 2; i++) steps.next()
  const count = core.range({ ...plainRange(everyKey), countOnly: true })
  assert.equal(count.next().done, false)
  finish(steps)
  assert.equal((finish(count) as RangeResult).count, keyCount)
})

test('a snapshot replaces a paused command, and watchers go on from the snapshot', () => {
  const [core, leader] = [coreWith(5), coreWith(5)]
  const stream = watchAll(core, 0)
  begin(core, deleteAll).next()
  leader.apply(entryOf(leader, deleteAll))
  const source = leader.openSnapshot()
  const sink = core.beginRestore()
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) sink.write(chunk)
  sink.finish()
  assert.deepEqual(shownBy(core), shownBy(leader))
  assert.deepEqual(deletions(core, stream), [5])
})
