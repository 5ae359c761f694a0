import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isThorough } from '../../../test/support/slow.ts'
import { SeededRandom } from '../../base/util/index.ts'
import { Cells } from '../cells/index.ts'
import type { Item, Shape, Value } from './piece.ts'
import { PieceTree } from './piece-tree.ts'

type Row = readonly [weight: number, name: string, value: Value]

const named: Shape = { hasName: true, value: 'text' }
const nameless: Shape = { hasName: false, value: 'text' }

function rowOf(item: Item): Row {
  return [item.weight(), item.name(), item.value()]
}

/** A tree in poisoned cells, beside a sorted array. */
class Pair {
  readonly owner = { cells: new Cells({ isPoisoned: true }), bytes: 0 }
  readonly tree: PieceTree
  readonly rows: Row[] = []

  constructor(shape: Shape) {
    this.tree = new PieceTree(this.owner, shape)
  }

  rankOf(weight: number, name: string): number {
    let low = 0
    for (let high = this.rows.length; low < high;) {
      const middle = (low + high) >>> 1
      const row = this.rows[middle] as Row
      if (row[0] < weight || (row[0] === weight && row[1] < name)) low = middle + 1
      else high = middle
    }
    return low
  }

  put(weight: number, name: string, value: Value | undefined): void {
    const rank = this.rankOf(weight, name)
    const row = this.rows[rank]
    const before = row?.[0] === weight && row[1] === name ? row[2] : undefined
    assert.equal(this.tree.put(weight, name, value), before)
    const added: Row[] = value === undefined ? [] : [[weight, name, value]]
    this.rows.splice(rank, Number(before !== undefined), ...added)
  }

  checkAround(weight: number, name: string): void {
    const { tree, rows } = this
    const rank = this.rankOf(weight, name)
    const isThere = rows[rank]?.[0] === weight && rows[rank][1] === name
    assert.deepEqual(
      [
        tree.count,
        tree.get(weight, name),
        tree.rankOf(weight, name),
        tree.rankOf(weight, name, 'through'),
        tree.countBefore((other, nameOf) => other < weight || (other === weight && nameOf() < name)),
        tree.slice(rank - 1, rank + 2, rowOf),
      ],
      [
        rows.length,
        isThere ? rows[rank]?.[2] : undefined,
        rank,
        rank + Number(isThere),
        rank,
        rows.slice(Math.max(0, rank - 1), rank + 2),
      ],
    )
  }
}

interface Load {
  readonly shape: Shape
  next(random: SeededRandom, step: number): Row
}

function textOf(random: SeededRandom, sizes: readonly number[]): string {
  const size = random.between(0, random.pick(sizes))
  return `${random.between(0, 1e6)}\xff\0`.repeat(1 + size / 3).slice(0, size)
}

const oddWeights = [-0, 0.5, -1e300, 2 ** 53, 2 ** 31, -(2 ** 31), 2 ** 15, -(2 ** 15), 1 / 0, -1 / 0]
const mixedSizes = [...new Array(40).fill(30), 300, 300, 300, 3_000, 3_000, 9_000, 80_000]

const loads: Readonly<Record<string, Load>> = {
  'hashes with values of all sizes': {
    shape: named,
    next: (random) => [random.between(0, 2 ** 31), textOf(random, [9]), textOf(random, mixedSizes)],
  },
  'growth at both ends': {
    shape: nameless,
    next: (random, step) => [random.pick([step, -step - 1, step, step / 3]), '', textOf(random, [9, 2_500])],
  },
  'one weight and long names': {
    shape: { hasName: true, value: 'none' },
    next: (random) => [7, textOf(random, [3, 400, 1_500]), ''],
  },
  'weights of all widths': {
    shape: { hasName: true, value: 'number' },
    next: (random) => [
      random.chance(0.01)
        ? random.pick(oddWeights)
        : random.pick([1, -1]) * random.between(1, 2 ** random.between(1, 40)),
      textOf(random, [3, 60]),
      random.chance(0.5) ? random.pick(oddWeights) : random.between(-200, 200),
    ],
  },
}

