import { isQuorateError } from '../../base/util/index.ts'
import {
  commitOffsets,
  GroupMember,
  type KafkaClient,
  type Position,
  RecordReader,
} from '../../kafka/client/index.ts'
import { onStop } from '../shared/output.ts'
import { decompress } from './decompress.ts'
import type { RecordPrinter } from './record-printer.ts'
import { groupPositions, type Start } from './start-position.ts'

export interface GroupConsumer {
  readonly client: KafkaClient
  readonly group: string
  readonly topic: string
  /** For partitions without a committed offset. */
  readonly start: Start
  readonly printer: RecordPrinter
}

const commitIntervalMs = 1_000

/**
 * Consumes a topic as a member of a consumer group. Delivery is at least once: offsets are committed after their records are
 * printed.
 */
export async function consumeInGroup(consumer: GroupConsumer): Promise<void> {
  const { client, group, topic, start, printer } = consumer
  const member = new GroupMember(client, group, topic)
  let reader: RecordReader | undefined
  let isStopped = false
  onStop(() => {
    isStopped = true
    reader?.stop()
  })
  while (!isStopped && !printer.isFull) {
    const generation = await member.join()
    if (isStopped) break
    const positions = await groupPositions(client, group, generation.partitions, start)
    const current = new RecordReader(client, positions, { decompress })
    reader = current
    void generation.ended.then(() => current.stop())
    if (isStopped) break
    const commit = (read: readonly Position[]): Promise<void> =>
      commitOffsets(client, group, read, generation)
    await printAndCommit(current, printer, commit, client)
  }
  await member.leave()
}

async function printAndCommit(
  reader: RecordReader,
  printer: RecordPrinter,
  commit: (positions: readonly Position[]) => Promise<void>,
  { time }: KafkaClient,
): Promise<void> {
  /** Committed offsets by partition. */
  const committed = new Map<number, number>()
  /** The position at which printing stopped inside a batch. */
  let cut: Position | undefined
  let dueMs = time.monotonicMs()
  const commitRead = async (): Promise<void> => {
    const read = reader.positions.map(({ topic, partition, offset }) =>
      cut?.partition === partition ? cut : { topic, partition, offset },
    )
    const changed = read.filter(({ partition, offset }) => committed.get(partition) !== offset)
    if (changed.length > 0) await commit(changed)
    for (const { partition, offset } of changed) committed.set(partition, offset)
    dueMs = time.monotonicMs() + commitIntervalMs
  }
  try {
    for await (const records of reader.read()) {
      const last = await printer.print(records)
      if (printer.isFull) {
        if (last !== undefined)
          cut = { topic: last.topic, partition: last.partition, offset: last.offset + 1 }
        reader.stop()
      }
      if (time.monotonicMs() >= dueMs) await commitRead()
    }
    await commitRead()
  } catch (error) {
    // The group has rebalanced meanwhile. The next owner of these partitions begins at the last commit.
    if (!isQuorateError(error, 'session-expired')) throw error
  }
}
