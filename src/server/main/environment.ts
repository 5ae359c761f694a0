import { openSync, writeSync } from 'node:fs'
import { Writable } from 'node:stream'
import type { Disk, Entropy, LogFields, Logger, Network, NodeBudget, Time } from '../../base/io/index.ts'
import {
  createNodeDisk,
  createNodeEntropy,
  createNodeNetwork,
  createNodeTime,
  createStreamLogger,
  type DirectoryLock,
  type ListenAt,
  type LockOptions,
  lockDirectory,
  styleFor,
} from '../../base/platform/index.ts'
import { formatId, type NodeId, QuorateError } from '../../base/util/index.ts'
import { openLmdbStore } from '../../replication/lmdb/index.ts'
import type { StoreBackend } from '../../replication/tables/index.ts'
import type { ProcessRestarts } from '../checkup/index.ts'
import type { ServerConfig } from '../config/index.ts'
import type { GaugeOptions } from '../gauges/index.ts'

type LogConfig = Pick<ServerConfig, 'logLevel' | 'logOutputs' | 'logFormat'>
type Members = () => readonly { readonly id: NodeId; readonly name: string }[]

/** The I/O of a server. `createEnvironment` returns the real one; an embedded node in memory replaces the disk. */
export interface ServerEnvironment extends GaugeOptions {
  readonly disk: Disk
  readonly network: Network
  /** Listens for Redis clients without TLS. Default: `network`. */
  readonly redisNetwork?: Network | undefined
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  /** Tells a readable log where it finds the names of members. */
  nameMembers?(members: Members): void
  /** The node's budget, which `startServer` sets for the parts that it starts. Default: no limits. */
  readonly budget?: NodeBudget | undefined
  /** The processes of this node that its supervisor has restarted. Default: none. */
  restarts?(): readonly ProcessRestarts[]
  /** Gives the listeners for etcd clients their ports. Default: from the system. */
  readonly listenAt?: ListenAt | undefined
  lock(directory: string, options: LockOptions): Promise<DirectoryLock>
  openBackend(directory: string, wasClosedCleanly: boolean): Promise<StoreBackend>
}

/** With `processName`, each log line has the field `process`. Error `flag-invalid`: a file for the log cannot be opened. */
export function createEnvironment(config: LogConfig, processName?: string): ServerEnvironment {
  let members: Members = () => []
  const logger = openLog(
    config,
    processName,
    (id) => members().find((member) => formatId(member.id) === id)?.name,
  )
  return {
    disk: createNodeDisk(),
    network: createNodeNetwork({ logger }),
    time: createNodeTime(),
    entropy: createNodeEntropy(),
    logger,
    nameMembers: (given) => {
      members = given
    },
    lock: lockDirectory,
    openBackend: (directory, wasClosedCleanly) => openLmdbStore(directory, { wasClosedCleanly }),
  }
}

function openLog(
  { logLevel, logOutputs, logFormat }: LogConfig,
  processName: string | undefined,
  nameOf: (id: string) => string | undefined,
): Logger {
  /** The id and name from the `node-open` line. A node that is alone logs its election before it knows the members. */
  let own: LogFields | undefined
  const ownName = (id: string): string | undefined =>
    typeof own?.member === 'bigint' && formatId(own.member) === id ? String(own.name) : undefined
  const loggers = logOutputs.map((output) => {
    const stream = streamOf(output)
    const style = styleFor(stream, (id) => ownName(id) ?? nameOf(id))
    const isReadable = logFormat === 'console' || (logFormat === 'auto' && style.isTerminal)
    return createStreamLogger(stream, logLevel, isReadable ? style : undefined)
  })
  return {
    log(level, event, fields) {
      const all = processName === undefined ? fields : { process: processName, ...fields }
      for (const logger of loggers) logger.log(level, event, all)
      if (event === 'node-open') own = fields
    },
  }
}

function streamOf(output: string): Writable & { readonly isTTY?: boolean } {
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
