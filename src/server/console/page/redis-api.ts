import type { RedisDatabases, RedisLevel, RedisMatches, RedisSlowLog, RedisValue } from '../redis-data.ts'
import { get, type RequestError } from './api.ts'
import { toAddress } from './bytes.ts'
import { requestErrorOf } from './reading.ts'
import { type KeyFilter, patternOf } from './redis-place.ts'

/** The requests about Redis. */

export async function readDatabases(): Promise<RedisDatabases> {
  return (await get('/page/redis/databases')) as RedisDatabases
}

export async function readRedisLevel(
  filter: KeyFilter,
  cursor: string,
  signal: AbortSignal,
): Promise<RedisLevel> {
  const { database, folder, text, type, isFlat } = filter
  const pattern = toAddress(new TextEncoder().encode(patternOf(text)))
  const query = new URLSearchParams({ database, prefix: toAddress(folder), pattern, type, cursor })
  return (await get(`/page/redis/keys?${query}${isFlat ? '&flat' : ''}`, signal)) as RedisLevel
}

export async function readRedisValue(
  database: string,
  key: Uint8Array,
  cursor: string,
): Promise<RedisValue | null> {
  const query = new URLSearchParams({ database, key: toAddress(key), cursor })
  return (await get(`/page/redis/value?${query}`)) as RedisValue | null
}

export async function searchRedis(text: string, from: string, signal: AbortSignal): Promise<RedisMatches> {
  return (await get(`/page/redis/search?${new URLSearchParams({ text, from })}`, signal)) as RedisMatches
}

export async function readSlowLog(): Promise<RedisSlowLog> {
  return (await get('/page/redis/slow')) as RedisSlowLog
}

/** The response, or why there is none. */
export function orError<Result>(request: Promise<Result>): Promise<Result | RequestError> {
  return request.catch(requestErrorOf)
}
