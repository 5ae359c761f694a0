import assert from 'node:assert/strict'
import test from 'node:test'
import { rpcKinds } from './kinds.ts'
import { NodeRpc } from './node-rpc.ts'

test('each kind of RPC has its own handler, and others are refused', async () => {
  let receive = (_: Uint8Array): Promise<Uint8Array> => assert.fail('there is no handler')
  const rpc = new NodeRpc({
    nodeId: 1n,
    call: async (to) => Uint8Array.of(Number(to)),
    setHandler(handler) {
      receive = handler
    },
  })
  rpc.handle(rpcKinds.paxos, (request) => request.subarray(2))
  assert.deepEqual(await receive(Uint8Array.of(1, 6, 9)), Uint8Array.of(9))
  assert.deepEqual(
    await rpc.call(1n, Uint8Array.of(1, 6, 9), { timeoutMs: 1 }),
    Uint8Array.of(9),
    'a call to itself',
  )
  assert.deepEqual(await rpc.call(2n, Uint8Array.of(1, 6, 9), { timeoutMs: 1 }), Uint8Array.of(2))
  await assert.rejects(receive(Uint8Array.of(1, 7)), { code: 'unimplemented' })
  await assert.rejects(receive(Uint8Array.of(2, 6)), { code: 'format-unsupported' })
  await assert.rejects(receive(Uint8Array.of()), { code: 'format-unsupported' })
})
