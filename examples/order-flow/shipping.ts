// Puts each paid order on the list of parcels. Start several: one works, and another one continues when it dies.
import type { Lock } from 'quorate'
import { ask, client, forever, paidOrders, sessionTimeoutMs } from './common.ts'
import type { Parcel } from './partners.ts'

/** The warehouse can only replace its whole list. So one program at a time may change it. */
async function ship({ fencingToken, signal }: Lock): Promise<void> {
  // From now on, the warehouse refuses earlier owners of the lock. One of them may have been paused just before a request.
  let parcels = await ask<Parcel[]>('/parcels', { fencingToken })

  const events = paidOrders.consume({ group: 'shipping', sessionTimeoutMs, signal })
  for await (const { key: order = '', value: item } of events) {
    // An order is already there if a program died after it had sent the list.
    if (!parcels.some((parcel) => parcel.order === order)) {
      parcels = await ask<Parcel[]>('/parcels', { fencingToken, parcels: [...parcels, { order, item }] })
      console.log('shipped order', order)
    }
    await client.put(`/orders/${order}/parcel`, 'sent')
  }
}

const options = { ttlSeconds: 3, waitMs: Number.POSITIVE_INFINITY }
// After each failure, a new token: a request without an answer can still arrive, and must not undo what comes after it.
await forever(() => client.withLock('/locks/parcels', ship, options))
