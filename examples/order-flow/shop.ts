// Takes orders: curl -X PUT http://127.0.0.1:8000/orders/17 -d 'a book'
// The customer chooses the number, and sends the same order again if no answer comes.
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { client, placedOrders } from './common.ts'

async function accept(order: string, item: string): Promise<string> {
  const key = `/orders/${order}`
  // The order and its event are stored together or not at all. So the shop can die at any point.
  const { succeeded } = await client.transaction({
    compare: [{ key, target: 'version' }], // The order does not exist yet.
    success: [{ kind: 'put', key, value: item }],
    records: [{ topic: placedOrders.name, key: order, value: item }],
  })
  return succeeded ? 'accepted' : `accepted before: ${await client.getText(key)}`
}

const server = createServer(async (request, response) => {
  const order = /^\/orders\/(\w+)$/.exec(request.url ?? '')?.[1]
  if (request.method !== 'PUT' || order === undefined) {
    response.writeHead(404).end('use PUT /orders/NUMBER\n')
    return
  }
  try {
    response.end(`${await accept(order, await text(request))}\n`)
  } catch (error) {
    // Possibly the order is stored. The next answer will tell.
    response.writeHead(503).end(`not confirmed, send it again: ${error}\n`)
  }
})
server.listen(Number(process.env.SHOP_PORT ?? 8000), '127.0.0.1', () => console.log('the shop is open'))
