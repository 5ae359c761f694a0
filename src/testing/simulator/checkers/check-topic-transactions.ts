/**
 * Checks what consumers of committed records got of each transaction. They get a record only when its transaction has ended, so
 * each of their responses shows an outcome that stays.
 */
import type { SentTransaction, TopicHistory } from './check-topics.ts'
import type { Violation } from './history.ts'

/** The promises of transactions across partitions, as docs/internals/verification.md has them. */
export const transactionPromises = {
  committed: 'every record of a committed transaction is read',
  aborted: 'no record of an aborted transaction is read',
  open: 'a record is read only after the commit of its transaction',
  whole: 'a transaction has the same outcome in all partitions',
} as const

export function checkTopicTransactions({ transactions = [], sent, polls }: TopicHistory): Violation[] {
  const byName = new Map(transactions.map((transaction) => [transaction.name, transaction]))
  const byValue = new Map(
    sent.flatMap(({ producer, values }) => values.map((value) => [value, byName.get(producer)] as const)),
  )
  const violations: Violation[] = []
  /** Violations of atomicity. They are reported first, because they say the most. */
  const torn: Violation[] = []
  /** For each transaction, what the first response with one of its records showed. */
  const shown = new Map<SentTransaction, { readonly isRead: boolean; readonly place: string }>()
  for (const { consumer, partition, returnedAt, records, committed } of polls) {
    if (committed === undefined) continue
    const read = new Set(committed.map(({ value }) => value))
    for (const { offset, value } of records ?? []) {
      if (!byValue.has(value)) continue
      const transaction = byValue.get(value)
      const isRead = read.has(value)
      const place = `"${value}" at ${offset} of partition ${partition}`
      const report = (promise: string, facts: string): void => {
        const list = promise === transactionPromises.whole ? torn : violations
        list.push({ promise, facts: `${consumer} ${isRead ? 'read' : 'skipped'} ${place}${facts}` })
      }
      if (transaction === undefined) {
        if (!isRead) report(transactionPromises.committed, ', which is in no transaction')
        continue
      }
      const { outcome, commitAt } = transaction
      if (isRead && outcome === 'aborted') report(transactionPromises.aborted, '')
      else if (isRead && (commitAt === undefined || commitAt >= returnedAt))
        report(transactionPromises.open, '')
      if (!isRead && outcome === 'committed') report(transactionPromises.committed, '')
      const first = shown.get(transaction) ?? { isRead, place }
      shown.set(transaction, first)
      if (first.isRead !== isRead) report(transactionPromises.whole, `, but not ${first.place}`)
    }
  }
  return [...torn, ...violations]
}
