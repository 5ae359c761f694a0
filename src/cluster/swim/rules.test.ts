import assert from 'node:assert/strict'
import test from 'node:test'
import * as fc from 'fast-check'
import { memberStatuses, type SplitRule } from './contract.ts'
import { oldestAlive, sideGoesOn } from './coordinator.ts'
import { EntryTable } from './entries.ts'
import { compareStandings } from './records.ts'
import { suspicionMs } from './view.ts'

const standing = fc.record({
  generation: fc.nat({ max: 3 }),
  incarnation: fc.nat({ max: 3 }),
  status: fc.constantFrom(...memberStatuses),
})

test('news of a member have one order, so the same news end in the same record whatever their order', async () => {
  const lastOf = (news: readonly (typeof standing extends fc.Arbitrary<infer T> ? T : never)[]): string => {
    const last = news.reduce((known, next) => (compareStandings(next, known) > 0 ? next : known))
    // A removal has no generation: it is about the identity.
    return last.status === 'removed' ? 'removed' : JSON.stringify(last)
  }
  await fc.assert(
    fc.property(fc.array(standing, { minLength: 1, maxLength: 6 }), fc.nat(), (news, at) => {
      const turned = [...news.slice(at % news.length), ...news.slice(0, at % news.length)]
      assert.equal(lastOf(turned), lastOf(news))
      assert.equal(lastOf(news.toReversed()), lastOf(news))
    }),
  )
})

/** Whether each of the sides goes on, when the members 1 to n (1 is the oldest) are split into them. */
function sidesThatGoOn(rule: SplitRule, sides: readonly (readonly number[])[]): number {
  const all = sides.flat()
  return sides.filter((side) => {
    const view = all.map((id) => ({
      id: BigInt(id),
      generation: id,
      status: side.includes(id) ? ('alive' as const) : ('failed' as const),
    }))
    return sideGoesOn(rule, view)
  }).length
}

test('of two sides exactly one goes on, of three at most one, unless all are to go on', () => {
  for (let count = 2; count <= 6; count++) {
    const ids = Array.from({ length: count }, (_, i) => i + 1)
    for (let code = 0; code < 3 ** count; code++) {
      const sides = [0, 1, 2]
        .map((side) => ids.filter((id) => Math.floor(code / 3 ** (id - 1)) % 3 === side))
        .filter((side) => side.length > 0)
      if (sides.length === 1) continue
      const what = JSON.stringify(sides)
      assert.equal(sidesThatGoOn('keep-all', sides), sides.length)
      for (const rule of ['keep-majority', 'keep-oldest'] as const) {
        const going = sidesThatGoOn(rule, sides)
        assert.ok(sides.length === 2 ? going === 1 : going <= 1, `${rule}: ${going} sides of ${what} go on`)
      }
    }
  }
})

test('the oldest member coordinates, suspected or not; equal generations are decided by the id', () => {
  const member = (id: bigint, generation: number, status: (typeof memberStatuses)[number]) => ({
    id,
    generation,
    status,
  })
  const [a, b, c] = [member(9n, 1, 'failed'), member(3n, 2, 'suspected'), member(2n, 3, 'alive')]
  assert.equal(oldestAlive([a, b, c]), 3n)
  assert.equal(oldestAlive([c, member(1n, 3, 'alive')]), 1n)
  assert.equal(oldestAlive([a]), 0n)
})

test('each further accuser shortens the time to refute by less, down to a sixth', () => {
  const times = [1, 2, 3, 4].map((accusers) => suspicionMs({ accusers, alive: 100, periodMs: 1000 }))
  assert.deepEqual(times, [48_000, 22_763, 8000, 8000])
  // With three members only one other can confirm; with two, nobody can.
  assert.equal(suspicionMs({ accusers: 2, alive: 3, periodMs: 1000 }), 4000)
  assert.equal(suspicionMs({ accusers: 1, alive: 2, periodMs: 1000 }), 4000)
})

test('entries in any order leave no gap unnoticed', () => {
  const entry = (key: string, version: number) => ({ key, version, value: Uint8Array.of(version) })
  const table = new EntryTable()
  assert.equal(table.take(entry('a', 1)), true)
  assert.equal(table.take(entry('b', 3)), true)
  assert.equal(table.version, 1, 'version 2 is missing')
  assert.equal(table.take(entry('b', 2)), false, 'an older value does not come back')
  assert.equal(table.takeAll({ since: 2, version: 4, entries: [entry('a', 4)] }), true)
  assert.equal(table.version, 1, 'the difference begins behind the gap')
  table.takeAll({ since: 1, version: 4, entries: [entry('b', 3), entry('a', 4)] })
  assert.equal(table.version, 4)
  assert.deepEqual(table.after(3), [entry('a', 4)])
})
