import assert from 'node:assert/strict'
import test from 'node:test'
import type { Time } from '../../base/io/index.ts'
import { equalBytes, QuorateError } from '../../base/util/index.ts'
import type { PeerRpc } from '../../replication/groups/index.ts'
import { type Handler, PiecedRpc } from './pieced-rpc.ts'
import { messageBytesMax, pieceBytes, pieceSteps, referenceTo, wholeBytesMax } from './pieces.ts'

type Wire = (request: Uint8Array, deliver: Handler) => Promise<Uint8Array>

const newKind = 200

/** A node that calls itself over `wire`. */
function connect(handler: Handler, wire: Wire = (request, deliver) => deliver(request)) {
  const sizes: number[] = []
  const timers: (() => void)[] = []
  let nowMs = 0
  const time = {
    monotonicMs: () => nowMs,
    startTimer: (_: number, fire: () => void) => {
      timers.push(fire)
      return { cancel: () => undefined }
    },
  } as Time
  let deliver = handler
  const peers: PeerRpc = {
    nodeId: 1n,
    call: async (_, request) => {
      const response = await wire(request, deliver)
      sizes.push(request.length, response.length)
      return response
    },
    setHandler: (given) => {
      deliver = given
    },
  }
  let lastId = 0n
  const rpc = new PiecedRpc(peers, time, () => ++lastId)
  rpc.setHandler(handler)
  const pass = (ms: number): void => {
    nowMs += ms
    for (const fire of timers.splice(0)) fire()
  }
  return { call: (request: Uint8Array) => rpc.call(1n, request, { timeoutMs: 1 }), sizes, pass, timers }
}

function requestWith(kind: number, size: number): Uint8Array {
  const request = new Uint8Array(size)
  for (let at = 0; at < size; at += 1_000) request[at] = at % 251
  request.set([1, kind])
  return request
}

const echo: Handler = async (request) => request

test('a large request and its response travel in pieces, and duplicates of all steps run the handler once', async () => {
  let runs = 0
  const late: (() => Promise<Uint8Array>)[] = []
  const { call, sizes } = connect(
    async (request) => {
      runs++
      return request
    },
    (request, deliver) => {
      late.push(() => deliver(request))
      deliver(request).catch(() => undefined)
      return deliver(request)
    },
  )
  const request = requestWith(newKind, wholeBytesMax + pieceBytes + 7)
  assert.ok(equalBytes(await call(request), request))
  await Promise.allSettled(late.map((repeat) => repeat()))
  assert.equal(runs, 1)
  assert.ok(Math.max(...sizes) < pieceBytes + 32)
})

test('small messages, and the kinds that released builds know, are unchanged on the wire', async () => {
  for (const request of [requestWith(newKind, wholeBytesMax), requestWith(10, wholeBytesMax + 1)]) {
    const { call, sizes, timers } = connect(echo)
    assert.ok((await call(request)) === request)
    assert.deepEqual([sizes, timers], [[request.length, request.length], []])
  }
})

test('a response that looks like a reference arrives as it is', async () => {
  const { call } = connect(async () => referenceTo(7n, 9))
  assert.deepEqual(await call(requestWith(newKind, 2)), referenceTo(7n, 9))
})

test('abandoned responses are bounded and expire, and no error denies that the handler has run', async () => {
  const large = new Uint8Array(messageBytesMax)
  const unreachable = new QuorateError('no-leader', 'unreachable')
  const { call, pass, timers } = connect(
    async () => large,
    (request, deliver) => (request[1] === newKind ? deliver(request) : Promise.reject(unreachable)),
  )
  const request = requestWith(newKind, 2)
  for (let i = 0; i < 3; i++) await assert.rejects(call(request), { code: 'timeout', message: /unreachable/ })
  pass(9_000)
  await assert.rejects(call(request), { code: 'timeout', message: /too many/ })
  pass(1_000)
  assert.equal(timers.length, 0)
  await assert.rejects(call(request), { code: 'timeout', message: /unreachable/ })
})

test('a request that is too large or lacks a piece is not handled', async () => {
  const { call } = connect(
    () => assert.fail('handled'),
    async (request, deliver) =>
      request[2] === pieceSteps.put && request.length < 100 ? request : deliver(request),
  )
  await assert.rejects(call(requestWith(newKind, wholeBytesMax + 1)), /a piece of the request is missing/)
  await assert.rejects(call(new Uint8Array(messageBytesMax + 1).fill(newKind, 0, 2)), {
    code: 'request-too-large',
  })
})
