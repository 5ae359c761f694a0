import assert from 'node:assert/strict'
import test from 'node:test'
import { bytesFromHex, hexFromBytes, type NodeId, QuorateError } from '../../base/util/index.ts'
import { Registry, serve } from '../../cluster/rpc/index.ts'
import type { Member } from '../../replication/groups/index.ts'
import { ClusterAlarms, exchangeAlarms } from './cluster-alarms.ts'
import type { Alarm } from './node.ts'

/** Three members on one clock. RPCs to the leader are direct calls. */
class Cluster {
  nowMs = 0
  leader: NodeId = 1n
  ids: NodeId[] = [1n, 2n, 3n]
  readonly own = new Map<NodeId, Alarm['kind'][]>()
  readonly #alarms = new Map<NodeId, ClusterAlarms>()

  constructor() {
    for (const id of this.ids) this.#alarms.set(id, this.#open(id))
  }

  async exchange(...ids: NodeId[]): Promise<void> {
    for (const id of ids) await this.at(id).exchange(100)
  }

  at(id: NodeId): ClusterAlarms {
    const alarms = this.#alarms.get(id)
    assert.ok(alarms !== undefined)
    return alarms
  }

  respond(id: NodeId, request: Uint8Array): Promise<Uint8Array> {
    const registry = new Registry()
    serve(registry, exchangeAlarms, (own) => this.at(id).respond(own))
    return registry.dispatch(request)
  }

  /** The alarms that a member knows, such as "2 noSpace". */
  known(id: NodeId): string {
    return this.at(id)
      .list()
      .map(({ memberId, kind }) => `${memberId} ${kind}`)
      .join(', ')
  }

  #open(nodeId: NodeId): ClusterAlarms {
    const leader = (): NodeId => this.leader
    const askLeader = async (request: Uint8Array): Promise<Uint8Array> => {
      if (this.leader === 0n) throw new QuorateError('no-leader', '')
      return await this.respond(this.leader, request)
    }
    const group = {
      nodeId,
      get leader() {
        return leader()
      },
      askLeader,
      members: () => this.ids.map((id) => ({ id }) as Member),
    }
    const time = { monotonicMs: () => this.nowMs }
    return new ClusterAlarms({ group, time, own: () => this.own.get(nodeId) ?? [] })
  }
}

test('a member knows its own alarms at once, and learns those of the others from the leader', async () => {
  const cluster = new Cluster()
  cluster.own.set(2n, ['noSpace'])
  assert.deepEqual([cluster.known(1n), cluster.known(2n), cluster.known(3n)], ['', '2 noSpace', ''])
  await cluster.exchange(1n, 2n, 3n)
  cluster.own.set(1n, ['corrupt'])
  await cluster.exchange(3n)
  assert.equal(cluster.known(3n), '1 corrupt, 2 noSpace')
  assert.equal(cluster.known(1n), '1 corrupt, 2 noSpace')
  cluster.own.clear()
  await cluster.exchange(2n, 3n)
  assert.deepEqual([cluster.known(1n), cluster.known(2n), cluster.known(3n)], ['', '', ''])
})

test('reports survive a change of the leader, but not a silent or removed member', async () => {
  const cluster = new Cluster()
  cluster.own.set(2n, ['noSpace'])
  await cluster.exchange(2n, 3n)
  cluster.leader = 0n
  await cluster.exchange(2n, 3n)
  assert.equal(cluster.known(3n), '2 noSpace')
  cluster.leader = 3n
  cluster.nowMs = 4_000
  await cluster.exchange(1n)
  assert.equal(cluster.known(1n), '2 noSpace')
  // The last report of member 2 has expired.
  cluster.nowMs = 6_000
  assert.equal(cluster.known(3n), '')
  await cluster.exchange(1n)
  assert.equal(cluster.known(1n), '')
  await cluster.exchange(2n)
  assert.equal(cluster.known(3n), '2 noSpace')
  cluster.ids = [1n, 3n]
  assert.equal(cluster.known(3n), '')
})

test('request and response have the format of docs/internals/formats/peers.md', async () => {
  const cluster = new Cluster()
  cluster.own.set(1n, ['noSpace', 'corrupt'])
  const answer = await cluster.respond(1n, bytesFromHex('0103020000000000000001'))
  assert.equal(hexFromBytes(answer), '02010000000000000003020000000000000001')
  await assert.rejects(cluster.respond(1n, bytesFromHex('0103')), { code: 'frame-malformed' })
})
