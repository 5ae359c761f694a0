import type { EtcdNode } from '../../etcd/server/index.ts'
import { encodeRows } from '../../kafka/backup/index.ts'
import type { TopicBroker } from '../../kafka/broker/index.ts'

/** The topics of the broker, for the backup service on the etcd port. */
export function topicBackupsOf({ backups }: TopicBroker): NonNullable<EtcdNode['topicBackups']> {
  return {
    async open(timeoutMs) {
      const { rows, close } = await backups.open(timeoutMs)
      return { lines: encodeRows(rows), close }
    },
    read: (partition, range) => backups.read(partition, range),
  }
}
