import assert from 'node:assert/strict'
import test from 'node:test'
import type { NodeId } from '../../../base/util/index.ts'
import { defaultGroupLimits } from '../contract/options.ts'
import { LeadershipTransfer, type LeadershipTransferOptions } from './leadership-transfer.ts'

const timeoutTicks = defaultGroupLimits.electionTicks

/** A leader with entries up to 100, of which 90 are committed. `attempts` has the ticks at which it was asked to hand over. */
function leaderWith(
  matches: ReadonlyMap<NodeId, number>,
  more: Partial<LeadershipTransferOptions> = {},
): {
  readonly attempts: string[]
  tick(preferred: NodeId, count: number): void
} {
  const attempts: string[] = []
  let ticks = 0
  const raft = {
    id: 1n,
    configuration: { voters: [1n, ...matches.keys()] },
    lastIndex: 100,
    commitIndex: 90,
    progress: () => new Map([...matches].map(([id, match]) => [id, { match, silentTicks: 0 }])),
    transferLeadership: (to: NodeId) => attempts.push(`${to} at ${ticks / timeoutTicks}`),
  }
  const options = {
    raft,
    group: 2,
    limits: defaultGroupLimits,
    isShort: () => false,
    ...more,
  } as unknown as LeadershipTransferOptions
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

for (const [name, { short, preferred, behind = [], unserving = [], group = 2 }, expected] of [
  ['a short leader hands over', { short: [1n], preferred: 1n }, ['2 at 2']],
  ['its next group goes to the next node', { short: [1n], preferred: 1n, group: 3 }, ['3 at 2']],
  ['the preferred node comes first', { short: [1n], preferred: 3n }, ['3 at 2']],
  ['another short node is passed over', { short: [1n, 2n], preferred: 2n }, ['3 at 2']],
  ['so is one that is behind', { short: [1n], preferred: 2n, behind: [2n] }, ['3 at 2']],
  ['and one without clients', { short: [1n], preferred: 1n, unserving: [2n] }, ['3 at 2']],
  ['a short node does not get its group back', { short: [2n], preferred: 2n }, []],
  ['among short nodes, the preferred leader stays', { short: [1n, 2n, 3n], preferred: 1n }, []],
] as [
  string,
  { short: NodeId[]; preferred: NodeId; behind?: NodeId[]; unserving?: NodeId[]; group?: number },
  string[],
][]) {
  test(`shortages: ${name}`, () => {
    const leader = leaderWith(new Map([2n, 3n].map((id) => [id, behind.includes(id) ? 0 : 90])), {
      group,
      isShort: (id) => short.includes(id),
      canServe: (id) => !unserving.includes(id),
    })
    leader.tick(preferred, 3 * timeoutTicks)
    assert.deepEqual(leader.attempts, expected)
  })
}
