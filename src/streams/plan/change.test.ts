import assert from 'node:assert/strict'
import test from 'node:test'
import { type Program, planOf, program, type Stream } from '../program/index.ts'
import { carriedOver, obstacleToChange, smallPartsOf } from './change.ts'
import { inOrderOf, type Outline, outlineOf, signatureOfOutline } from './outline.ts'
import type { Plan } from './plan.ts'

interface Order {
  readonly isPaid: boolean
}

/** Adds operators to a program. */
type Part = (orders: Stream<Order>, shop: Program) => unknown

function planWith(...parts: Part[]): Plan {
  const shop = program('shop')
  const orders = shop.stream<Order>('orders')
  for (const part of parts) part(orders, shop)
  return planOf(shop)
}

const outlineWith = (...parts: Part[]): Outline => JSON.parse(JSON.stringify(outlineOf(planWith(...parts))))

function obstacleOf(before: Part[], now: Part[]): string {
  return obstacleToChange(outlineWith(...before), outlineWith(...now), planWith(...now)) ?? 'none'
}

const countOf =
  (isWanted: (order: Order) => unknown) =>
  (name?: string): Part =>
  (orders) =>
    orders.filter(isWanted).groupBy().count({ name })
const paid = countOf((order) => order.isPaid)
const open = countOf((order) => !order.isPaid)

test('named operators come and go beside and behind others, and with sources of their own', () => {
  const windows = (orders: Stream<Order>) => orders.groupBy().window({ sizeMs: 10 }).count()
  const changes: [Part[], Part[]][] = [
    [[], [paid('paid')]],
    [[paid('paid')], [open('open'), paid('paid')]],
    [[paid()], [open('open'), paid()]],
    [[windows], [(orders) => windows(orders).groupBy().count({ name: 'windows' })]],
    [
      [paid()],
      [paid(), (orders, shop) => orders.groupBy().join(shop.table('rows'), String, { name: 'joined' })],
    ],
  ]
  for (const [small, large] of changes)
    assert.deepEqual([obstacleOf(small, large), obstacleOf(large, small)], ['none', 'none'])
})

test('a change that could give a wrong result is refused with its cause', () => {
  const table = (shop: Program) => shop.table<Order>('rows')
  const rows: Part = (_, shop) => table(shop)
  const joined: Part = (orders, shop) => orders.groupBy().join(table(shop), String, { name: 'joined' })
  const merged: Part = (orders, shop) => paid('paid')(orders.merge(shop.stream<Order>('more')), shop)
  const changes: [Part[], Part[], RegExp][] = [
    [[paid('paid')], [paid('settled')], /paid would be replaced by settled/],
    [[paid()], [paid(), open()], /count-2 is new, but only an operator with a name/],
    [[paid(), open()], [open()], /count-2 is gone/],
    [[paid(), open()], [open(), paid(), countOf(Boolean)('any')], /seem to have changed places/],
    [[rows], [joined], /joined is new, and would miss the rows that rows has/],
    [
      [rows],
      [(_, shop) => table(shop).groupBy(String).count({ name: 'n' })],
      /n-rows is new, and would miss/,
    ],
    [[joined], [rows], /"rows: table ordered of from-rows>0" has become "rows: table of/],
    [[paid('paid')], [merged], /has become "paid: .* of from-more>0 from-orders>0"/],
  ]
  for (const [before, now, cause] of changes) assert.match(obstacleOf(before, now), cause)
})

test('an operator without a name does not get the state of one that has gained or lost its name', () => {
  const taken = /count-1 could be taken for paid/
  assert.match(obstacleOf([paid()], [paid('paid'), open()]), taken)
  assert.match(obstacleOf([paid('paid'), open()], [paid()]), taken)
  assert.match(obstacleOf([paid()], [paid(), paid('paid')]), taken)

  const withoutTraits = outlineWith(open()).map((stage) => ({ ...stage, likeness: undefined }))
  const obstacleWith = (...now: Part[]) =>
    obstacleToChange(withoutTraits, outlineWith(...now), planWith(...now))
  assert.match(obstacleWith(open(), paid('paid')) ?? '', taken)
  assert.equal(obstacleWith(open('count-1'), paid('paid')), undefined)
})

test('the senders of a stage keep their order when stages are added before them in the text', () => {
  const both =
    (...topics: string[]): Part =>
    (_, shop) => {
      const streams = new Map(topics.map((topic) => [topic, shop.stream(topic)]))
      const [a = assert.fail(), b = assert.fail(), c] = ['a', 'b', 'c'].map((topic) => streams.get(topic))
      c?.merge(b).groupBy().count({ name: 'new' })
      a.merge(b).groupBy().count({ name: 'old' })
    }
  const now = planWith(both('c', 'b', 'a'))
  const { stages } = inOrderOf(carriedOver(outlineWith(both('a', 'b')), outlineOf(now)), now)
  assert.deepEqual(
    stages.flatMap((stage) =>
      stage.kind === 'source' ? [] : `${stage.name}: ${stage.senders.map(({ name }) => name)}`,
    ),
    ['old: from-a,from-b', 'new: from-b,from-c'],
  )
})

test('the small parts of a program have the signatures of the programs that it can have been', () => {
  const other: Part = (_, shop) => shop.stream('other')
  const signatures = smallPartsOf(outlineWith(open('open'), paid('paid'), other)).map(signatureOfOutline)
  for (const parts of [[], [paid('paid')], [other]])
    assert.ok(signatures.includes(planWith(...parts).signature))
})
