import assert from 'node:assert/strict'
import test from 'node:test'
import type { NodeId } from '../../../base/util/index.ts'
import { defaultGroupLimits } from '../contract/options.ts'
import { LeadershipTransfer, type LeadershipTransferOptions } from './leadership-transfer.ts'

const timeoutTicks = defaultGroupLimits.electionTicks

/** A leader with entries up to 100, of which 90 are committed. `attempts` has the ticks at which it was asked to hand over. */
function leaderWith(matches: ReadonlyMap<NodeId, number>): {
  readonly attempts: string[]
  tick(preferred: NodeId, count: number): void
} {
  const attempts: string[] = []
  let ticks = 0
  const raft = {
    id: 1n,
    lastIndex: 100,
    commitIndex: 90,
    progress: () => new Map([...matches].map(([id, match]) => [id, { match, silentTicks: 0 }])),
    transferLeadership: (to: NodeId) => attempts.push(`${to} at ${ticks / timeoutTicks}`),
  }
  const options = { raft, limits: defaultGroupLimits } as unknown as LeadershipTransferOptions
  const transfer = new LeadershipTransfer(options)
  const tick = (preferred: NodeId, count: number): void => {
    for (let i = 0; i < count; i++) {
      ticks++
      transfer.tickTowards(preferred)
    }
  }
  return { attempts, tick }
}

test('under load, a node with all committed entries can take over, and one without them cannot', () => {
  const leader = leaderWith(
    new Map([
      [2n, 90],
      [3n, 89],
    ]),
  )
  leader.tick(3n, 5 * timeoutTicks)
  assert.deepEqual(leader.attempts, [])
  leader.tick(2n, 1)
  assert.equal(leader.attempts.length, 1)
})

test('a node that cannot keep the leadership gets it ever more rarely, and that does not delay another one', () => {
  const leader = leaderWith(
    new Map([
      [2n, 100],
      [3n, 100],
    ]),
  )
  leader.tick(2n, 30 * timeoutTicks)
  assert.deepEqual(leader.attempts, ['2 at 2', '2 at 6', '2 at 14', '2 at 30'])
  leader.tick(3n, 2 * timeoutTicks)
  assert.equal(leader.attempts.at(-1), '3 at 32')
})
