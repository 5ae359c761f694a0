import assert from 'node:assert/strict'
import test from 'node:test'
import { emptyBytes, type NodeId, QuorateError, SeededRandom } from '../../base/util/index.ts'
import { Scheduler, SimulatedMachine, SimulatedNetwork } from '../../testing/simulator/index.ts'
import { Liveness } from './liveness.ts'

/** `unreachableMs`: for the nodes 1, 2 and 3. */
function open(...unreachableMs: number[]) {
  const [scheduler, random] = [new Scheduler(), new SeededRandom(1)]
  const network = new SimulatedNetwork({ scheduler, random })
  const peer = { isUp: true, probes: 0, ids: [1n, 2n, 3n] }
  const liveness = new Liveness({
    time: new SimulatedMachine({ name: 'a', scheduler, network, random }).boot().time,
    nodes: { list: () => ({ ids: peer.ids, removed: [] }), all: () => [] },
    node: {
      group: { nodeId: 1n, clusterId: 1n },
      lastingVoters: peer.ids,
      unreachableMs: (id) => unreachableMs[Number(id) - 1] ?? 0,
      fail: assert.ifError,
      peers: { isInContact: () => true },
    },
    rpc: {
      async call(_, request) {
        assert.deepEqual(request, Uint8Array.of(1, 9, 1), 'released builds respond to this request')
        peer.probes++
        await scheduler.wait(1)
        if (!peer.isUp) throw new QuorateError('timeout', 'no response')
        return emptyBytes
      },
    },
  })
  const isReachable = (): Promise<boolean> => scheduler.complete(Promise.resolve(liveness.isReachable(2n)))
  return { scheduler, liveness, peer, isReachable }
}

const offline = (...unreachableMs: number[]): NodeId[] => [
  ...open(...unreachableMs).liveness.offline([1n, 2n, 3n]),
]

test('a node is offline after three seconds without a connection', () => {
  assert.deepEqual(offline(0, 0, 2_999), [])
  assert.deepEqual(offline(0, 0, 3_000), [3n])
})

test('a node without a connection to a majority reports no other as offline', () => {
  assert.deepEqual(offline(0, 60_000, 60_000), [])
})

test('only a quiet node is probed, and concurrent callers share the probe', async () => {
  const { scheduler, liveness, peer, isReachable } = open()
  void liveness.isReachable(2n)
  assert.equal(await isReachable(), true)
  assert.equal(liveness.isReachable(2n), true)
  assert.equal(peer.probes, 1)
  await scheduler.run(400)
  peer.isUp = false
  assert.equal(await isReachable(), false)
})

test('a suspect is unreachable at once, and is probed until it responds or is removed', async () => {
  const { scheduler, liveness, peer } = open()
  liveness.suspect(2n)
  assert.equal(liveness.isReachable(2n), false)
  await scheduler.run(400)
  assert.equal(liveness.isReachable(2n), true)
  peer.isUp = false
  liveness.suspect(2n)
  await scheduler.run(1_000)
  peer.ids = [1n, 3n]
  await scheduler.run(1_000)
  assert.equal(peer.probes, 4)
})

test('the wait for a slow response lasts while the node responds to probes', async () => {
  const { scheduler, liveness, peer } = open()
  const slow = (): Promise<Uint8Array | undefined> =>
    scheduler.complete(
      liveness.whileReachable(
        2n,
        scheduler.wait(10_000).then(() => emptyBytes),
      ),
    )
  assert.equal(await slow(), emptyBytes)
  peer.isUp = false
  assert.equal(await slow(), undefined)
})
