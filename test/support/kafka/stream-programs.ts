// Workers of stream programs, each on a simulated machine of its own, and the reading of their results.
import { utf8Decode } from '../../../src/base/util/index.ts'
import { findOffsets, offsetAt, positionsAt, RecordReader } from '../../../src/kafka/client/index.ts'
import { type Program, planOf } from '../../../src/streams/program/index.ts'
import { memoryStores, type StateStores } from '../../../src/streams/state/index.ts'
import { ProgramWorker, type WorkerSettings } from '../../../src/streams/worker/index.ts'
import { TopicProgram } from './topic-programs.ts'
import type { WiredBrokers } from './wired-brokers.ts'

export class StreamHost extends TopicProgram {
  worker: ProgramWorker | undefined
  /** What has ended its worker. */
  failure: unknown
  readonly #cluster: WiredBrokers

  constructor(cluster: WiredBrokers, name?: string, seed?: number) {
    super(cluster, name, seed)
    this.#cluster = cluster
    this.machine.clock.setWall(wallOf(cluster))
  }

  async start(program: Program, settings: Partial<WorkerSettings> = {}): Promise<ProgramWorker> {
    const stores: StateStores = settings.stores ?? memoryStores(this.link.time)
    const worker = await ProgramWorker.start({ link: this.link, plan: planOf(program), ...settings, stores })
    worker.done.catch((error: unknown) => {
      this.failure = error
    })
    this.worker = worker
    return worker
  }

  /** The committed records of a topic, by partition and in their order. Time passes until open transactions have ended. */
  read<Value>(topic: string): Promise<{ readonly key: string | undefined; readonly value: Value }[]> {
    const read = async () => {
      const client = await this.link.client()
      const [found] = await client.topics([topic])
      const partitions = (found?.partitions ?? []).map((_, partition) => ({ topic, partition }))
      const ends = await findOffsets(client, partitions, offsetAt.end)
      const positions = await positionsAt(client, partitions, { timestamp: offsetAt.start })
      const reader = new RecordReader(client, positions, { ...this.link.compression, waitMs: 10 })
      const all = []
      for await (const records of reader.read()) {
        all.push(...records)
        if (reader.positions.every(({ offset }, i) => offset >= (ends[i] ?? 0))) break
      }
      return all
        .sort((left, right) => left.partition - right.partition || left.offset - right.offset)
        .map(({ key, value }) => ({
          key: key && utf8Decode(key),
          value: value && JSON.parse(utf8Decode(value) ?? ''),
        }))
    }
    return this.#cluster.scheduler.complete(read(), 120_000)
  }
}

/** The time of day that all machines of a test have, about. */
export function wallOf({ scheduler }: WiredBrokers): number {
  return 1_700_000_000_000 + Math.floor(scheduler.now)
}
