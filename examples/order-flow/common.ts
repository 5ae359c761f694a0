// The cluster, the bank and the warehouse.
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, connect, type Topic } from 'quorate'

const endpoints = process.env.QUORATE_ENDPOINTS ?? '127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379'
const partnersPort = process.env.PARTNERS_PORT ?? '8001'

export const client: Client = connect(endpoints)

/** The key of an event is the order, and its value the item. */
export const placedOrders: Topic<string> = client.topic('placed-orders', { format: 'text' })
export const paidOrders: Topic<string> = client.topic('paid-orders', { format: 'text' })
/** After this time, others continue the work of a dead consumer. */
export const sessionTimeoutMs = 6_000

/** Sends a request to the bank or the warehouse. Fails if no answer comes in time: then the request may have arrived. */
export async function ask<Answer>(path: string, body: object): Promise<Answer> {
  const request = { method: 'POST', body: JSON.stringify(body), signal: AbortSignal.timeout(5_000) }
  const response = await fetch(`http://127.0.0.1:${partnersPort}${path}`, request)
  if (!response.ok) throw new Error(await response.text())
  return (await response.json()) as Answer
}

/** Begins again after each failure, where a program would begin that was killed. */
export async function forever(work: () => Promise<void>): Promise<never> {
  for (;;) {
    await work().catch((error) => console.log('beginning again after', String(error)))
    await sleep(300)
  }
}
