// Workers of stream programs, each on a simulated machine of its own.
import { type Program, planOf } from '../../../src/streams/program/index.ts'
import { type MemoryFolders, memoryStorage, Stores } from '../../../src/streams/state/index.ts'
import { ProgramWorker, type WorkerSettings } from '../../../src/streams/worker/index.ts'
import type { Published } from './order-program.ts'
import { readCommitted } from './read-committed.ts'
import { TopicProgram } from './topic-programs.ts'
import type { WiredBrokers } from './wired-brokers.ts'

/** The stores in a state directory. They outlast a worker. */
export type StateDirectory = MemoryFolders

export class StreamHost extends TopicProgram {
  worker: ProgramWorker | undefined
  /** What has ended its worker, or kept it from starting. */
  failure: unknown
  directory: StateDirectory = new Map()
  readonly #cluster: WiredBrokers

  constructor(cluster: WiredBrokers, name?: string, seed?: number) {
    super(cluster, name, seed)
    this.#cluster = cluster
    this.machine.clock.setWall(wallOf(cluster))
  }

  /** The worker starts while time passes. */
  start(program: Program, settings: Partial<WorkerSettings> = {}): this {
    const run = async (): Promise<void> => {
      const { link } = this
      this.worker = await ProgramWorker.start({
        link,
        plan: planOf(program),
        stores: new Stores(memoryStorage(this.directory), link.time),
        sessionMs: 6_000,
        ...settings,
      })
      await this.worker.done
    }
    run().catch((error: unknown) => {
      this.failure = error
    })
    return this
  }

  readonly read = <Value>(topic: string): Promise<Published<Value>[]> =>
    this.#cluster.scheduler.complete(
      this.link.client().then((client) => readCommitted<Value>(client, topic)),
      120_000,
    )
}

/** The time of day that all machines of a test have, about. */
export function wallOf({ scheduler }: WiredBrokers): number {
  return 1_700_000_000_000 + Math.floor(scheduler.now)
}
