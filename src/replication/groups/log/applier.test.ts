import assert from 'node:assert/strict'
import test from 'node:test'
import type { Time } from '../../../base/io/index.ts'
import type { Steps } from '../../../base/util/index.ts'
import { type Entry, type EntryId, entryKind } from '../../raft/index.ts'
import { defaultGroupLimits } from '../contract/options.ts'
import { ApplyPauses } from '../host/apply-pauses.ts'
import { Applier } from './applier.ts'
import { encodeEnvelope } from './proposals.ts'

const incarnation = { high: 1, low: 2 }
const endAt = (index: number): EntryId => ({ index, term: 1, chain: index })

/** An applier with a state machine that only counts entries. `commit` adds committed and durable entries. */
class Fixture {
  readonly applier: Applier<string>
  /** The calls to the other parts, in order. */
  readonly calls: string[] = []
  readonly host = { appliedBytes: 0, pauses: new ApplyPauses(defaultGroupLimits) }
  appliedIndex = 0
  pendingOperations = 0
  bytesPerOperation = 0
  raftIndex = 0
  hasInstall = false
  nowMs = 0
  /** Time that passes with each look at the clock. */
  msPerLook = 0
  /** Steps of each command. Each adds an operation for the store. */
  stepCount = 0
  #lastIndex = 0

  constructor() {
    const fixture = this
    this.applier = new Applier<string>({
      raft: {
        get appliedIndex() {
          return fixture.raftIndex
        },
        get durableIndex() {
          return fixture.#lastIndex
        },
        applied: (index) => {
          this.raftIndex = index
          this.calls.push(`raft ${index}`)
        },
      },
      time: { monotonicMs: () => this.#look(), yieldTurn: () => Promise.resolve() } as unknown as Time,
      limits: { pendingOperationsMax: 3, pendingBytesMax: 100 },
      machine: {
        get appliedIndex() {
          return fixture.appliedIndex
        },
        get pending() {
          const { pendingOperations: operations, bytesPerOperation } = fixture
          return { operations, bytes: operations * bytesPerOperation }
        },
        apply: () => assert.fail('applyInSteps replaces apply'),
        applyInSteps: ({ index }) => (this.stepCount > 0 ? this.#steps(index) : this.#finish(index)),
        applyNothing: ({ index }) => this.#moveTo(index),
      },
      members: { apply: ({ index }) => this.calls.push(`members ${index}`) },
      proposals: { applied: ({ sequence }, result) => this.calls.push(`answer ${sequence}: ${result}`) },
      storage: {
        get hasInstall() {
          return fixture.hasInstall
        },
      },
      appliedEnd: endAt(0),
      host: this.host,
      comparison: { isDamaged: false, applied: (index) => this.calls.push(`compare ${index}`) },
    })
  }

  commit(...kinds: Entry['kind'][]): void {
    for (const kind of kinds) {
      this.#lastIndex++
      const index = this.#lastIndex
      const payload = payloadOf(kind, index)
      this.applier.committed({ index, term: 1, chain: index, kind, payload, payloadChecksum: 0 })
    }
  }

  *#steps(index: number): Steps<string> {
    for (let i = 0; i < this.stepCount; i++) {
      this.pendingOperations++
      yield
    }
    return this.#finish(index)
  }

  #finish(index: number): string {
    this.#moveTo(index)
    this.pendingOperations++
    return `result ${index}`
  }

  #moveTo(index: number): void {
    assert.equal(index, this.appliedIndex + 1)
    this.appliedIndex = index
  }

  #look(): number {
    this.nowMs += this.msPerLook
    return this.nowMs
  }
}

function payloadOf(kind: Entry['kind'], index: number): Uint8Array {
  const command = new Uint8Array(0)
  if (kind !== entryKind.command) return command
  return encodeEnvelope({ timeMs: 0, incarnation, sequence: index * 10, command })
}

test('committed entries are applied in order by their kind, and raft is notified once per slice', () => {
  const fixture = new Fixture()
  assert.equal(fixture.applier.applySlice(), false)
  fixture.commit(entryKind.noop, entryKind.command, entryKind.configuration)
  assert.equal(fixture.applier.hasWork, true)
  assert.equal(fixture.applier.applySlice(), true)
  assert.deepEqual(fixture.calls, ['answer 20: result 2', 'members 3', 'raft 3'])
  assert.deepEqual([fixture.applier.appliedBytes, fixture.host.appliedBytes], [25, 25])
  assert.deepEqual(fixture.applier.appliedEnd, endAt(3))
  assert.deepEqual([fixture.applier.hasWork, fixture.applier.applySlice()], [false, false])
})

test('nothing is applied while the store is too many operations behind', () => {
  const fixture = new Fixture()
  fixture.commit(...new Array<Entry['kind']>(5).fill(entryKind.command))
  fixture.applier.applySlice()
  assert.deepEqual(
    [fixture.appliedIndex, fixture.applier.hasWork, fixture.applier.applySlice()],
    [3, false, false],
  )
  fixture.pendingOperations = 1
  assert.equal(fixture.applier.hasWork, true)
  fixture.applier.applySlice()
  assert.equal(fixture.appliedIndex, 5)
})

