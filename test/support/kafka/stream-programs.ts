// Workers of stream programs, each on a simulated machine of its own.
import { SeededRandom } from '../../../src/base/util/index.ts'
import { createMemoryBackend, type MemoryBackend } from '../../../src/replication/tables/index.ts'
import { type Program, planOf } from '../../../src/streams/program/index.ts'
import { Stores } from '../../../src/streams/state/index.ts'
import { ProgramWorker, type WorkerSettings } from '../../../src/streams/worker/index.ts'
import type { Published } from './order-program.ts'
import { readCommitted } from './read-committed.ts'
import { TopicProgram } from './topic-programs.ts'
import type { WiredBrokers } from './wired-brokers.ts'

/** The stores in a state directory. They outlast a worker. */
export type StateDirectory = Map<string, MemoryBackend>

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
        stores: this.#stores(),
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

  #stores(): Stores {
    const { directory } = this
    const { time } = this.link
    const schedule = (finish: () => void): Promise<void> => Promise.resolve().then(finish)
    const open = async (name: string): Promise<MemoryBackend> => {
      const backend =
        directory.get(name)?.crash() ?? createMemoryBackend({ schedule, random: new SeededRandom(1) })
      directory.set(name, backend)
      return backend
    }
    const nothing = async (): Promise<void> => undefined
    const remove = async (name: string): Promise<void> => void directory.delete(name)
    return new Stores(
      { names: [...directory.keys()], open, remove, closedCleanly: nothing, close: nothing },
      time,
    )
  }
}

/** The time of day that all machines of a test have, about. */
export function wallOf({ scheduler }: WiredBrokers): number {
  return 1_700_000_000_000 + Math.floor(scheduler.now)
}
