import { QuorateError } from '../../base/util/index.ts'
import { type KafkaClient, positionsAt, RecordReader } from '../../kafka/client/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { onStop } from '../shared/output.ts'
import { consumeInGroup } from './consume-in-group.ts'
import { consumeQueue } from './consume-queue.ts'
import { decompress } from './decompress.ts'
import { RecordPrinter } from './record-printer.ts'
import { parseStart, partitionsOf } from './start-position.ts'

/** Prints the records of a topic until it is stopped, until its reader has gone, or until the wanted ones are there. */
export async function runConsume(client: KafkaClient, args: ClientArguments): Promise<void> {
  const topic = args.name('the topic')
  const start = parseStart(args.text('from') ?? 'start', client.time.wallMs())
  const printer = new RecordPrinter(args, client.time)
  const [group, queue] = [args.text('group'), args.text('queue')]
  if (queue !== undefined) {
    refuseWith(args, 'queue', ['group', 'partition', 'until-end', 'from'])
    await consumeQueue(client, topic, queue, printer)
  } else if (group !== undefined) {
    refuseWith(args, 'group', ['partition', 'until-end'])
    await consumeInGroup({ client, group, topic, start, printer })
  } else {
    const partitions = await partitionsOf(client, topic, args.count('partition', 0))
    const positions = await positionsAt(client, partitions, start)
    const ends = args.has('until-end')
      ? await positionsAt(client, partitions, parseStart('end', 0))
      : undefined
    const reader = new RecordReader(client, positions, { decompress })
    const isOver = (): boolean =>
      ends?.every(({ offset }, i) => (reader.positions[i]?.offset ?? 0) >= offset) === true
    onStop(() => reader.stop())
    if (isOver()) reader.stop()
    for await (const records of reader.read()) {
      await printer.print(records)
      if (printer.isFull || isOver()) reader.stop()
    }
  }
  printer.end()
}

function refuseWith(args: ClientArguments, flag: string, others: readonly string[]): void {
  const conflict = others.find((other) => args.has(other) || args.text(other) !== undefined)
  if (conflict !== undefined)
    throw new QuorateError('flag-invalid', `--${conflict} does not work with --${flag}`)
}