test('nothing is applied while the store is too many bytes behind', () => {
  const fixture = new Fixture()
  fixture.bytesPerOperation = 50
  fixture.commit(...new Array<Entry['kind']>(5).fill(entryKind.command))
  fixture.applier.applySlice()
  assert.deepEqual([fixture.appliedIndex, fixture.applier.hasWork], [2, false])
})

test('a long slice ends early, and the next one continues after it', () => {
  const fixture = new Fixture()
  fixture.msPerLook = 2
  fixture.commit(...new Array<Entry['kind']>(100).fill(entryKind.noop))
  assert.equal(fixture.applier.applySlice(), true)
  const first = fixture.appliedIndex
  assert.ok(first > 0 && first < 100, String(first))
  assert.equal(fixture.applier.hasWork, true)
  while (fixture.applier.applySlice()) assert.equal(fixture.raftIndex, fixture.appliedIndex)
  assert.equal(fixture.appliedIndex, 100)
})

test('a slice ends after one heavy entry', () => {
  const fixture = new Fixture()
  fixture.msPerLook = 50
  fixture.commit(entryKind.command, entryKind.command)
  fixture.applier.applySlice()
  assert.deepEqual([fixture.appliedIndex, fixture.applier.hasWork], [1, true])
})

test('the state is compared at every 1,024th index', () => {
  const fixture = new Fixture()
  fixture.commit(...new Array<Entry['kind']>(2_050).fill(entryKind.noop))
  while (fixture.applier.hasWork) fixture.applier.applySlice()
  const compared = fixture.calls.filter((call) => call.startsWith('compare'))
  assert.deepEqual(compared, ['compare 1024', 'compare 2048'])
})

test('entries that a snapshot contains are dropped, and later ones are applied', () => {
  const fixture = new Fixture()
  fixture.commit(entryKind.noop, entryKind.noop, entryKind.command)
  fixture.hasInstall = true
  fixture.appliedIndex = 2
  fixture.applier.replaced(endAt(2))
  assert.deepEqual(fixture.applier.appliedEnd, endAt(2))
  fixture.applier.applySlice()
  assert.deepEqual(fixture.calls, ['answer 30: result 3', 'raft 3'])
})

test('a lost state drops the waiting entries and keeps the applied index', () => {
  const fixture = new Fixture()
  fixture.commit(entryKind.noop)
  fixture.applier.applySlice()
  fixture.commit(entryKind.noop)
  fixture.applier.stateLost()
  assert.deepEqual([fixture.applier.hasWork, fixture.applier.appliedEnd], [false, endAt(1)])
})

test('state machine and raft must have the same applied index, unless a snapshot is about to replace the state', () => {
  const fixture = new Fixture()
  fixture.commit(entryKind.noop)
  fixture.raftIndex = 1
  assert.throws(() => fixture.applier.applySlice(), /the state machine and raft have the same applied index/)
  fixture.hasInstall = true
  assert.equal(fixture.applier.applySlice(), true)
  fixture.commit(entryKind.noop)
  fixture.appliedIndex = 0
  assert.throws(
    () => fixture.applier.applySlice(),
    /the state machine and the applier have the same applied index/,
  )
})

test('a long command takes many slices, also with the store far behind, and counts as applied at its end', async () => {
  const fixture = new Fixture()
  Object.assign(fixture, { stepCount: 200, msPerLook: 1 })
  fixture.commit(entryKind.command, entryKind.noop)
  assert.equal(fixture.applier.applySlice(), false)
  const ended = fixture.applier.pausedCommand()
  assert.ok(ended !== undefined)
  let slices = 1
  for (; !fixture.applier.applySlice(); slices++)
    assert.deepEqual([fixture.applier.hasWork, fixture.calls], [true, []])
  assert.ok(slices > 20, `${slices} slices`)
  assert.deepEqual([fixture.appliedIndex, fixture.raftIndex, fixture.calls.length], [1, 1, 2])
  assert.ok(fixture.host.pauses.graceMs(fixture.nowMs) > 200, 'leases get the time of the whole command')
  await ended
})

test('a snapshot abandons a paused command', async () => {
  const fixture = new Fixture()
  Object.assign(fixture, { stepCount: 200, msPerLook: 1 })
  fixture.commit(entryKind.command, entryKind.command)
  fixture.applier.applySlice()
  const ended = fixture.applier.pausedCommand()
  Object.assign(fixture, { stepCount: 0, appliedIndex: 1, raftIndex: 1, pendingOperations: 0 })
  fixture.applier.replaced(endAt(1))
  await ended
  fixture.applier.applySlice()
  assert.match(fixture.calls.join(), /^\w+ 20: result 2,raft 2$/)
})
