import assert from 'node:assert/strict'
import test from 'node:test'
import { present, utf8Encode } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import { ConsumerGroups } from './consumer-groups.ts'
import type { CoordinatorCommand, EventResult } from './contract.ts'
import { type CoordinatorRow, CoordinatorState } from './coordinator-state.ts'
import { slotOf, slotOfNumber } from './slots.ts'
import { newHead, SnapshotDecoder, SnapshotEncoder } from './snapshot.ts'

const [group, transactionalId] = ['billing', 'transfer']
const producer = { id: 1_000, epoch: 0 }
const offsets = [{ partition: 'a-0', offset: 7, leaderEpoch: 1, metadata: '' }]
const init = { kind: 'initProducer', transactionalId, timeoutMs: 1, known: undefined } as const
const add = { kind: 'addOffsets', transactionalId, producer, canBegin: true, group, offsets } as const
const end = {
  kind: 'endTransaction',
  transactionalId,
  producer,
  isCommitted: true,
  hasNewEpoch: false,
} as const

function unexpected(): void {
  assert.fail('a coordinator has no such rows')
}

class Coordinator {
  readonly groups = new ConsumerGroups(() => undefined)
  readonly state = new CoordinatorState(this.groups, () => undefined)
  readonly head = newHead()

  apply(command: CoordinatorCommand): EventResult {
    const entry = { index: ++this.head.appliedIndex, term: 1, timeMs: 0 }
    return this.state.apply(command, { entry, head: this.head, snapshot: 0 })
  }

  errorOf(command: CoordinatorCommand): number | string {
    const result = this.apply(command)
    return result.kind === 'transaction' ? result.errorCode : result.kind
  }

  /** The child gets its rows through a snapshot. */
  split(id: string): Coordinator {
    const rows: CoordinatorRow[] = this.state.split([slotOf(id)], { head: this.head, snapshot: 0 })
    const child = new Coordinator()
    const decoder = new SnapshotDecoder({
      head: (head) => Object.assign(child.head, head),
      offset: (name, offset) => child.groups.commit(name, offset, { ...offset, snapshot: 0 }),
      group: (name, savedMs, state) => child.groups.save(name, state, { savedMs, snapshot: 0 }),
      coordinator: (row) => child.state.put(row),
      partition: unexpected,
      dropped: unexpected,
      share: unexpected,
      split: unexpected,
      settings: unexpected,
      hold: unexpected,
    })
    decoder.write(present(new SnapshotEncoder(1, this.head, rows.values()).next(), 'a snapshot has a chunk'))
    decoder.finish()
    return child
  }
}

test('a split takes the offsets and the state of a consumer group, and the parent refuses it', () => {
  const parent = new Coordinator()
  for (const name of [group, 'other']) {
    parent.apply({ kind: 'commitOffsets', group: name, offsets })
    parent.apply({ kind: 'saveGroup', group: name, state: utf8Encode(name) })
  }
  const child = parent.split(group)
  for (const [{ groups }, name] of [
    [parent, 'other'],
    [child, group],
  ] as const) {
    assert.deepEqual([...groups.names(), ...Array.from(groups.saved(), (row) => row.group)], [name, name])
    assert.equal(groups.offset(name, 'a-0')?.offset, 7)
  }
  assert.equal(parent.errorOf({ kind: 'commitOffsets', group, offsets }), 'moved')
  assert.equal(child.errorOf({ kind: 'commitOffsets', group, offsets }), 'done')
})

test('the offsets of an open transaction stay pending when a split separates them from it', () => {
  const parent = new Coordinator()
  for (const command of [init, add]) parent.apply(command)
  const child = parent.split(group)
  assert.deepEqual([...child.state.pendingOffsets(group)], ['a-0'])
  assert.equal(parent.errorOf(add), 'moved', 'the transaction no longer keeps offsets')
  parent.apply(end)
  const complete = { kind: 'completeTransaction', transactionalId, transaction: 2 } as const
  assert.equal(parent.errorOf(complete), 'moved', 'it would leave the offsets pending for ever')
  assert.equal(child.groups.offset(group, 'a-0'), undefined)
  child.apply({ kind: 'settleOffsets', group, transactionalId, transaction: 2, isCommitted: true })
  assert.equal(child.groups.offset(group, 'a-0')?.offset, 7)
  assert.equal(child.state.pendingOffsets(group).size, 0)
  assert.equal(parent.errorOf({ ...complete, hasSettled: true }), errorCodes.none)
  assert.deepEqual([...parent.groups.names()], [])
})

test('offsets that arrive after the end of their transaction, or in another term, are refused', () => {
  const child = new Coordinator().split(group)
  const staged = { group, transactionalId, transaction: 5 }
  const stage = { kind: 'stageOffsets', ...staged, term: 1, offsets } as const
  assert.equal(child.errorOf({ ...stage, term: 2 }), errorCodes.notCoordinator)
  assert.equal(child.errorOf(stage), errorCodes.none)
  child.apply({ kind: 'settleOffsets', ...staged, isCommitted: false })
  assert.equal(child.errorOf(stage), errorCodes.invalidTxnState)
  assert.equal(child.errorOf({ ...stage, transaction: 6 }), errorCodes.none)
  child.apply({ kind: 'settleOffsets', ...staged, isCommitted: true })
  assert.deepEqual([...child.groups.names()], [], 'a late outcome does not end the next transaction')
  assert.equal(child.state.pendingOffsets(group).size, 1)
})

test('a group with some slots gives its producers only the ids that it was granted', () => {
  const child = new Coordinator().split(transactionalId)
  assert.equal(child.errorOf(init), errorCodes.coordinatorLoadInProgress)
  const grant = { kind: 'grantProducerIds', first: 1_000, count: 1 } as const
  child.apply(grant)
  assert.equal(child.errorOf(init), errorCodes.none)
  child.apply(grant)
  assert.equal(child.state.needsProducerIds, true, 'a repeated grant has no effect')
  child.apply({ ...add, offsets: [] })
  const { number = 0 } = child.state.transactions.get(transactionalId)?.transaction ?? {}
  assert.equal(slotOfNumber(number), slotOf(transactionalId))
})