for (const [title, { shape, next }] of Object.entries(loads)) {
  test(`a tree has the items of a sorted array while it grows and shrinks: ${title}`, (t) => {
    for (const seed of isThorough ? [1, 2, 3, 4] : [1]) {
      t.diagnostic(`seed ${seed}`)
      const random = new SeededRandom(seed)
      const pair = new Pair(shape)
      const { tree, rows, owner } = pair
      const growingSteps = seed === 4 ? 60_000 : 2_000 * seed
      for (let step = 0; step < growingSteps || rows.length > 0; step++) {
        const fresh = next(random, step)
        const old = rows[random.pick([0, rows.length - 1, random.between(0, rows.length + 1)])] ?? fresh
        const isGrowing = step < growingSteps
        const [weight, name] = random.chance(isGrowing ? 0.7 : 0.1) ? fresh : old
        pair.put(weight, name, random.chance(isGrowing ? 0.15 : 0.9) ? undefined : fresh[2])
        owner.cells.tidySome()
        if (step % 8 === 0) pair.checkAround(weight, name)
        if (step % (growingSteps / 2) === 0) assert.deepEqual([...tree.walk(rowOf)], rows)
      }
      assert.deepEqual([tree.count, owner.cells.count, owner.bytes], [0, 0, 0])
    }
  })
}

test('ranks stay right in a tree with three levels of nodes, and a few survivors keep few pieces', () => {
  const pair = new Pair(nameless)
  const { tree, rows, owner } = pair
  const long = 'x'.repeat(2_100)
  for (let at = 0; at < 2_500; at++) pair.put(at, '', at % 50 === 0 ? 'short' : long)
  for (let at = 0; at < 2_500; at++) {
    const weight = (at * 7) % 2_500
    if (weight % 50 !== 0) pair.put(weight, '', undefined)
    if (at % 20 === 0) pair.checkAround(weight, '')
  }
  assert.deepEqual([...tree.walk(rowOf)], rows)
  assert.ok(owner.cells.count < rows.length / 2, `${owner.cells.count} pieces`)
})

test('a walk visits once each item that stays, while others come and go and cells move', () => {
  const random = new SeededRandom(5)
  const { tree, owner } = new Pair(named)
  const put = (number: number, value: string | undefined): unknown =>
    tree.put(number >> 3, `${number % 8}`, value)
  const stays = Array.from({ length: 500 }, (_, at) => 3 * at)
  for (const number of stays) put(number, `${number}`.padEnd(100))
  const visited: number[] = []
  let appended = 1_500
  for (const [, , value] of tree.walk(rowOf)) {
    if (value !== 'guest') visited.push(Number(value))
    for (let i = 0; i < 4; i++) put(3 * random.between(0, 500) + 1, random.pick(['guest', undefined]))
    // It ends although the tree grows faster than it goes.
    for (let i = 0; i < 2; i++) put(appended++, 'guest')
    owner.cells.tidySome()
  }
  assert.deepEqual(visited, stays)
})

test('a tree is freed in steps, and a paused walk then ends', () => {
  const { tree, owner } = new Pair(nameless)
  for (let at = 0; at < 1_000; at++) tree.put(at, '', 'x'.repeat(1_500))
  const walk = tree.walk(rowOf)
  walk.next()
  for (let isLeft = true; isLeft;) {
    const before = owner.cells.count
    isLeft = tree.freeSome()
    assert.ok(before - owner.cells.count <= 64)
  }
  assert.deepEqual([owner.cells.count, owner.bytes, tree.count], [0, 0, 0])
  assert.ok([...walk].length <= 2)
})

test('the memory follows the items, whatever their size and order, and after most have gone', () => {
  const count = 3_000
  for (const size of [12, 100, 1_100, 2_100]) {
    for (const stride of [1, -1, 1_237]) {
      const owner = { cells: new Cells(), bytes: 0 }
      const tree = new PieceTree(owner, nameless)
      const value = 'x'.repeat(size)
      const total = size > 1_000 ? count / 10 : count
      const share = (): number => owner.bytes / (tree.count * (size + 5))
      for (let at = 0; at < total; at++) tree.put((at * stride) % total, '', value)
      assert.ok(share() < (Math.abs(stride) === 1 ? 1.15 : 1.3), `${size} bytes by ${stride}: ${share()}`)
      for (let at = 0; at < total; at++) if (at % 10 !== 0) tree.put((at * stride) % total, '', undefined)
      assert.ok(share() < 2, `a tenth of ${size} bytes by ${stride}: ${share()}`)
    }
  }
})

test('an item that comes and goes copies no piece again and again', (t) => {
  const { tree, owner } = new Pair(named)
  for (let at = 0; at < 2_000; at++) tree.put(at, 'name', 'value')
  const take = t.mock.method(owner.cells, 'take')
  for (let round = 0; round < 500; round++) {
    for (const value of ['one', 'another', undefined]) tree.put(1_000, 'guest', value)
  }
  assert.ok(take.mock.callCount() <= 2, `${take.mock.callCount()} copies`)
})
