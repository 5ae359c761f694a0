// Calls that wait for their turn, or for the login of another call.
import assert from 'node:assert/strict'
import type { Socket } from 'node:net'
import { duplexPair } from 'node:stream'
import test from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { emptyBytes, QuorateError } from '../../base/util/index.ts'
import { FrameWriter, headerList, http2Error, settingId } from '../../net/http2/index.ts'
import type { CallEnd } from './call-end.ts'
import { type CallHandlers, type CallRequest, Connection } from './connection.ts'
import { Credentials } from './credentials.ts'
import type { Members } from './members.ts'
import { methods } from './methods.ts'
import { callMethod } from './unary-call.ts'

test('a server that closes the connection has begun no call that was waiting', async () => {
  const [socket, server] = duplexPair()
  const connection = new Connection(socket as Socket, () => undefined)
  const output = new FrameWriter()
  output.settings([[settingId.maxConcurrentStreams, 1]])
  for (const piece of output.take()) server.write(piece)
  await connection.ready(5_000)
  const ends: CallEnd[] = []
  const allEnded = new Promise<void>((resolve) => {
    const onEnd = (end: CallEnd): void => {
      if (ends.push(end) === 3) resolve()
    }
    const request = { headers: headerList([]), message: emptyBytes, isEndless: false }
    for (let i = 0; i < 3; i++) connection.open(request, { onMessage: () => undefined, onEnd })
  })
  output.goAway(0, http2Error.noError, emptyBytes)
  for (const piece of output.take()) server.write(piece)
  await allEnded
  assert.deepEqual(
    ends.map((end) => end.kind === 'lost' && end.mayHaveRun),
    [false, false, false],
  )
})

test('a call with little time does not end the others that wait for its login', async () => {
  let loginCount = 0
  const credentials = new Credentials({ name: 'ada', password: 'secret' }, async (_, { timeoutMs }) => {
    if (++loginCount > 1) return 'token'
    await sleep(timeoutMs)
    throw new QuorateError('timeout', `no answer within ${timeoutMs} ms`)
  })
  const connection = {
    receivedMs: 0,
    open(_: CallRequest, handlers: CallHandlers) {
      process.nextTick(() => {
        handlers.onMessage(emptyBytes)
        handlers.onEnd({ kind: 'status', status: 0, text: '', detail: undefined, outcome: undefined })
      })
    },
  }
  const link = { connection, endpoint: { text: 'a:2379', isSecure: false, at: { host: 'a', port: 2379 } } }
  const main = { link, connect: async () => link }
  const members = { main, count: 1, hasConnected: true } as unknown as Members
  const context = { members, credentials, earlierWatches: undefined }
  const compact = (timeoutMs: number): Promise<unknown> =>
    callMethod(context, methods.compact, { revision: 1, physical: false }, 'write', {
      signal: undefined,
      timeoutMs,
    })
  const [short, long] = await Promise.allSettled([compact(20), compact(5_000)])
  assert.deepEqual([short.status, long.status, loginCount], ['rejected', 'fulfilled', 2])
})
