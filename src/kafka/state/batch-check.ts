import { type BatchHeader, errorCodes } from '../codec/index.ts'
import { abortedPerPartition } from './aborted-transactions.ts'
import type { PartitionTransactions } from './partition-transactions.ts'

/** Returns the error code with which a batch is refused, or `none`. `partitions` is the number of partitions in the group. */
export function refusalOf(
  header: BatchHeader,
  transaction: number | undefined,
  transactions: PartitionTransactions | undefined,
  partitions: number,
): number {
  const { recordCount, producerId } = header
  if (header.isControl || recordCount < 1 || recordCount !== header.lastOffset - header.baseOffset + 1)
    return errorCodes.invalidRecord
  if (header.isTransactional !== (transaction !== undefined)) return errorCodes.invalidTxnState
  if (producerId === -1) return header.isTransactional ? errorCodes.invalidRecord : errorCodes.none
  if (producerId < 0 || !Number.isSafeInteger(producerId)) return errorCodes.invalidProducerIdMapping
  if (header.producerEpoch < 0 || header.baseSequence < 0) return errorCodes.invalidRecord
  const isAccepted =
    transaction === undefined
      ? transactions?.open.has(producerId) !== true
      : transactions?.accepts(producerId, transaction) !== false
  if (!isAccepted) return errorCodes.invalidTxnState
  const isNew = transaction !== undefined && transactions?.open.has(producerId) === false
  const isFull = isNew && transactions.abortedCount >= abortedPerPartition(partitions)
  return isFull ? errorCodes.policyViolation : errorCodes.none
}
