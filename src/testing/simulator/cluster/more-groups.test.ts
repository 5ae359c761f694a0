import assert from 'node:assert/strict'
import test from 'node:test'
import { bytesFromLatin1 } from '../../../base/util/index.ts'
import type { GroupKind, ReplicaShape } from '../../../cluster/placement/index.ts'
import type { Applied } from '../../../etcd/mvcc/index.ts'
import type { GroupDefinition, QuorateNode, StateMachine } from '../../../replication/groups/index.ts'
import { MoreGroups } from './more-groups.ts'

type Machine = StateMachine<unknown> | undefined

/** A run with one more group on two servers, whose state machines the test drives. */
async function start(): Promise<{ groups: MoreGroups; machines: Machine[] }> {
  const groups = new MoreGroups(1, () => 0)
  return { groups, machines: [await startMember(groups, 1n), await startMember(groups, 2n)] }
}

async function startMember(groups: MoreGroups, nodeId: bigint): Promise<Machine> {
  let machine: Machine
  const never = new Promise<never>(() => undefined)
  const node = {
    group: { clusterId: 1n, nodeId },
    raft: { configuration: { voters: [1n] } },
    startGroup: async ({ createMachine }: GroupDefinition<unknown>) => {
      machine = createMachine()
      return { propose: () => never }
    },
  } as unknown as QuorateNode<Applied>
  let kind: GroupKind | undefined
  const replicas = {
    host: (hosted: GroupKind) => {
      kind = hosted
    },
    update: async () => void (await kind?.start({ group: 1 } as ReplicaShape)),
  }
  await groups.start(node, replicas, { startTimer: () => undefined } as never, `n${nodeId}`)
  return machine
}

function apply(machine: Machine, index: number, text: string): void {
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

test('a forced new cluster may replace a text that a member of the old one applies again', async () => {
  const { groups, machines } = await start()
  apply(machines[0], 1, 'a')
  groups.forced([1n])
  apply(await startMember(groups, 1n), 1, 'a')
  apply(await startMember(groups, 2n), 1, 'b')
  assert.deepEqual(groups.violations, [])
})

test('after a forced new cluster, a text from the other history is a violation on both sides', async () => {
  const { groups, machines } = await start()
  apply(machines[0], 1, 'a')
  groups.forced([1n])
  apply(await startMember(groups, 2n), 1, 'b')
  apply(await startMember(groups, 1n), 1, 'b')
  apply(await startMember(groups, 3n), 1, 'a')
  assert.deepEqual(
    groups.violations.map(({ facts }) => facts),
    ['group 1: 1 is "a" and "b"', 'group 1: 1 is "b" and "a"'],
  )
})
