import assert from 'node:assert/strict'
import test from 'node:test'
import { localCoordination, replicaOf } from '../../../../test/support/broker/local-groups.ts'
import { errorCodes } from '../../codec/index.ts'
import { type EventCommand, EventLog, type EventResult, encodeEventCommand } from '../../state/index.ts'
import type { TransactionStore } from '../contract/contract.ts'

const transactionalId = 'transfer'
const partitions = [{ partition: 'orders-0', group: 2 }]

/** A replica that applies what it is told. */
class Replica {
  readonly log = new EventLog({ recentBytesMax: 1_000, appended: () => undefined })
  proposals = 0
  /** Term of the leader that gets the commands. */
  term = 1
  readonly #missing: EventCommand[] = []
  readonly #awaited: EventCommand[] = []

  apply(command: EventCommand): EventResult {
    const index = this.log.appliedIndex + 1
    return this.log.apply({ index, term: this.term, timeMs: 1, command: encodeEventCommand(command) })
  }

  /** The command is committed, but this replica does not know it yet. */
  miss(command: EventCommand): void {
    this.#missing.push(command)
  }

  /** The command is committed while the coordinator waits for it. */
  awaited(command: EventCommand): void {
    this.#awaited.push(command)
  }

  groupOf(number: number): ReturnType<typeof replicaOf> {
    return replicaOf(number, this.log, {
      isReady: false,
      propose: async <Kind extends EventResult['kind']>(command: EventCommand) => {
        this.proposals++
        for (const missing of this.#missing.splice(0)) this.apply(missing)
        return this.apply(command) as Extract<EventResult, { kind: Kind }>
      },
      waitApplied: async (isReached) => {
        for (const awaited of this.#awaited.splice(0)) this.apply(awaited)
        assert.ok(isReached())
      },
    })
  }
}

function coordinatorOf(...replicas: readonly Replica[]): TransactionStore {
  const groups = replicas.map((replica, i) => replica.groupOf(i + 1))
  return localCoordination((number) => groups[number - 1]).transactions
}

const producer = { id: 1_000, epoch: 0 }
const init = { kind: 'initProducer', transactionalId, timeoutMs: 1, known: undefined } as const
const join = { kind: 'joinTransaction', transactionalId, producer, partitions, canBegin: true } as const
const end = {
  kind: 'endTransaction',
  transactionalId,
  producer,
  isCommitted: true,
  hasNewEpoch: false,
} as const

test('a node that is behind does not take the last transaction of a producer for the present one', async () => {
  const [first, second] = [new Replica(), new Replica()]
  const coordinator = coordinatorOf(first, second)
  const request = { transactionalId, producer, partitions, canBegin: false }
  first.apply(init)
  first.apply(join)
  assert.equal((await coordinator.join(request, 1)).transaction, 2)
  assert.equal(first.proposals, 0, 'the node knows the transaction')

  first.miss(end)
  const mark = { partition: 'orders-0', transaction: 2, isCommitted: true, producer, coordinatorEpoch: 1 }
  second.apply({ kind: 'mark', marks: [mark] })
  first.miss({ kind: 'completeTransaction', transactionalId, transaction: 2 })
  first.miss(join)
  assert.equal((await coordinator.join(request, 1)).transaction, 5)
  assert.equal(first.proposals, 1)
})

test('a request that reaches the next coordinator late does not end the next transaction', async () => {
  const replica = new Replica()
  const coordinator = coordinatorOf(replica)
  replica.apply(init)
  replica.apply(join)
  // The node was the coordinator when it got the request. Then it lost the other nodes, until they had another leader.
  replica.term = 2
  assert.equal((await coordinator.change(end, 1)).errorCode, errorCodes.notCoordinator)
  assert.equal(replica.log.transaction(transactionalId)?.transaction?.phase, 'open')
})

test('a client that has given up on its request for an epoch keeps the one that it got later', async () => {
  const replica = new Replica()
  const coordinator = coordinatorOf(replica)
  for (const command of [init, join, end]) replica.apply(command)
  replica.awaited({ kind: 'completeTransaction', transactionalId, transaction: 2 })
  replica.awaited(init)
  assert.equal((await coordinator.change(init, 1)).errorCode, errorCodes.concurrentTransactions)
  assert.deepEqual(replica.log.transaction(transactionalId)?.producer, { id: 1_000, epoch: 1 })
})
