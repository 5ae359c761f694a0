// Pays each order. Start several: they share the work.
import { ask, client, forever, paidOrders, placedOrders, sessionTimeoutMs } from './common.ts'

async function pay(order: string, item: string): Promise<void> {
  // The bank pays once for each key. If a program died after an earlier request, the answer is the receipt of that one.
  const receipt = await ask<number>('/payments', { key: `order ${order}`, order })

  // The receipt and the event for the next program are stored together, and once.
  const key = `/orders/${order}/receipt`
  const { succeeded } = await client.transaction({
    compare: [{ key, target: 'version' }],
    success: [{ kind: 'put', key, value: String(receipt) }],
    records: [{ topic: paidOrders.name, key: order, value: item }],
  })
  if (succeeded) console.log('paid order', order)
}

// An event whose loop body has not ended comes again, here or at another program. So it can come twice, but none is left out.
await forever(async () => {
  for await (const { key = '', value } of placedOrders.consume({ group: 'payment', sessionTimeoutMs }))
    await pay(key, value)
})
