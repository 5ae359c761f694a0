import test from 'node:test'
import { noCounts, RandomRun, type RunCounts } from '../../../test/support/gossip/random-run.ts'
import { isThorough } from '../../../test/support/slow.ts'
import { assert } from '../../base/util/index.ts'

const seedCount = Number(process.env.GOSSIP_SEEDS ?? (isThorough ? 192 : 16))
const firstSeed = Number(process.env.GOSSIP_SEED ?? 1)
const seeds = `seeds ${firstSeed} to ${firstSeed + seedCount - 1}`

/**
 * Nearly all clusters need less than ten seconds. But two small parts find each other only by addresses that they try at random,
 * one in eight seconds for each member, and two of three seeds may be gone.
 */
const healMs = 60_000

/** Most clusters are small, because there the faults meet. Every sixteenth is large. */
function sizeOf(seed: number): number {
  if (seed % 16 === 0) return seed % 64 === 0 ? 100 : 30
  return 3 + ((seed * 7) % 13)
}

test(`under random faults nothing grows without bound, and afterwards all views agree: ${seeds}`, () => {
  const total: RunCounts = { ...noCounts }
  for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) {
    const size = sizeOf(seed)
    const run = new RandomRun(seed, size)
    try {
      run.disturb(size < 30 ? 60 : 30)
      run.heal(healMs)
    } catch (cause) {
      const what = `seed ${seed} broke a promise; run it again with GOSSIP_SEED=${seed} GOSSIP_SEEDS=1`
      throw new Error(`${what}\n${run.describe()}`, { cause })
    }
    for (const key of Object.keys(total) as (keyof RunCounts)[]) total[key] += run.counts[key]
  }
  if (seedCount >= 16) for (const [what, count] of Object.entries(total)) assert(count > 0, `no ${what}`)
  if (process.env.GOSSIP_COUNTS !== undefined) console.log(total)
})
