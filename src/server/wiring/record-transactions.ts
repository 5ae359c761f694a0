import { assert, QuorateError } from '../../base/util/index.ts'
import type { CatalogReads } from '../../cluster/catalog/index.ts'
import { type Applied, additionName, currentAccessVersion, encodeCommand } from '../../etcd/mvcc/index.ts'
import { costOf, type TransactRecords } from '../../etcd/server/index.ts'
import type { Outbox } from '../../kafka/broker/index.ts'
import type { Group } from '../../replication/groups/index.ts'

interface RecordTransactionParts {
  readonly outbox: Pick<Outbox, 'transact'>
  readonly group: Pick<Group<Applied>, 'propose'>
  readonly catalog: CatalogReads
  /** Error: `disk-full`. Default: no quota. */
  readonly quota?: { reserve(bytes: number): void }
}

/**
 * Transactions that change keys and append records to topics: both or neither. One command of group 0 checks the compares,
 * changes the keys and puts the records into the outbox. It has the same limits as other writes.
 */
export function recordTransactions({
  outbox,
  group,
  catalog,
  quota,
}: RecordTransactionParts): TransactRecords {
  return async (transaction, records, options) => {
    const { commandBytesMax = Infinity, accessVersion = () => currentAccessVersion(catalog) } = options
    const { decision, stored } = await outbox.transact(
      records,
      options.timeoutMs,
      async (additions, timeoutMs) => {
        const write = { kind: 'catalogTransaction', transaction, additions } as const
        const command = encodeCommand({ session: undefined, accessVersion: accessVersion(), write })
        if (command.length > commandBytesMax) {
          const text = `the write has ${command.length} bytes; the flag max-request-bytes allows ${commandBytesMax}`
          throw new QuorateError('request-too-large', text)
        }
        quota?.reserve(costOf(write))
        const proposed = await group.propose(command, { timeoutMs, guard: options.guard })
        const { revision, result } = proposed.result
        if (result.kind === 'refused') throw new QuorateError(result.code, result.detail)
        assert(result.kind === 'transaction', 'a command has the result of its kind')
        return { revision, result, suffix: result.succeeded ? additionName('', proposed) : undefined }
      },
    )
    return { revision: decision.revision, result: decision.result, records: stored }
  }
}
