import { sleep } from '../../../base/io/index.ts'
import { isQuorateError, present, type QuorateError, SeededRandom } from '../../../base/util/index.ts'
import {
  createMemoryBackend,
  type MemoryBackend,
  type StoreBackend,
} from '../../../replication/tables/index.ts'
import type { ServerSetup } from '../cluster/index.ts'

/** The state store of each data directory. It outlives the processes that use it. */
const stores = new WeakMap<object, MachineStore>()

/** Opens the state store of the server's data directory. */
export function openStore(
  { data, seed, world }: Pick<ServerSetup, 'data' | 'seed' | 'world'>,
  directory: string,
): Promise<MemoryBackend> {
  const store = stores.get(data) ?? new MachineStore(seed)
  stores.set(data, store)
  return store.open(world, directory)
}

/**
 * The durable state store of a data directory, for tests that corrupt it. Reads return the stored bytes themselves: a caller
 * that changes them changes the store without the knowledge of the program.
 */
export function storeOf(data: ServerSetup['data']): StoreBackend {
  return present(stores.get(data)?.backend, 'a program has run with this data directory')
}

/** The state store of one machine. It loses data in a power cut as the disk does, and its commits take as long. */
class MachineStore {
  readonly #random: SeededRandom
  #world: ServerSetup['world'] | undefined
  #backend: MemoryBackend | undefined
  /** The error of the last commit; undefined if it succeeded. */
  #failure: QuorateError | undefined

  constructor(seed: number) {
    this.#random = new SeededRandom(seed)
  }

  get backend(): MemoryBackend | undefined {
    return this.#backend
  }

  /** Opens the store. A new data directory gets an empty one, because removing a directory removes its store. */
  async open(world: ServerSetup['world'], directory: string): Promise<MemoryBackend> {
    const { disk } = world
    if (!(await disk.exists(directory))) {
      this.#backend?.crash()
      this.#backend = undefined
      await disk.makeDirectory(directory)
    }
    this.#world = world
    const schedule = async (finish: () => void): Promise<void> => {
      // A commit syncs a file, so it fails, waits or hangs with the disk.
      const { disk, time } = present(this.#world, 'the store was opened')
      await sleep(time, this.#random.between(1, 20))
      this.#failure = await disk.syncDirectory(directory).then(() => undefined, failureOf)
      finish()
    }
    const options = { schedule, random: this.#random.fork(), fault: () => this.#failure }
    this.#backend = this.#backend?.crash() ?? createMemoryBackend(options)
    return this.#backend
  }
}

function failureOf(error: unknown): QuorateError {
  if (!isQuorateError(error)) throw error
  return error
}
