import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { emptyBytes } from '../../base/util/index.ts'
import { PlacementChecker, placementPromises } from './cluster/check-placement.ts'
import { drawPlacedOptions } from './cluster/options.ts'
import { PlacedServers } from './cluster/placed-servers.ts'
import { startQuorate } from './quorate/quorate-server.ts'
import { describeRun } from './run-result.ts'
import { simulate } from './simulation.ts'

test('the checker of placement finds a second leader, another history and a lost voter', () => {
  const promisesAfter = (term: number, chain: number, voters: readonly bigint[]): string[] => {
    const checker = new PlacementChecker(new PlacedServers(), 3)
    const leader = (term: number, chain: number, voters: readonly bigint[]) => ({
      role: 'leader' as const,
      term,
      commitIndex: 5,
      endAt: () => ({ index: 5, term: 1, chain }),
      configuration: { voters, outgoing: [], learners: [], context: emptyBytes },
    })
    checker.check('n1', 1, leader(1, 7, [1n, 2n, 3n]))
    checker.check('n2', 1, leader(term, chain, voters))
    return checker.violations.map(({ promise }) => promise)
  }
  assert.deepEqual(promisesAfter(2, 7, [2n, 3n, 4n]), [])
  assert.deepEqual(promisesAfter(1, 7, [2n, 3n, 4n]), [placementPromises.leader])
  assert.deepEqual(promisesAfter(2, 8, [2n, 3n, 4n]), [placementPromises.history])
  assert.deepEqual(promisesAfter(2, 7, [2n, 3n]), [placementPromises.copies])
})

test('keys, records and Redis data keep their promises while groups move and lose their nodes', async (t) => {
  if (isLeftOut(t)) return
  const faults = ['crash', 'partition'] as const
  const options = {
    ...drawPlacedOptions(1, 2),
    nodes: 3,
    faults,
    faultEveryMs: 4_000,
    chaosMs: 14_000,
    users: false,
  }
  const result = await simulate(1, startQuorate, options)
  assert.deepEqual(result.violations, [], describeRun(result))
  for (const mark of ['move-ended', 'replica-dropped', 'placement at rest'])
    assert.ok(result.marks.has(mark), mark)
})
