import { QuorateError } from '../../base/util/index.ts'
import type { TransactionOperation } from '../../etcd/mvcc/index.ts'
import { costOf } from '../../etcd/server/index.ts'
import type {
  Outbox,
  RecordTransactionResult,
  TopicRecord,
  TransactOptions,
} from '../../kafka/broker/index.ts'
import type { StoreQuota } from './store-quota.ts'

/** Errors: those of `Outbox.transact`, `request-too-large`, and `disk-full` if the quota would be exceeded. */
export type TransactRecords = (
  transaction: TransactionOperation,
  records: readonly TopicRecord[],
  options: Pick<TransactOptions, 'timeoutMs' | 'accessVersion'> & { readonly commandBytesMax: number },
) => Promise<RecordTransactionResult>

/** Transactions with records, for clients of all protocols. They have the same limits as other writes. */
export function recordTransactions(outbox: Outbox, quota: StoreQuota): TransactRecords {
  return (transaction, records, { commandBytesMax, ...options }) =>
    outbox.transact(transaction, records, {
      ...options,
      admit: (write, commandBytes) => {
        if (commandBytes > commandBytesMax) {
          const text = `the write has ${commandBytes} bytes; the flag max-request-bytes allows ${commandBytesMax}`
          throw new QuorateError('request-too-large', text)
        }
        quota.reserve(costOf(write))
      },
    })
}
