import assert from 'node:assert/strict'
import test from 'node:test'
import { emptyBytes, QuorateError, SeededRandom } from '../../../base/util/index.ts'
import { Scheduler, SimulatedMachine, SimulatedNetwork } from '../../../testing/simulator/index.ts'
import { RpcEndpoint, type RpcEndpointOptions } from './rpc-endpoint.ts'

const timeoutMs = 2_000
const response = { kind: 'rpcResponse', code: undefined, text: '', bytes: Uint8Array.of(7) } as const

function open() {
  const [scheduler, random] = [new Scheduler(), new SeededRandom(1)]
  const network = new SimulatedNetwork({ scheduler, random })
  const { time } = new SimulatedMachine({ name: 'a', scheduler, network, random }).boot()
  const sent: (Parameters<RpcEndpointOptions['send']>[1] & { readonly tick: number })[] = []
  const failures: unknown[] = []
  const rpc = new RpcEndpoint({
    time,
    limits: { tickMs: 100, electionTicks: 10, pendingRpcsMax: 2 },
    seed: 0,
    send: (to, message) => to !== 9n && sent.push({ ...message, tick: Math.round(scheduler.now / 100) }) > 0,
    failed: (error) => failures.push(error),
  })
  return { scheduler, rpc, sent, failures }
}

test('a request is retried with backoff until its deadline, unless it is sent once', async () => {
  const { scheduler, rpc, sent } = open()
  const calls = [true, false].map((isSentOnce) =>
    rpc.call(3n, 'replica', emptyBytes, { timeoutMs, isSentOnce }),
  )
  await scheduler.complete(Promise.all(calls.map((call) => assert.rejects(call, { code: 'timeout' }))))
  assert.deepEqual(
    sent.map(({ id, tick }) => `${id}@${tick}`),
    ['1@0', '2@0', '2@5', '2@15'],
  )
  assert.equal(rpc.pendingCount, 0)
})

test('a change of the leader ends the calls to the leader, and not those to a replica', async () => {
  const { rpc } = open()
  const toLeader = rpc.call(2n, 'api', emptyBytes, { timeoutMs })
  const toReplica = rpc.call(2n, 'replica', emptyBytes, { timeoutMs })
  rpc.leaderChanged()
  await assert.rejects(toLeader, { code: 'leader-changed' })
  rpc.receive(2n, { ...response, id: 2 })
  assert.deepEqual(await toReplica, response.bytes)
})

test('a call fails at once if its peer is unreachable, too many are pending, or the node stops', async () => {
  const { rpc } = open()
  const call = (to: bigint): Promise<Uint8Array> => rpc.call(to, 'replica', emptyBytes, { timeoutMs })
  await assert.rejects(call(9n), { code: 'no-leader' })
  const pending = [call(2n), call(2n)]
  await assert.rejects(call(2n), { code: 'overloaded' })
  rpc.stop('shutting down')
  await Promise.all([...pending, call(2n)].map((each) => assert.rejects(each, { code: 'stopped' })))
})

test('the caller gets the QuorateError of a handler, and any other error is a failure of this node', async () => {
  const { scheduler, rpc, sent, failures } = open()
  const bug = new TypeError('a bug')
  rpc.handle('api', () => Promise.reject(new QuorateError('lease-not-found', 'no such lease')))
  rpc.handle('node', () => Promise.reject(bug))
  for (const audience of ['api', 'node', 'replica'] as const)
    rpc.receive(2n, { kind: 'rpcRequest', id: 1, audience, bytes: emptyBytes })
  await scheduler.run(1)
  const codes = sent.map((message) => message.kind === 'rpcResponse' && message.code)
  assert.deepEqual(codes.sort(), ['lease-not-found', 'unimplemented'])
  assert.deepEqual(failures, [bug])
})
