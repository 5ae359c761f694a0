// What the benchmarks of Redis share: redis-benchmark, and the wait for a server.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { eventually, type ProcessNode } from '../test/processes/harness.ts'
import { withRedis } from '../test/support/redis-client.ts'

/** Each of `count` requests names one of `keys` keys or elements at random. */
export interface RedisLoad {
  /** A test of redis-benchmark, or a request with `__rand_int__` in its key. */
  readonly command: string | readonly string[]
  /** Of the tests of redis-benchmark. Default: 3. */
  readonly valueBytes?: number | undefined
  readonly clients: number
  readonly pipeline: number
  readonly keys: number
  readonly count: number
}

export const syncAlways: readonly string[] = ['--appendonly', 'yes', '--appendfsync', 'always']
const startDeadlineMs = 60_000
const loadDeadlineMs = 600_000

/** Rejects if a reply is an error. */
export async function runRedisBenchmark(
  port: number,
  load: RedisLoad,
): Promise<{ requestsPerSecond: number; p50Ms: number; p99Ms: number }> {
  const options = ['--csv', ...redisBenchmarkOptions(port, load)]
  const { stdout } = await promisify(execFile)('redis-benchmark', options, { timeout: loadDeadlineMs })
  // test, requests per second; then milliseconds: mean, least, p50, p95, p99, most
  const fields = stdout.trim().split('\n').at(-1)?.slice(1, -1).split('","').map(Number) ?? []
  const [, requestsPerSecond = 0, , , p50Ms = 0, , p99Ms = 0] = fields
  if (!(requestsPerSecond > 0)) throw new Error(`no result in the output of redis-benchmark:\n${stdout}`)
  return { requestsPerSecond, p50Ms, p99Ms }
}

export function redisBenchmarkOptions(port: number, load: RedisLoad): string[] {
  const { command, valueBytes = 3, clients, pipeline, keys, count } = load
  const request = typeof command === 'string' ? ['-d', valueBytes, '-t', command] : command
  return ['-p', port, '-c', clients, '-P', pipeline, '-r', keys, '-n', count, ...request].map(String)
}

export async function untilPong(node: ProcessNode, redisPort: number = node.clientPort): Promise<void> {
  const ping = async (): Promise<boolean> => {
    if (!node.endedByItself) await withRedis({ host: node.host, redisPort }, (redis) => redis.must('PING'))
    return !node.endedByItself
  }
  const isReady = await eventually('reply to PING', ping, startDeadlineMs).catch(() => false)
  if (!isReady) throw new Error(`${node.name} did not start:\n${node.lastLogLines(20)}`)
}
