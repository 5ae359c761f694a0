// A program over orders that uses each kind of state, and a plain calculation of what it has to publish.
import assert from 'node:assert/strict'
import { type Program, program, type WindowResult } from '../../../src/streams/program/index.ts'

export interface Order {
  readonly id: number
  readonly customer: string
  readonly atMs: number
}

export interface Published<Value> {
  readonly key: string | undefined
  readonly partition: number
  readonly value: Value
}

export const windowMs = 5_000
export const delayMs = 2_000

/** `numbered` is awaited for each order after the state of its customer has changed. */
export function orderProgram(idleMs: number, numbered: (order: Order) => unknown = () => undefined): Program {
  const shop = program('shop')
  const orders = shop.stream<Order>('orders', {
    time: ({ atMs }) => atMs,
    delayMs,
    idleMs,
    closeByClock: true,
    aheadMsMax: Infinity,
  })
  const customers = orders.groupBy(({ customer }) => customer)
  const windows = customers.window({ sizeMs: windowMs }).count()
  windows.to('windows')
  windows.late().to('late')
  customers.count({ name: 'totals' }).to('totals')
  customers
    .process<number, Order & { readonly number: number }>({
      order: 'arrival',
      async onRecord(order, context) {
        context.state = (context.state ?? 0) + 1
        context.emit({ ...order, number: context.state })
        await numbered(order)
      },
    })
    .to('numbered')
  return shop
}

/** Compares all output with the input. Windows from `endMs` on may be missing. Returns how many orders were late. */
export async function checkOrders(
  read: <Value>(topic: string) => Promise<readonly Published<Value>[]>,
  endMs: number = Infinity,
): Promise<number> {
  const input = await read<Order>('orders')
  const [windows, totals] = [new Map<string, number>(), new Map<string | undefined, number>()]
  const late: number[] = []
  const latest: number[] = []
  for (const { partition, value } of input) {
    const startMs = value.atMs - (value.atMs % windowMs)
    const latestMs = latest[partition] ?? -Infinity
    const window = `${value.customer} ${startMs}`
    if (startMs + windowMs <= latestMs - delayMs) late.push(value.id)
    else if (startMs < endMs) windows.set(window, (windows.get(window) ?? 0) + 1)
    totals.set(value.customer, (totals.get(value.customer) ?? 0) + 1)
    latest[partition] = Math.max(latestMs, value.atMs)
  }
  const idsOf = (records: readonly Published<Order>[]): number[] =>
    records.map(({ value }) => value.id).sort()

  const numbered = await read<Order & { readonly number: number }>('numbered')
  assert.deepEqual(idsOf(numbered), idsOf(input), 'each order is published once')
  for (const theirs of Map.groupBy(numbered, ({ key }) => key).values())
    assert.deepEqual(
      theirs.map(({ value }) => value.number),
      theirs.map((_, i) => i + 1),
      'the state of a customer has seen each order once',
    )
  assert.deepEqual(new Map((await read<number>('totals')).map(({ key, value }) => [key, value])), totals)
  assert.deepEqual(idsOf(await read<Order>('late')), late.sort())
  assert.deepEqual(
    (await read<WindowResult<number>>('windows'))
      .flatMap(({ value: { key, startMs, value } }) => (startMs < endMs ? `${key} ${startMs}: ${value}` : []))
      .sort(),
    [...windows].map(([window, count]) => `${window}: ${count}`).sort(),
  )
  return late.length
}
