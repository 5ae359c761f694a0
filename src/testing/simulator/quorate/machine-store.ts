import { type Disk, sleep } from '../../../base/io/index.ts'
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

/**
 * The state store of one machine. It loses data in a power cut as the disk does, and its commits take as long.
 *
 * A defragmentation renames directories. So the directory of each copy has an empty file, whose name is the key of its store in
 * `#backends`. A directory without a file has the number 0.
 */
class MachineStore {
  readonly #random: SeededRandom
  readonly #backends = new Map<number, MemoryBackend>()
  #copyCount = 0
  #world: ServerSetup['world'] | undefined
  #directory = ''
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
    const isCopy = directory.endsWith('.new')
    const number = isCopy
      ? await this.#createCopy(world.disk, directory)
      : await this.#find(world.disk, directory)
    this.#world = world
    if (!isCopy) this.#directory = directory
    const schedule = async (finish: () => void): Promise<void> => {
      // A commit syncs a file, so it fails, waits or hangs with the disk.
      const { disk, time } = present(this.#world, 'the store was opened')
      await sleep(time, this.#random.between(1, 20))
      this.#failure = await disk.syncDirectory(this.#directory).then(() => undefined, failureOf)
      finish()
    }
    const options = {
      schedule,
      random: this.#random.fork(),
      fault: () => this.#failure,
      keepsFreePages: true,
    }
    const backend = this.#backends.get(number)?.crash() ?? createMemoryBackend(options)
    this.#backends.set(number, backend)
    if (!isCopy) this.#backend = backend
    return backend
  }

  async #find(disk: Disk, directory: string): Promise<number> {
    if (await disk.exists(directory))
      return this.#copyCount === 0 ? 0 : Number((await disk.list(directory))[0] ?? 0)
    this.#backends.get(0)?.crash()
    this.#backends.delete(0)
    this.#backend = undefined
    await disk.makeDirectory(directory)
    return 0
  }

  async #createCopy(disk: Disk, directory: string): Promise<number> {
    const number = ++this.#copyCount
    await disk.makeDirectory(directory)
    await (await disk.open(`${directory}/${number}`, { create: true })).close()
    await disk.syncDirectory(directory)
    return number
  }
}

function failureOf(error: unknown): QuorateError {
  if (!isQuorateError(error)) throw error
  return error
}
