import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type Logger, silentLogger } from '../../base/io/index.ts'
import { describe, invalid, optional, readFields, settingsOf } from '../../sdk/embedded/index.ts'
import type { ServerConfig } from '../../server/main/index.ts'
import { ClusterState } from './state.ts'
import type { Advance } from './wall-clock.ts'

const nodesMax = 9
/** A century. */
const advanceMsMax = 36_525 * 86_400_000
const stepTimeoutMs = 30_000
/** Election timeouts are 100 to 200 ms. That is safe, because nodes in one process stand still together (clock.ts). */
const timing = { 'heartbeat-interval': '10', 'election-timeout': '100' } as const
/** Settings that the cluster chooses itself. */
const ownFlags =
  /^(name|data-dir|force-new-cluster|peer-dial|initial-.*|listen-.*|advertise-.*|.*-tls|.*(cert|key|ca)-file)$/

/** The checked options of `startTestCluster`. */
export interface Settings {
  readonly members: readonly { readonly name: string; readonly config: ServerConfig }[]
  readonly isInMemory: boolean
  readonly logger: Logger
  readonly from: ClusterState | undefined
}

/** Errors: `invalid-argument`, `flag-invalid`, `flag-unknown`. */
export function readSettings(options: unknown): Settings {
  const caller = 'startTestCluster'
  const { nodes, from, directory, logger, redisMode, flags } = readFields(caller, options, {
    nodes: optional(nodeCount),
    from: optional(savedState),
    directory: optional(directoryPath),
    logger: (given) => given,
    redisMode: (given) => given,
    flags: (given) => given,
  })
  if (from !== undefined && directory !== undefined) {
    throw invalid(`${caller}: a saved state can only be used in memory, so omit directory`)
  }
  if (from !== undefined && nodes !== undefined && nodes !== from.nodes) {
    throw invalid(`${caller}: the saved state has ${from.nodes} nodes, so nodes cannot be ${nodes}`)
  }
  refuseOwnFlags(caller, flags)
  const names = Array.from({ length: from?.nodes ?? nodes ?? 1 }, (_, i) => `n${i + 1}`)
  const urlOf = (name: string): string => `http://${name}:2380`
  const members = names.map((name) => {
    const own = {
      name,
      'initial-cluster': names.map((each) => `${each}=${urlOf(each)}`).join(),
      'listen-peer-urls': urlOf(name),
    }
    const given = {
      listen: 0,
      listenKafka: 0,
      listenRedis: 0,
      redisMode,
      ...(directory !== undefined && { directory: join(directory, name) }),
      ...(logger !== undefined && { logger }),
      flags: typeof flags === 'object' || flags === undefined ? { ...timing, ...flags, ...own } : flags,
    }
    return { name, ...settingsOf(given, caller) }
  })
  return {
    members,
    isInMemory: directory === undefined,
    logger: members[0]?.logger ?? silentLogger,
    from,
  }
}

/** The checked arguments of `advance`. Error `invalid-argument`. */
export function readAdvance(ms: unknown, options: unknown): Advance {
  const milliseconds =
    (min: number, max: number) =>
    (given: unknown, name: string): number => {
      if (typeof given === 'number' && given >= min && given <= max) return Math.ceil(given)
      throw invalid(`${name} must be a number of milliseconds from ${min} to ${max}, not ${describe(given)}`)
    }
  if (typeof ms === 'number' && ms < 0)
    throw invalid(`advance: the clock cannot go back, so ms cannot be ${ms}`)
  const { stepMs = 1, timeoutMs = stepTimeoutMs } = readFields('advance', options, {
    stepMs: optional(milliseconds(1, Number.POSITIVE_INFINITY)),
    timeoutMs: optional(milliseconds(1, 2 ** 31 - 1)),
  })
  return { ms: milliseconds(0, advanceMsMax)(ms, 'advance: ms'), stepMs, timeoutMs }
}

function refuseOwnFlags(caller: string, flags: unknown): void {
  for (const flag of Object.keys(flags ?? {})) {
    if (ownFlags.test(flag)) throw invalid(`${caller}: the cluster sets the flag ${flag} itself`)
  }
}

function nodeCount(given: unknown, name: string): number {
  if (typeof given === 'number' && Number.isInteger(given) && given >= 1 && given <= nodesMax) return given
  throw invalid(`${name} must be a whole number from 1 to ${nodesMax}, not ${describe(given)}`)
}

function directoryPath(given: unknown, name: string): string {
  if (given instanceof URL && given.protocol === 'file:') return fileURLToPath(given)
  if (typeof given === 'string' && given !== '') return given
  throw invalid(
    `${name} must be a path or a file: URL, not ${describe(given)}; omit it for a cluster in memory`,
  )
}

function savedState(given: unknown, name: string): ClusterState {
  if (given instanceof ClusterState) return given
  throw invalid(`${name} must be the result of save(), not ${describe(given)}`)
}
