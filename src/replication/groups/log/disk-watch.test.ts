import assert from 'node:assert/strict'
import test from 'node:test'
import { DiskWatch } from './disk-watch.ts'

test('a disk is reported as hung after an election timeout, and its end with what the others have stored', () => {
  const reports: unknown[] = []
  const raft = { commitIndex: 7, durableIndex: 5, progress: () => new Map() }
  const storage = { ticksUnderWay: 0 }
  const disk = {
    reportHung: (_group: number, isHung: boolean, facts: Readonly<Record<string, number>>) =>
      reports.push({ isHung, ...facts }),
  }
  const watch = new DiskWatch({ group: 0, raft, storage, limits: { electionTicks: 3 }, disk })
  for (; storage.ticksUnderWay < 3; storage.ticksUnderWay++) watch.tick()
  assert.deepEqual(reports, [])
  watch.tick()
  assert.deepEqual(reports.splice(0), [{ isHung: true, stored: 7, durableIndex: 5 }])
  raft.durableIndex = 7
  storage.ticksUnderWay = 0
  watch.tick()
  assert.deepEqual(reports, [{ isHung: false, stored: 7, durableIndex: 7 }])
})
