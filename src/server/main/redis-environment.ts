import { getHeapStatistics } from 'node:v8'
import type { TlsServer } from '../../base/platform/index.ts'
import type { RedisEnvironment } from '../../redis-leaderless/service/index.ts'
import type { ServerEnvironment } from './environment.ts'
import { secureNetwork } from './tls-networks.ts'

/** What serving Redis clients needs of this process. */
export function environmentForRedis(
  environment: ServerEnvironment,
  tls: TlsServer | undefined,
): RedisEnvironment {
  const { redisNetwork: network = environment.network, time, entropy, logger, budget } = environment
  const secured = tls && secureNetwork(tls, logger)
  return {
    network,
    secureNetwork: secured,
    time,
    entropy,
    logger,
    memory,
    freeBytes,
    cpuMs,
    ...(budget && { budget }),
  }
}

function memory(): ReturnType<NonNullable<RedisEnvironment['memory']>> {
  const { heapUsed, external, rss } = process.memoryUsage()
  return { usedBytes: heapUsed + external, residentBytes: rss }
}

/** Of the event loop's thread, where Node can tell it from the threads for the disk and for garbage. */
function cpuMs(): number {
  const { threadCpuUsage = process.cpuUsage } = process as { threadCpuUsage?: typeof process.cpuUsage }
  const { user, system } = threadCpuUsage()
  return (user + system) / 1_000
}

function freeBytes(): number {
  const { heap_size_limit: limit, used_heap_size: used } = getHeapStatistics()
  return limit - used
}
