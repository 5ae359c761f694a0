import { topicIdOf } from '../../kafka/broker/index.ts'
import type { OpenTransaction } from '../checkup/index.ts'
import type { WiredNode } from '../wiring/index.ts'

/** The unfinished Kafka transactions with partitions that this process coordinates, the oldest first. */
export function openTransactionsOf({ broker, platform }: WiredNode): OpenTransaction[] {
  const rows = [...broker.coordinators.led()].flatMap(({ log }) => [...log.unfinishedTransactions()])
  if (rows.length === 0) return []
  const names = new Map(broker.topics().map(({ id, name }) => [id, name]))
  const nowMs = platform.time.wallMs()
  const open = rows.flatMap(({ transactionalId, transaction }) => {
    const ids = new Set([...(transaction?.partitions.keys() ?? [])].map(topicIdOf))
    const topics = [...ids].flatMap((id) => names.get(id) ?? [])
    if (transaction === undefined || topics.length === 0) return []
    return [{ transactionalId, topics, ageMs: Math.max(0, nowMs - transaction.startMs) }]
  })
  return open.sort((one, other) => other.ageMs - one.ageMs)
}
