import assert from 'node:assert/strict'
import test from 'node:test'
import { unlimitedBudget } from '../../../base/io/index.ts'
import { FetchMemory } from './fetch-memory.ts'

test('reads that need no wait give other work a turn after 8 MiB', async () => {
  const memory = new FetchMemory(unlimitedBudget)
  const batch = new Uint8Array(3 * 1024 * 1024)
  const events: string[] = []
  const time = { yieldBulkTurn: async () => void events.push('turn') }
  for (let i = 0; i < 7; i++) {
    await memory.read(time, async () => {
      events.push('read')
      return [batch]
    })
  }
  assert.equal(events.join(' '), 'read read read turn read read read turn read')
})
