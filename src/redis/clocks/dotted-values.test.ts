import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SeededRandom } from '../../base/util/index.ts'
import { type DottedValues, mergeValues, nothing, removeSeen, writeValue } from './dotted-values.ts'

type Cart = DottedValues<string>

const [ada, bob, eve] = [1, 2, 3]
const textOf = (register: Cart): string => register.values.map(({ value }) => value).join(' | ')
const write = (register: Cart, context: Cart, actor: number, timestamp: number, value: string): Cart =>
  writeValue(register, context.seen, { actor, timestamp, value })

test('writes on both sides of a network partition become siblings, and the next write replaces them', () => {
  const before = write(nothing, nothing, ada, 1, 'milk')
  const left = write(before, before, ada, 2, 'milk, bread')
  const right = write(before, before, bob, 3, 'milk, eggs')
  const healed = mergeValues(left, right)
  assert.equal(textOf(healed), 'milk, bread | milk, eggs')
  assert.deepEqual(mergeValues(right, left), healed)

  const solved = write(healed, healed, ada, 4, 'milk, bread, eggs')
  assert.equal(textOf(mergeValues(right, solved)), 'milk, bread, eggs')
})

test('a delete removes only what it has seen', () => {
  const seen = write(nothing, nothing, ada, 1, 'milk')
  const unseen = write(seen, seen, bob, 2, 'eggs')
  const removed = removeSeen(seen, seen.seen)
  assert.equal(textOf(removed), '')
  assert.equal(textOf(mergeValues(removed, unseen)), 'eggs')
})

test('a stale replica does not resurrect a deleted value', () => {
  const copy = write(nothing, nothing, ada, 1, 'milk')
  const removed = removeSeen(copy, copy.seen)
  assert.equal(textOf(mergeValues(copy, removed)), '')
})

test('a writer that has read elsewhere replaces what it has read there', () => {
  const there = write(nothing, nothing, ada, 1, 'milk')
  const here = write(nothing, there, bob, 2, 'bread')
  assert.equal(textOf(here), 'bread')
  assert.equal(textOf(mergeValues(here, there)), 'bread')
})

test('a thousand clients that take turns at all nodes leave no siblings', () => {
  let registers: Cart[] = [nothing, nothing, nothing]
  for (let timestamp = 1; timestamp <= 1_000; timestamp++) {
    const at = timestamp % 3
    const register = registers[at] as Cart
    const written = write(register, register, at, timestamp, `${timestamp}`)
    registers = registers.map((other) => mergeValues(other, written))
  }
  assert.equal(textOf(registers[0] as Cart), '1000')
  assert.equal(registers[0]?.seen.length, 3)
})

/** A model of a node: the plain sets of all writes that it knows, and of those that were replaced. */
interface Ledger {
  readonly known: ReadonlySet<string>
  readonly replaced: ReadonlySet<string>
}

test('random writes, deletes and merges: each node has what plain sets of all writes say', () => {
  const random = new SeededRandom(7)
  const join = (one: Ledger, other: Ledger): Ledger => ({
    known: new Set([...one.known, ...other.known]),
    replaced: new Set([...one.replaced, ...other.replaced]),
  })
  const left = ({ known, replaced }: Ledger): string[] =>
    [...known].filter((write) => !replaced.has(write)).sort()
  for (let run = 0; run < 200; run++) {
    const members = [ada, bob, eve].map((actor) => ({
      actor,
      register: nothing as Cart,
      ledger: { known: new Set(), replaced: new Set() } as Ledger,
    }))
    for (let timestamp = 1; timestamp <= 40; timestamp++) {
      const one = random.pick(members)
      const reader = random.pick(members)
      const { known, replaced } = reader.ledger
      const read = { known: new Set<string>(), replaced: new Set([...known, ...replaced]) }
      if (random.chance(0.5)) {
        one.register = mergeValues(one.register, reader.register)
        one.ledger = join(one.ledger, reader.ledger)
      } else if (random.chance(0.2)) {
        one.register = removeSeen(one.register, reader.register.seen)
        one.ledger = join(one.ledger, read)
      } else {
        one.register = write(one.register, reader.register, one.actor, timestamp, `${timestamp}`)
        one.ledger = join(join(one.ledger, read), { known: new Set([`${timestamp}`]), replaced: new Set() })
      }
      assert.deepEqual(
        one.register.values.map(({ value }) => value).sort(),
        left(one.ledger),
        `run ${run}, stamp ${timestamp}`,
      )
    }
    const all = members.map(({ register }) => register)
    const merged = all.reduce((one, other) => mergeValues(one, other))
    assert.deepEqual(
      all.reduceRight((one, other) => mergeValues(one, other)),
      merged,
    )
    assert.deepEqual(mergeValues(merged, all[1] as Cart), merged)
  }
})

test('values with the same timestamp have the same order on all nodes', () => {
  const [left, right] = [write(nothing, nothing, ada, 1, 'milk'), write(nothing, nothing, bob, 1, 'eggs')]
  assert.equal(textOf(mergeValues(left, right)), 'milk | eggs')
  assert.equal(textOf(mergeValues(right, left)), 'milk | eggs')
})
