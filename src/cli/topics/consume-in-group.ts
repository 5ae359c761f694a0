import { printMessage } from '../../base/terminal/index.ts'
import { Consumer, type KafkaClient, type Start } from '../../kafka/client/index.ts'
import { onStop } from '../shared/output.ts'
import { decompress } from './decompress.ts'
import type { RecordPrinter } from './record-printer.ts'

export interface GroupConsumer {
  readonly client: KafkaClient
  readonly group: string
  readonly topic: string
  /** Where to begin in partitions without a committed offset. */
  readonly start: Start
  readonly printer: RecordPrinter
}

/**
 * Consumes a topic as a member of a consumer group. Delivery is at least once: offsets are committed after their records are
 * printed.
 */
export async function consumeInGroup({ client, group, topic, start, printer }: GroupConsumer): Promise<void> {
  const warn = (text: string): void => printMessage(`quorate: ${text}\n`)
  const stalled = (error: Error): never => {
    throw error
  }
  const consumer = new Consumer(client, { topics: [topic], group, start, decompress, warn, stalled })
  onStop(() => consumer.stop())
  for await (const event of consumer.events()) {
    if (event.kind === 'skipped') warn(event.gap.message)
    if (event.kind === 'fetched') for (const position of event.positions) consumer.finish(position)
    if (event.kind !== 'records') continue
    const last = await printer.print(event.records)
    if (last !== undefined) consumer.finish({ topic, partition: last.partition, offset: last.offset + 1 })
    if (printer.isFull) consumer.stop()
  }
}
