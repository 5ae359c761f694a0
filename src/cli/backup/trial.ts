// What `quorate backup verify` and its node share.
import { configFromFlags, parseFlags, type ServerConfig } from '../../server/main/index.ts'

export interface TrialData {
  readonly keyCount: number
  /** Jobs expire, so only their queues are counted. */
  readonly queueCount: number
  /** The offset up to which each partition was read. */
  readonly ends: Readonly<Record<string, number>>
  readonly redisKeyCount: number
}

export const trialCommand = 'backup-trial-node'

/** Returns the config of a single member without listeners. It ignores the environment, which may be that of a real member. */
export function trialConfigOf(directory: string): ServerConfig {
  const listeners = ['peer', 'kafka', 'redis', 'redis-sentinel'].map((name) => `--listen-${name}-urls=`)
  const config = configFromFlags(parseFlags(['--name=trial', `--data-dir=${directory}`, ...listeners], {}))
  return { ...config, clientAddresses: [], advertisedClientUrls: [], schemaRegistry: undefined }
}

/** Describes what the restored data lacks, if anything. Redis keys expire and are not compared; markers may extend partitions. */
export function shortfallOf(saved: Omit<TrialData, 'redisKeyCount'>, found: TrialData): string | undefined {
  if (found.keyCount !== saved.keyCount) return `has ${found.keyCount} keys instead of ${saved.keyCount}`
  if (found.queueCount < saved.queueCount)
    return `has ${found.queueCount} job queues instead of ${saved.queueCount}`
  const [name, end] =
    Object.entries(saved.ends).find(([each, offset]) => (found.ends[each] ?? -1) < offset) ?? []
  return name === undefined ? undefined : `does not have the partition ${name} up to offset ${end}`
}
