import assert from 'node:assert/strict'
import test from 'node:test'
import { type RedisDefect, startFakeRedis } from '../../../test/support/fake-redis.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { counterPromises } from './checkers/check-redis-counters.ts'
import { itemPromises } from './checkers/check-redis-items.ts'
import { agreedPromises } from './checkers/check-redis-locks.ts'
import { textPromises } from './checkers/check-redis-strings.ts'
import { drawOptions, type SimulationOptions } from './cluster/options.ts'
import { describeRun } from './run-result.ts'
import { simulate } from './simulation.ts'

function optionsOf(seed: number, change: Partial<SimulationOptions> = {}): SimulationOptions {
  const small = { nodes: 2, clients: 1, faults: [], members: false, healsMajority: false, chaosMs: 2_000 }
  return {
    ...drawOptions(seed, 4),
    ...small,
    extensions: false,
    groups: 0,
    partitions: 0,
    redisCopies: 'all',
    ...change,
  }
}

test('Redis clients accept servers without a fault, whatever happens to the network and the clocks', async (t) => {
  if (isLeftOut(t)) return
  const options = optionsOf(1, { faults: ['cut', 'flaky', 'pause', 'wallJump'], faultEveryMs: 300 })
  const result = await simulate(1, startFakeRedis('none'), options)
  assert.deepEqual(result.violations, [], describeRun(result))
  const { texts = [], agreed = [], final } = result.history.shared ?? {}
  assert(texts.length > 20 && agreed.length > 20 && final !== undefined, describeRun(result))
  const again = await simulate(1, startFakeRedis('none'), options)
  assert.equal(again.digest, result.digest)
})

const cases: [RedisDefect, string, Partial<SimulationOptions>?][] = [
  ['losesTexts', textPromises.kept],
  ['keepsRemovedTexts', textPromises.replaced],
  ['repeatsIncrements', counterPromises.exact],
  ['losesIncrements', counterPromises.exact],
  ['losesItems', itemPromises.kept],
  ['keepsRemovedItems', itemPromises.removed],
  ['endsNoKeys', itemPromises.ended, { chaosMs: 12_000 }],
  ['endsKeysEarly', itemPromises.lives],
  ['sharesLocks', agreedPromises.locks],
  ['repeatsNumbers', agreedPromises.numbers],
  ['differs', 'Redis data: all members of a healed cluster have the same', { healMs: 4_000 }],
]
for (const [defect, promise, change] of cases) {
  test(`a server that ${defect} is caught: ${promise}`, async (t) => {
    if (isLeftOut(t)) return
    const { violations } = await simulate(1, startFakeRedis(defect), optionsOf(1, change))
    const promises = violations.map((violation) => violation.promise)
    assert(promises.includes(promise), promises.join('; ') || 'nothing found')
  })
}
