import { openSync, writeSync } from 'node:fs'
import { Writable } from 'node:stream'
import type { Disk, Entropy, Logger, Network, NodeBudget, Time } from '../../base/io/index.ts'
import {
  createJsonLogger,
  createNodeDisk,
  createNodeEntropy,
  createNodeNetwork,
  createNodeTime,
  type DirectoryLock,
  type ListenAt,
  type LockOptions,
  lockDirectory,
} from '../../base/platform/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { openLmdbStore } from '../../replication/lmdb/index.ts'
import type { StoreBackend } from '../../replication/tables/index.ts'
import type { ServerConfig } from '../config/index.ts'

/** The I/O of a server. `createEnvironment` returns the real one; an embedded node in memory replaces the disk. */
export interface ServerEnvironment {
  readonly disk: Disk
  readonly network: Network
  /** Listens for Redis clients without TLS. Default: `network`. */
  readonly redisNetwork?: Network | undefined
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  /** `startServer` sets it for the parts that it starts. Default: no limits. */
  readonly budget?: NodeBudget | undefined
  /** Gives the listeners for etcd clients their ports. Default: from the system. */
  readonly listenAt?: ListenAt | undefined
  lock(directory: string, options: LockOptions): Promise<DirectoryLock>
  openBackend(directory: string, wasClosedCleanly: boolean): Promise<StoreBackend>
}

/** Error `flag-invalid`: a file for the log cannot be opened. */
export function createEnvironment(config: Pick<ServerConfig, 'logLevel' | 'logOutputs'>): ServerEnvironment {
  const logger = openLog(config)
  return {
    disk: createNodeDisk(),
    network: createNodeNetwork({ logger }),
    time: createNodeTime(),
    entropy: createNodeEntropy(),
    logger,
    lock: lockDirectory,
    openBackend: (directory, wasClosedCleanly) => openLmdbStore(directory, { wasClosedCleanly }),
  }
}

function openLog({ logLevel, logOutputs }: Parameters<typeof createEnvironment>[0]): Logger {
  const loggers = logOutputs.map((output) => createJsonLogger(streamOf(output), logLevel))
  return {
    log(level, event, fields) {
      for (const logger of loggers) logger.log(level, event, fields)
    },
  }
}

function streamOf(output: string): Writable {
  if (output === 'stderr') return process.stderr
  if (output === 'stdout') return process.stdout
  try {
    const file = openSync(output, 'a', 0o600)
    // Synchronous, as for a standard error that is a file: the last lines before the end of the process count most.
    return new Writable({
      write(line: Buffer, _encoding, done) {
        try {
          writeSync(file, line)
        } catch {
          // A full disk costs the line, and must not stop the server.
        }
        done()
      },
    })
  } catch (error) {
    const problem = error instanceof Error ? error.message : String(error)
    throw new QuorateError('flag-invalid', `--log-outputs: ${problem}`)
  }
}
