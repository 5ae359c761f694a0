import assert from 'node:assert/strict'
import test from 'node:test'
import type { MemberView } from '../../etcd/codec/index.ts'
import { livenessCells, livenessOf } from './member-liveness.ts'

const seen: MemberView = {
  id: 5n,
  state: 'alive',
  stateSeconds: 119,
  suspicionHundredths: 4,
  startedMs: 1_700_000_000_000,
  entries: [{ name: 'zone', value: 'north' }],
}

test('the state of a member is told in words, with a time that is short enough to read', () => {
  const state = (change: Partial<MemberView>): unknown => livenessCells({ ...seen, ...change }, 7n)[0]
  assert.deepEqual(livenessCells(seen, 5n), ['alive for 119 s, coordinates', '0.0', 'north'])
  assert.equal(state({ stateSeconds: 120 }), 'alive for 2 min')
  assert.equal(state({ state: 'suspected', stateSeconds: 4 }), 'no answer for 4 s')
  assert.equal(state({ state: 'left', stateSeconds: 7_200 }), 'stopped 2 h ago')
  assert.equal(state({ state: 'failed', stateSeconds: 500_000 }), 'failed 5 days ago')
  assert.deepEqual(livenessCells(undefined, 5n), ['not seen yet', undefined, undefined])
  assert.deepEqual(livenessOf(seen), {
    state: 'alive',
    stateSeconds: 119,
    suspicion: 0.04,
    started: '2023-11-14T22:13:20.000Z',
    tells: { zone: 'north' },
  })
})
