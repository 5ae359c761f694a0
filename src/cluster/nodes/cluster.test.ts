import assert from 'node:assert/strict'
import test from 'node:test'
import { silentLogger } from '../../base/io/index.ts'
import { type NodeId, QuorateError, SeededRandom } from '../../base/util/index.ts'
import { NodeRpc } from '../rpc/index.ts'
import type { Group, Member } from '../../replication/groups/index.ts'
import { Scheduler, SimulatedMachine, SimulatedNetwork } from '../../testing/simulator/index.ts'
import { createGossipMember, membersViewOf } from './cluster.ts'

test('members of group 0 see each other, where they run, and who does not answer', async () => {
  const scheduler = new Scheduler()
  const random = new SeededRandom(1)
  const network = new SimulatedNetwork({ scheduler, random })
  const members = [1n, 2n, 3n].map((id) => ({ id }) as Member)
  const handlers = new Map<NodeId, (question: Uint8Array) => Promise<Uint8Array>>()
  const start = (nodeId: NodeId) => {
    const group = {
      nodeId,
      clusterId: 9n,
      members: () => members,
      setQuestionHandler: (handler) => handlers.set(nodeId, handler),
      askReplica: async (id, question, { isSentOnce }) => {
        assert.equal(isSentOnce, true, 'a repeated ping would hide that one was lost')
        await scheduler.wait(1)
        const handler = handlers.get(id)
        if (handler === undefined || !handlers.has(nodeId)) throw new QuorateError('timeout', 'no answer')
        return handler(question)
      },
    } as Partial<Group<unknown>> as Group<unknown>
    const machine = new SimulatedMachine({ name: `${nodeId}`, scheduler, network, random: random.fork() })
    const environment = { ...machine.boot(), logger: silentLogger }
    const config = { dataDirectory: '.', zone: `zone ${nodeId}`, redisSplitRule: 'keep-all' } as const
    const gossip = createGossipMember(config, environment, {
      group,
      rpc: new NodeRpc(group),
      members: { listed: members.map(({ id }) => id) },
    })
    gossip.start()
    return gossip
  }
  const first = start(1n)
  for (const { id } of members.slice(1)) start(id)
  const seen = (): string[] =>
    membersViewOf(first, []).members.map(({ id, state, entries }) => {
      return `${id} ${state} ${entries.find(({ name }) => name === 'zone')?.value}`
    })
  await scheduler.run(10_000)
  assert.deepEqual(seen(), ['1 alive zone 1', '2 alive zone 2', '3 alive zone 3'])
  handlers.delete(3n)
  await scheduler.run(60_000)
  assert.deepEqual(seen().slice(1), ['2 alive zone 2', '3 failed zone 3'])
})
