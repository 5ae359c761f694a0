// Stores an order and appends its event to a topic: both happen or neither. Any Kafka client can read the events.
import { openQuorate } from 'quorate'

const quorate = await openQuorate() // in memory; with `directory`, everything survives a restart
const orders = quorate.topic<string>('orders', { format: 'text' })
await orders.create({ partitions: 1 })

async function placeOrder(id: string, item: string): Promise<boolean> {
  const { succeeded } = await quorate.transaction({
    compare: [{ key: `/orders/${id}`, target: 'version', number: 0 }], // The order must be new.
    success: [{ kind: 'put', key: `/orders/${id}`, value: item }],
    records: [{ topic: 'orders', key: id, value: `ordered ${item}` }],
  })
  return succeeded
}

console.log('order 1 is new:', await placeOrder('1', 'a book'))
console.log('order 1 is new:', await placeOrder('1', 'the same book again')) // as after a retry
console.log('order 2 is new:', await placeOrder('2', 'a pen'))

const events = orders.consume({ group: 'shipping' })
for await (const { key, value } of events) {
  console.log(`event for order ${key}: ${value}`)
  if (key === '2') events.stop()
}
await quorate.close()
