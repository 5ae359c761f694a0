// The parts of a broker over replicas that a test provides. All groups are local.
import assert from 'node:assert/strict'
import { silentLogger } from '../../../src/base/io/index.ts'
import { createNodeTime } from '../../../src/base/platform/index.ts'
import type { Topic } from '../../../src/kafka/broker/contract/contract.ts'
import { type Coordination, openCoordination } from '../../../src/kafka/broker/coordination.ts'
import { Coordinators } from '../../../src/kafka/broker/partitions/coordinators.ts'
import type { Replica } from '../../../src/kafka/broker/partitions/group-access.ts'
import { Traffic } from '../../../src/kafka/broker/partitions/traffic.ts'
import type { OutboxOptions } from '../../../src/kafka/broker/transactions/outbox.ts'
import type { EventLog } from '../../../src/kafka/state/index.ts'

const emptyPartition = { startOffset: 0, endOffset: 0, stableOffset: 0, segments: [], epochs: [] }

export function replicaOf(
  number: number,
  log: EventLog,
  parts: Pick<Replica, 'isReady' | 'propose' | 'waitApplied'> & Partial<Replica>,
): Replica {
  return {
    number,
    log,
    term: 1,
    requireReady: () => undefined,
    confirm: async () => undefined,
    catchUp: async () => undefined,
    partition: (name) => log.partition(name) ?? emptyPartition,
    ...parts,
  }
}

export function localCoordination(
  local: (number: number) => Replica | undefined,
  options: Partial<Parameters<typeof openCoordination>[0]> = {},
): Coordination {
  // A call reaches the handler on the same replica, which then stands for that of the leader.
  const handlers = new Map<string | undefined, (request: never, context: never) => unknown>()
  let isServing = false
  const replicaAt = (number: number): Replica | undefined => {
    const replica = local(number)
    return replica && isServing ? { ...replica, isReady: true } : replica
  }
  return openCoordination({
    time: createNodeTime(),
    logger: silentLogger,
    traffic: new Traffic(),
    coordinators: new Coordinators({ get: () => undefined }, local),
    calls: {
      serve: ({ name }, handler) => void handlers.set(name, handler),
      async call(group, { name }, request, timeoutMs) {
        const handler = handlers.get(name) ?? assert.fail(`${name} has no handler`)
        isServing = true
        const response = handler(request as never, { group, timeoutMs } as never)
        isServing = false
        return response as never
      },
    },
    local: replicaAt,
    keepsReplicas: () => true,
    replicas: () => [],
    groupOf: () => undefined,
    leaderOf: () => assert.fail('the test has no partitions'),
    awaitLeader: async () => undefined,
    confirmTopics: async () => ({ isDeleted: () => true }),
    settings: { bind: () => assert.fail('the test deletes no records') },
    ...options,
  })
}

/** For an outbox with one topic. */
export function localOutbox(
  topic: Topic,
  local: (number: number) => Replica,
): Pick<OutboxOptions, 'topic' | 'table' | 'groups' | 'deliversFor' | 'awaitLeader'> {
  const groupOf = (partition: string): number | undefined => topic.partitions[Number(partition.split('-')[1])]
  return {
    topic: () => topic,
    table: { topics: [topic], isWhole: true },
    groups: localCoordination(local, { groupOf }).access,
    deliversFor: () => false,
    awaitLeader: async () => undefined,
  }
}
