import assert from 'node:assert/strict'
import test from 'node:test'
import type { Replica } from '../partitions/group-access.ts'
import { awaitEnded } from './backup-moment.ts'

test('a transaction has not ended just because a snapshot is replacing the state that had it', async () => {
  const log = { appliedIndex: 7, transaction: () => undefined }
  const waitApplied = async (hasEnded: () => boolean): Promise<void> => {
    log.appliedIndex = 0
    assert.equal(hasEnded(), false)
    log.appliedIndex = 9
    assert.equal(hasEnded(), true)
  }
  await awaitEnded({ log, waitApplied } as unknown as Replica, [['transfer', 5]], 1_000)
})
