// `npm test` finishes within two minutes. `npm test -- --all` also runs the slow tests, and uses more seeds for random tests.
// Only test files import this file: `npm test -- --slow` finds by it those that differ then.
import type { TestContext } from 'node:test'

export const isThorough: boolean = process.env.TEST_SLOW === '1'

/** Skips a slow test in `npm test`. Its first line must be `if (isLeftOut(t)) return`. */
export function isLeftOut(t: Pick<TestContext, 'skip'>): boolean {
  if (!isThorough) t.skip('npm test -- --all')
  return !isThorough
}
