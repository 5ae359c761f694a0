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
  tick(preferred: NodeId, count: number, leaving?: NodeId): void
} {
  const attempts: string[] = []
  let ticks = 0
  const raft = {
    id: 1n,
    configuration: { voters: [1n, ...matches.keys()] },
    lastIndex: 100,
    commitIndex: 90,
    progress: () => new Map([...matches].map(([id, match]) => [id, { match, silentTicks: 0 }])),
    transferLeadership: (to: NodeId) => ({ ok: attempts.push(`${to} at ${ticks / timeoutTicks}`) > 0 }),
  }
  const options = {
    raft,
    group: 2,
    limits: defaultGroupLimits,
    degradedNodes: () => ({ ownSeverity: 0, severityOf: () => 0 }),
    ...more,
  } as unknown as LeadershipTransferOptions
  const transfer = new LeadershipTransfer(options)
  const tick = (preferred: NodeId, count: number, leaving?: NodeId): void => {
    for (let i = 0; i < count; i++) {
      ticks++
      if (leaving === undefined) transfer.tickTowards(preferred)
      transfer.tickDegraded(
        raft.configuration.voters.filter((id) => id !== leaving),
        preferred,
      )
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

interface DegradedCase {
  /** Of the nodes 1, 2 and 3. */
  readonly severities: readonly number[]
  /** Default: 1, the leader. */
  readonly preferred?: NodeId
  readonly behind?: NodeId
  readonly unserving?: NodeId
  readonly leaving?: NodeId
  readonly group?: number
}

const degradedCases: readonly (readonly [claim: string, given: DegradedCase, attempts: readonly string[]])[] =
  [
    [
      'a degraded leader hands over, and tries ever more rarely',
      { severities: [1, 0, 0] },
      ['2 at 2', '2 at 6'],
    ],
    ['its next group goes to the next node', { severities: [1, 0, 0], group: 3 }, ['3 at 2', '3 at 6']],
    ['the preferred node comes first', { severities: [1, 0, 0], preferred: 3n }, ['3 at 2', '3 at 6']],
    ['another degraded node is passed over', { severities: [2, 1, 0], preferred: 2n }, ['3 at 2', '3 at 6']],
    ['so is one that is behind', { severities: [1, 0, 0], behind: 2n }, ['3 at 2', '3 at 6']],
    ['and one without clients', { severities: [1, 0, 0], unserving: 2n }, ['3 at 2', '3 at 6']],
    ['and one that leaves the group', { severities: [1, 0, 0], leaving: 2n }, ['3 at 2', '3 at 6']],
    ['a node that is less degraded will do', { severities: [2, 2, 1] }, ['3 at 2', '3 at 6']],
    ['a degraded node does not get its group back', { severities: [0, 1, 0], preferred: 2n }, []],
    [
      'unless the leader has no clients',
      { severities: [0, 1, 0], preferred: 2n, unserving: 1n },
      ['2 at 2', '2 at 6'],
    ],
    ['among nodes that are alike, nothing moves', { severities: [1, 1, 1], preferred: 2n }, []],
  ]

for (const [
  claim,
  { severities, preferred = 1n, behind, unserving, leaving, group = 2 },
  expected,
] of degradedCases)
  test(`degraded nodes: ${claim}`, () => {
    const severityOf = (id: NodeId): number => severities[Number(id) - 1] ?? 0
    const leader = leaderWith(new Map([2n, 3n].map((id) => [id, id === behind ? 0 : 90])), {
      group,
      degradedNodes: () => ({ ownSeverity: severityOf(1n), severityOf }),
      canServe: (id) => id !== unserving,
    })
    leader.tick(preferred, 7 * timeoutTicks, leaving)
    assert.deepEqual([...new Set(leader.attempts)], expected)
  })
