import assert from 'node:assert/strict'
import test from 'node:test'
import { RequestSlots } from './request-slots.ts'

test('a webhook always has one request, and further ones wait for a shared slot', async () => {
  const slots = new RequestSlots({ shared: 1, perWebhookMax: 2 })
  const started: string[] = []
  const end = new AbortController()
  const take = async (webhook: string, name: string): Promise<void> => {
    started.push((await slots.take(webhook, end.signal)) ? name : `not ${name}`)
  }
  const after = async (change: () => void): Promise<string> => {
    started.length = 0
    change()
    await new Promise((resolve) => {
      setImmediate(resolve)
    })
    return started.join(' ')
  }
  const all = () => {
    for (const name of ['a1', 'a2', 'a3', 'b1', 'b2', 'c1']) void take(name.slice(0, 1), name)
  }
  assert.equal(await after(all), 'a1 a2 b1 c1')
  // c frees its own slot, which nobody else can use.
  assert.equal(await after(() => slots.release('c')), '')
  // a frees the shared slot. It waits for longer than b, so it gets it again.
  assert.equal(await after(() => slots.release('a')), 'a3')
  assert.equal(await after(() => slots.release('a')), 'b2')
  assert.equal(await after(() => void take('b', 'b3')), '')
  assert.equal(await after(() => end.abort()), 'not b3')
})
