import assert from 'node:assert/strict'
import test from 'node:test'
import { QuorateError } from '../../../base/util/index.ts'
import { SharePartition } from '../../share-groups/index.ts'
import type { PlacedShare } from '../../state/index.ts'
import type { BindingSettings } from '../changes/logged-settings.ts'
import { Traffic } from '../partitions/traffic.ts'
import { Backlogs } from './backlogs.ts'
import type { Place } from './committed-offsets.ts'

const minuteMs = 60_000
const topic = { name: 'orders', id: 'a', partitions: [1], configuration: {} }
const segment = { baseOffset: 0, endOffset: 100, bytes: 1_000, maxTimestamp: 0, appendedMs: 0 }

/** A partition with 100 records of 10 bytes, and groups that have committed something. The group clock stands still. */
class Setup {
  nowMs = 0
  startOffset = 0
  stableOffset = 100
  readonly offsets: Place[] = []
  readonly shares: PlacedShare[] = []
  readonly traffic = new Traffic()
  /** The terms to which the trims were tied. */
  readonly terms: unknown[] = []
  bind = async (): Promise<BindingSettings> => ({ configurationOf: () => topic.configuration })
  readonly backlogs = this.restart()

  /** A new leader knows only what is in the log. */
  restart(): Backlogs {
    const { offsets, traffic } = this
    const state = () => ({
      startOffset: this.startOffset,
      endOffset: 100,
      stableOffset: this.stableOffset,
      segments: [segment],
      epochs: [],
    })
    return new Backlogs({
      time: { monotonicMs: () => this.nowMs },
      traffic,
      committed: { placesIn: () => offsets, confirm: async () => undefined },
      settings: { bind: () => this.bind() },
      leaderOf: () => ({
        number: 1,
        term: 3,
        catchUp: async () => undefined,
        partition: state,
        log: { sharesIn: () => this.shares },
        propose: async (command, _kind, _timeoutMs, term) => {
          this.terms.push(term)
          if (command.kind === 'trim') this.startOffset = command.trims[0]?.startOffset ?? 0
          return {} as never
        },
      }),
    })
  }

  commit(group: string, offset: number, minutesAgo = 0): void {
    const others = this.offsets.splice(0).filter((each) => each.group !== group)
    this.offsets.push(...others, {
      group,
      offset,
      commit: {},
      ageMs: minutesAgo * minuteMs,
    })
  }

  bytes(backlogs = this.backlogs): number {
    this.nowMs += 1_000
    return backlogs.bytes(topic, 0)
  }
}

test('the slowest group counts while it commits', () => {
  const setup = new Setup()
  assert.equal(setup.bytes(), 0)
  setup.commit('slow', 10)
  setup.commit('fast', 90)
  assert.equal(setup.bytes(), 900)
  setup.nowMs += 9 * minuteMs
  setup.commit('fast', 95)
  assert.equal(setup.bytes(), 900)
  setup.nowMs += minuteMs
  assert.equal(setup.bytes(), 50)
  setup.commit('slow', 10)
  assert.equal(setup.bytes(), 900, 'the group is back')
})

test('a group that stopped long ago does not stop the producers of a new leader', () => {
  const setup = new Setup()
  setup.commit('dead', 10, 30)
  setup.commit('slow', 50, 5)
  assert.equal(setup.bytes(setup.restart()), 500)
})

test('a group that had nothing to read has its full time when there are records again', () => {
  const setup = new Setup()
  setup.stableOffset = 50
  setup.commit('idle', 50, 30)
  assert.equal(setup.bytes(), 0)
  setup.stableOffset = 100
  setup.nowMs += 9 * minuteMs
  assert.equal(setup.bytes(), 500)
  setup.nowMs += minuteMs
  assert.equal(setup.bytes(), 0)
})

test('a share group counts with its first record that is not done', () => {
  const setup = new Setup()
  const limits = { lockMs: 1_000, deliveriesMax: 5, openMax: 100, retryDelayMs: 0, hasDeadLetters: false }
  const acknowledge = (offset: number) => {
    const state = new SharePartition(offset, limits).encode()
    setup.shares.splice(0, 1, { partition: 'a-0', group: 'workers', version: offset, state })
  }
  acknowledge(20)
  setup.commit('fast', 90)
  assert.equal(setup.bytes(), 800)
  setup.nowMs += 9 * minuteMs
  acknowledge(30)
  setup.nowMs += 9 * minuteMs
  assert.equal(setup.bytes(), 700)
  setup.nowMs += 10 * minuteMs
  assert.equal(setup.bytes(), 0, 'both groups have stopped')
})

test('what no group has committed is counted when it is dropped', async () => {
  const setup = new Setup()
  setup.commit('slow', 5)
  assert.equal(setup.bytes(), 950)
  setup.commit('slow', 10)
  await Promise.all([setup.backlogs.drop(topic, 0, 200, 1_000), setup.backlogs.drop(topic, 0, 200, 1_000)])
  assert.equal(setup.startOffset, 80)
  assert.equal(setup.traffic.topics.get('orders')?.recordsDropped, 70)
})

test('nothing is dropped by settings that were replaced or are not known, nor in another term', async () => {
  const setup = new Setup()
  const { bind } = setup
  const startAfter = async (settings: typeof bind): Promise<number> => {
    setup.bind = settings
    await setup.backlogs.drop(topic, 0, 200, 1_000)
    return setup.startOffset
  }
  setup.commit('slow', 5)
  assert.equal(await startAfter(async () => ({ configurationOf: () => ({}) })), 0)
  assert.equal(await startAfter(() => Promise.reject(new QuorateError('timeout', 'the core is down'))), 0)
  assert.equal(await startAfter(() => assert.fail('the next batch does not wait again')), 0)
  setup.nowMs += 5_000
  assert.deepEqual([await startAfter(bind), setup.terms], [80, [3]])
})
