import { randomBytes } from 'node:crypto'
import { type HeldRecord, type KafkaClient, ShareConsumer } from '../../kafka/client/index.ts'
import { onStop } from '../shared/output.ts'
import { decompress } from './decompress.ts'
import type { RecordPrinter } from './record-printer.ts'

/** Consumes a topic as a member of a share group. Delivery is at least once: records are acknowledged after they are printed. */
export async function consumeQueue(
  client: KafkaClient,
  topic: string,
  group: string,
  printer: RecordPrinter,
): Promise<void> {
  // Kafka wants an id in this form.
  const memberId = randomBytes(16).toString('base64url')
  const consumer = new ShareConsumer(client, { group, topic, memberId, decompress })
  onStop(() => consumer.stop())
  await consumer.join()
  for await (const records of consumer.take(() => printer.left)) {
    const last = await printer.print(records)
    const count = last === undefined ? 0 : records.indexOf(last as HeldRecord) + 1
    for (const record of records.slice(0, count)) void record.acknowledge('accept')
    if (printer.isFull) consumer.stop()
  }
  await consumer.leave()
}
