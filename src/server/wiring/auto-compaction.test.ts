import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime } from '../../../test/support/etcd-api.ts'
import { silentLogger } from '../../base/io/index.ts'
import { AutoCompaction } from './auto-compaction.ts'
import type { CompactionPolicy } from './contract.ts'

const minuteMs = 60_000

/** A leader that creates one revision per minute and records the compactions. */
class Leader {
  readonly time = new ManualTime()
  readonly compacted: number[] = []
  isLeader = true
  #compactRevision = 0
  readonly compaction: AutoCompaction

  constructor(policy: CompactionPolicy, compact?: () => Promise<void>) {
    this.compaction = new AutoCompaction({
      policy,
      time: this.time,
      logger: silentLogger,
      isLeader: () => this.isLeader,
      revision: () => Math.floor(this.time.monotonicMs() / minuteMs) + 1,
      compactRevision: () => this.#compactRevision,
      compact: async (revision) => {
        this.compacted.push(revision)
        this.#compactRevision = revision
        await compact?.()
      },
    })
  }
}

test('periodic mode removes what is older than the retention, ten times per retention', async () => {
  const leader = new Leader({ kind: 'periodic', retentionMs: 60 * minuteMs })
  await leader.time.advance(65 * minuteMs)
  assert.deepEqual(leader.compacted, [], 'the first sample is not an hour old yet')
  await leader.time.advance(12 * minuteMs)
  assert.deepEqual(leader.compacted, [7, 13])
  leader.isLeader = false
  await leader.time.advance(120 * minuteMs)
  assert.deepEqual(leader.compacted, [7, 13], 'only the leader compacts')
  leader.isLeader = true
  await leader.time.advance(6 * minuteMs)
  assert.deepEqual(leader.compacted, [7, 13, 139], 'a new leader has samples from its time as a follower')
})

test('revision mode keeps the newest revisions, and runs every five minutes', async () => {
  const leader = new Leader({ kind: 'revision', retention: 10 })
  await leader.time.advance(21 * minuteMs)
  assert.deepEqual(leader.compacted, [1, 6, 11])
})

test('no timer is left after stop, even if a compaction was running', async () => {
  let finish = (): void => undefined
  const slow = (): Promise<void> =>
    new Promise((resolve) => {
      finish = resolve
    })
  const leader = new Leader({ kind: 'periodic', retentionMs: 1 }, slow)
  await leader.time.advance(2 * minuteMs)
  assert.equal(leader.compacted.length, 1)
  leader.compaction.stop()
  finish()
  await leader.time.advance(minuteMs)
  assert.deepEqual([leader.time.timers, leader.compacted.length], [0, 1])
})
