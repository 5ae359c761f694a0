import { connect } from 'quorate'
import { program, startWorker } from 'quorate/streams'

const shop = program('shop')
shop
  .stream<{ customer: string }>('orders')
  .groupBy((order) => order.customer)
  .window({ sizeMs: 60_000 })
  .count()
  .to('orders-per-minute') // { key: 'ada', startMs, endMs, value: 3 }

const client = connect(process.env.QUORATE_ENDPOINTS ?? '127.0.0.1:2379')
await client.topic('orders').create()
await startWorker(client, shop)
