import assert from 'node:assert/strict'
import test from 'node:test'
import { isQuorateError } from '../../base/util/index.ts'
import { askAboutLeases } from './lease-rpc.ts'
import type { EtcdNode } from './node.ts'

/** A leader of term 1 with one checkpointed lease. The entry that resets the checkpoint is committed in `entryTerm`. */
function leaderWith(entryTerm: number): EtcdNode {
  let nowMs = 0
  return {
    group: {
      isSettledLeader: true,
      term: 1,
      confirmLeadership: () => Promise.resolve(),
      propose: () => Promise.resolve({ term: entryTerm }),
    },
    core: { isCheckpointed: () => true, renewLease: () => 60 },
    time: {
      monotonicMs: () => nowMs,
      startTimer: (delayMs: number, callback: () => void) => {
        nowMs += delayMs
        queueMicrotask(callback)
        return { cancel: () => undefined }
      },
    },
  } as unknown as EtcdNode
}

test('a renewal is not confirmed if the next leader committed it', async () => {
  const ask = (entryTerm: number): Promise<unknown> =>
    askAboutLeases(leaderWith(entryTerm), 'renew', [7n], { timeoutMs: 200 })
  assert.deepEqual(await ask(1), [60])
  await assert.rejects(ask(2), (error) => isQuorateError(error, 'timeout'))
})
