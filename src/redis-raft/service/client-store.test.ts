import assert from 'node:assert/strict'
import test from 'node:test'
import { outagesOf } from '../../base/outages/index.ts'
import { type Client, executeOn, Request } from '../../redis/server/index.ts'
import { ClientStore, type Routes } from './client-store.ts'

test('after a stall, a blocking pop does not run if the end of its connection is read right after it', async () => {
  const client = { databaseNumber: 0, login: {}, link: {}, server: {}, hasLeft: false }
  const routes = {
    time: {
      monotonicMs: () => 0,
      yieldTurn: async () => {
        client.hasLeft = true
      },
    },
    leadership: () => assert.fail('the pop looks for the leader'),
  }
  outagesOf((routes as unknown as Routes).time).ticked(-1_000, 100)
  const store = new ClientStore(routes as unknown as Routes, client as unknown as Client)
  assert.deepEqual(await executeOn(store, [new Request(['BLPOP', 'jobs', '0'])]), [
    { error: 'ERR The connection has ended while this node stalled. Nothing was changed.' },
  ])
})
