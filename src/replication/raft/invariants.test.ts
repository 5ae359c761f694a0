import assert from 'node:assert/strict'
import test from 'node:test'
import type { RaftView } from './contract.ts'
import { checkCommitted } from './invariants.ts'

/** Checks a restarted follower whose entries 1 and 3 are configurations. An undefined chain checksum is unknown. */
function checkBeside(committedChains: readonly (number | undefined)[]): void {
  const chains = [11, 12, 13]
  const follower = {
    id: 1n,
    role: 'follower',
    commitIndex: 0,
    lastIndex: chains.length,
    configurations: [{ index: 1 }, { index: 3 }],
    endAt: (index: number) => ({ index, term: 1, chain: chains[index - 1] }),
  }
  checkCommitted(follower as unknown as RaftView, {
    lastIndex: committedChains.length,
    chainAt: (index) => committedChains[index - 1],
    lastIndexBefore: () => 0,
  })
}

test('a configuration counts as committed if it or a later entry equals the committed one', () => {
  assert.doesNotThrow(() => checkBeside([11]))
  assert.doesNotThrow(() => checkBeside([undefined, 12]))
})

test('two configurations without that proof are a violation', () => {
  for (const chains of [[], [21], [21, 22, 23], [undefined, 22], [undefined, undefined]])
    assert.throws(() => checkBeside(chains), /at most one uncommitted configuration/)
})
