// Pipelines in a consistent database, on whole nodes in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { Story } from '../../../test/support/consistent-story.ts'
import { utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { redisPort, SimulatedProcess } from '../../testing/simulator/index.ts'

test('a pipeline after CLIENT REPLY OFF shares its syncs, at the leader and at a follower', async () => {
  const story = await Story.begin()
  const { network, scheduler } = story.cluster
  const clients = network.attach('loader', new SimulatedProcess(scheduler), true)
  for (const { name } of story.roles.slice(0, 2)) {
    const durationOf = async (lines: string, end: RegExp): Promise<number> => {
      const connection = await story.end(clients.connect({ host: name, port: redisPort }, 1_000))
      const beganAt = scheduler.now
      const { promise, resolve } = Promise.withResolvers<number>()
      let text = ''
      const onData = (bytes: Uint8Array): void => {
        text += utf8Decode(bytes)
        if (end.test(text)) resolve(scheduler.now - beganAt)
      }
      connection.setHandlers({ onData, onDrain() {}, onClose() {} })
      connection.write(utf8Encode(lines))
      return await story.end(promise)
    }
    const writes = `INCR ${name}\r\n`.repeat(200)
    const usualMs = await durationOf(writes, /:200\r\n$/)
    const muted = `CLIENT REPLY OFF\r\n${writes}CLIENT REPLY ON\r\nINCR ${name}\r\n`
    const mutedMs = await durationOf(muted, /^\+OK\r\n:401\r\n$/)
    assert.ok(mutedMs < 10 * usualMs, `${mutedMs} ms without replies, ${usualMs} ms with them`)
  }
})
