import assert from 'node:assert/strict'
import test from 'node:test'
import type { Logger, Time } from '../../base/io/index.ts'
import { renameGate } from './rename-gate.ts'

test('a leader renames nothing until all nodes know how, and asks them only now and then', async () => {
  let [nowMs, version, askedCount] = [0, 5, 0]
  const turn = Promise.resolve()
  const mayRename = renameGate({
    clusterVersion: { has: (wanted) => version >= wanted, reach: async () => ++askedCount < 0 },
    time: { monotonicMs: () => nowMs, yieldTurn: () => turn } as Time,
    logger: {} as Logger,
  })
  for (nowMs of [0, 10, 4_000, 6_000]) assert.equal(mayRename(), false)
  await turn
  assert.equal(askedCount, 2)
  version = 6
  assert.equal(mayRename(), true)
})
