import { emptyBytes } from '../../base/util/index.ts'
import { queueOf } from '../jobs/index.ts'
import { decodeCommand } from './command-codec.ts'
import type { Operation, TransactionOperation, WriteCommand } from './contract.ts'

/** A key or range that a command may change. */
export interface DescribedChange {
  readonly key: Uint8Array
  /** End of the range, in etcd's notation. Empty: only `key`. */
  readonly rangeEnd: Uint8Array
  /** The new value. Undefined: the command deletes the keys, or keeps their value. */
  readonly value: Uint8Array | undefined
  readonly isDelete: boolean
  /** True for a change in the `failure` branch of a transaction. */
  readonly isOtherwise: boolean
}

export interface CommandDescription {
  /** The kind of command in words, such as "lease grant". */
  readonly kind: string
  /** Details that the keys do not show, such as "lease 7b, 60 s". */
  readonly text: string
  readonly changes: readonly DescribedChange[]
}

const namesShown = 5

/**
 * Describes a command for people. Keys and values share the memory of `bytes`. Entries of the catalog are only named:
 * some contain secrets. Errors: those of `decodeCommand`.
 */
export function describeCommand(bytes: Uint8Array): CommandDescription {
  return describeWrite(decodeCommand(bytes).write)
}

function describeWrite(write: WriteCommand): CommandDescription {
  switch (write.kind) {
    case 'put':
      return {
        kind: 'put',
        text: write.lease === 0n ? '' : leaseText(write.lease),
        changes: [...changesOf(write, false)],
      }
    case 'deleteRange':
      return { kind: 'delete', text: '', changes: [...changesOf(write, false)] }
    case 'transaction':
      return describeTransaction(write, '')
    case 'catalogTransaction':
      return describeTransaction(write.transaction, listText(write.additions.map(({ prefix }) => prefix)))
    case 'jobs': {
      const { operations, task } = write.jobs
      const texts = [
        ...operations.map((each) => `${each.kind} ${queueOf(each)}`),
        ...(task ? [task.kind] : []),
      ]
      const changes = write.keys === undefined ? [] : [...changesOf(write.keys.transaction, false)]
      return { kind: 'jobs', text: listText(texts) || 'work that is due', changes }
    }
    case 'compact':
      return { kind: 'compaction', text: `up to revision ${write.revision}`, changes: [] }
    case 'leaseGrant':
      return {
        kind: 'lease grant',
        text: `${leaseText(write.id)}, ${write.ttlSeconds} s${write.hasDeadline ? ', deadline' : ''}`,
        changes: [],
      }
    case 'leaseRevoke':
      return { kind: write.expired ? 'lease end' : 'lease revoke', text: leaseText(write.id), changes: [] }
    case 'leaseCheckpoint': {
      const leases = write.leases.map(({ id, remainingSeconds }) => `${leaseText(id)}: ${remainingSeconds} s`)
      return { kind: 'lease checkpoint', text: listText(leases), changes: [] }
    }
    case 'catalog':
      return { kind: 'catalog', text: listText(write.changes.map(({ name }) => name)), changes: [] }
  }
}

function describeTransaction(transaction: TransactionOperation, text: string): CommandDescription {
  return { kind: 'transaction', text, changes: [...changesOf(transaction, false)] }
}

function* changesOf(operation: Operation, isOtherwise: boolean): Generator<DescribedChange, void, void> {
  if (operation.kind === 'transaction') {
    for (const inner of operation.success) yield* changesOf(inner, isOtherwise)
    for (const inner of operation.failure) yield* changesOf(inner, true)
  } else if (operation.kind === 'put') {
    const { key, value, ignoreValue } = operation
    yield { key, rangeEnd: emptyBytes, value: ignoreValue ? undefined : value, isDelete: false, isOtherwise }
  } else if (operation.kind === 'deleteRange') {
    const { key, rangeEnd } = operation
    yield { key, rangeEnd, value: undefined, isDelete: true, isOtherwise }
  }
}

function leaseText(id: bigint): string {
  return `lease ${id.toString(16)}`
}

function listText(names: readonly string[]): string {
  const left = names.length - namesShown
  return left > 0 ? `${names.slice(0, namesShown).join(', ')} and ${left} more` : names.join(', ')
}
