// Compares the checkers with a search through all orders. For more histories: npm run suite -- checkers --histories 100000
import assert from 'node:assert/strict'
import test from 'node:test'
import { compareCheckers } from '../../../test/support/simulator/compare-checkers.ts'
import { isThorough } from '../../../test/support/slow.ts'

const historyCount = isThorough ? 5_000 : 300

test(`${historyCount} small histories get the same verdict as from trying every order`, (t) => {
  const { checkers, disagreements, unknown, overlapping } = compareCheckers(1, historyCount)
  t.diagnostic(checkers.map((one) => `${one.checker}: ${one.accepted}/${one.rejected}`).join('  '))
  assert.deepEqual(disagreements, [])
  for (const { checker, accepted, rejected } of checkers) {
    assert.ok(
      Math.min(accepted, rejected) > historyCount / 10,
      `${checker} accepted ${accepted} and rejected ${rejected}`,
    )
  }
  assert.ok(
    Math.min(unknown, overlapping) > historyCount / 5,
    `${unknown} unknown, ${overlapping} overlapping`,
  )
})
