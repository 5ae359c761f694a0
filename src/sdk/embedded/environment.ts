import { type Logger, silentLogger, type Time, type Timer } from '../../base/io/index.ts'
import {
  createMemoryDisk,
  createNodeDisk,
  createNodeEntropy,
  createNodeNetwork,
  createNodeTime,
  lockDirectory,
} from '../../base/platform/index.ts'
import { SeededRandom } from '../../base/util/index.ts'
import { openLmdbStore } from '../../replication/lmdb/index.ts'
import { createMemoryBackend } from '../../replication/tables/index.ts'
import type { ServerEnvironment } from '../../server/main/index.ts'

/** The I/O of an embedded node. With `isInMemory`, the disk and the store are in memory. */
export function createEmbeddedEnvironment(
  isInMemory: boolean,
  logger: Logger = silentLogger,
): ServerEnvironment {
  return {
    network: createNodeNetwork({ logger }),
    time: createQuietTime(),
    entropy: createNodeEntropy(),
    logger,
    ...(isInMemory ? memoryStorage() : diskStorage()),
  }
}

type Storage = Pick<ServerEnvironment, 'disk' | 'lock' | 'openBackend'>

function diskStorage(): Storage {
  return {
    disk: createNodeDisk(),
    lock: lockDirectory,
    openBackend: (directory, wasClosedCleanly) => openLmdbStore(directory, { wasClosedCleanly }),
  }
}

function memoryStorage(): Storage {
  const schedule = (finish: () => void): Promise<void> => Promise.resolve().then(finish)
  return {
    disk: createMemoryDisk(),
    lock: async () => ({ release: () => Promise.resolve() }),
    openBackend: async () => createMemoryBackend({ schedule, random: new SeededRandom(0) }),
  }
}

/** Returns a `Time` whose timers do not keep the program alive. Only pending calls do (`calls.ts`). */
export function createQuietTime(replaced: Partial<Time> = {}): Time {
  return createNodeTime({ ...replaced, startTimer: (delayMs, callback) => new QuietTimer(delayMs, callback) })
}

/** The longest delay of `setTimeout`. With a longer one it fires immediately. */
const delayMsMax = 2 ** 31 - 1

/** Wraps `setTimeout`, which can fire up to a millisecond early. In that case it waits again. */
class QuietTimer implements Timer {
  readonly #dueMs: number
  readonly #callback: () => void
  #timeout: NodeJS.Timeout

  constructor(delayMs: number, callback: () => void) {
    this.#dueMs = performance.now() + delayMs
    this.#callback = callback
    this.#timeout = this.#arm()
  }

  cancel(): void {
    clearTimeout(this.#timeout)
  }

  #arm(): NodeJS.Timeout {
    const delayMs = Math.max(0, Math.ceil(this.#dueMs - performance.now()))
    return setTimeout(() => this.#fire(), Math.min(delayMs, delayMsMax)).unref()
  }

  #fire(): void {
    if (performance.now() >= this.#dueMs) this.#callback()
    else this.#timeout = this.#arm()
  }
}
