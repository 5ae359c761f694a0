import assert from 'node:assert/strict'
import test from 'node:test'
import { bytesFromLatin1 } from '../../base/util/index.ts'
import type { Applied } from '../../etcd/mvcc/index.ts'
import type { GroupDefinition, QuorateNode, StateMachine } from '../../replication/groups/index.ts'
import { MoreGroups } from './more-groups.ts'

/** A run with one more group on two servers, whose state machines the test drives. */
async function start(): Promise<{ groups: MoreGroups; machines: StateMachine<unknown>[] }> {
  const groups = new MoreGroups(1, () => 0)
  const machines: StateMachine<unknown>[] = []
  const never = new Promise<never>(() => undefined)
  const node = {
    name: 'n1',
    group: { clusterId: 1n },
    raft: { configuration: { voters: [1n] } },
    startGroup: async ({ createMachine }: GroupDefinition<unknown>) => {
      machines.push(createMachine())
      return { propose: () => never }
    },
  } as unknown as QuorateNode<Applied>
  const time = { startTimer: () => undefined } as never
  await groups.start(node, time, 'n1')
  await groups.start(node, time, 'n2')
  return { groups, machines }
}

function apply(machine: StateMachine<unknown> | undefined, index: number, text: string): void {
  machine?.apply({ index, term: 1, timeMs: 0, command: bytesFromLatin1(text) })
}

test('equal texts at equal indexes are accepted, also when a restart applies them again', async () => {
  const { groups, machines } = await start()
  for (const machine of [...machines, machines[0]])
    for (const [i, text] of ['a', 'b'].entries()) apply(machine, i, text)
  assert.deepEqual(groups.violations, [])
})

test('two texts at the same index are a violation', async () => {
  const { groups, machines } = await start()
  apply(machines[0], 1, 'a')
  apply(machines[1], 1, 'b')
  assert.match(groups.violations[0]?.facts ?? '', /1 is "a" and "b"/)
})

test('a text that is applied twice is a violation', async () => {
  const { groups, machines } = await start()
  apply(machines[0], 1, 'a')
  apply(machines[0], 2, 'a')
  assert.match(groups.violations[0]?.facts ?? '', /"a" is at 1 and 2/)
})

test('a forced new cluster may replace earlier texts', async () => {
  const { groups, machines } = await start()
  apply(machines[0], 1, 'a')
  groups.forced()
  apply(machines[1], 1, 'b')
  assert.deepEqual(groups.violations, [])
})
