/** The flags for Redis clients. */
import { networkInterfaces } from 'node:os'
import type { RedisCopies } from '../../redis-leaderless/service/index.ts'
import { parseAddress } from '../../replication/groups/index.ts'
import type { RedisClusterConfig } from '../redis/index.ts'
import { redisModes } from '../redis-mode/index.ts'
import type { NodeConfig } from '../wiring/index.ts'
import { advertisedClientUrls, type ClientAddress } from './advertised-urls.ts'
import { address, choice, duration } from './flag-readers.ts'
import { type FlagName, type FlagValues, invalid, listOf } from './flags.ts'
import { redisSettingsOf } from './redis-settings.ts'

type RedisConfig = Pick<
  NodeConfig,
  | 'redisAddresses'
  | 'redisCluster'
  | 'redisMode'
  | 'redisSettings'
  | 'redisCopies'
  | 'clockErrorMs'
  | 'redisSplitRule'
  | 'isRedisRequired'
>

export function redisConfigOf(values: FlagValues, peerUrls: readonly string[]): RedisConfig {
  const redisCluster = redisClusterOf(values, peerUrls)
  return {
    redisAddresses: redisAddresses(values, 'listen-redis-urls'),
    ...(redisCluster && { redisCluster }),
    redisMode: values['redis-mode'] === '' ? undefined : choice(values, 'redis-mode', redisModes),
    redisSettings: redisSettingsOf(values),
    redisCopies: redisCopies(values),
    clockErrorMs: clockErrorMs(values),
    redisSplitRule: choice(values, 'redis-split-rule', ['keep-all', 'keep-majority', 'keep-oldest']),
    isRedisRequired: !values['listen-redis-urls'].includes('?optional'),
  }
}

function redisClusterOf(values: FlagValues, peerUrls: readonly string[]): RedisClusterConfig | undefined {
  const [listen, advertise] = ['listen-redis-cluster-urls', 'advertise-redis-cluster-url'] as const
  const [addresses, wanted] = [redisAddresses(values, listen), redisAddresses(values, advertise)]
  const [first] = addresses
  if (wanted.length > (first === undefined ? 0 : 1))
    throw invalid(values, advertise, `must be one URL, and needs --${listen}`)
  if (first === undefined) return undefined
  if (values.join !== '' && values.roles === '')
    throw invalid(values, listen, 'with --join, it needs --roles')
  if (addresses.some(({ isSecure }) => isSecure !== first.isSecure))
    throw invalid(
      values,
      listen,
      'all URLs must begin with rediss:// or none, because clients get only one address of a member',
    )
  const {
    urls: [url = ''],
  } = advertisedClientUrls([wanted[0] ?? first], peerUrls.map(parseAddress), networkInterfaces())
  return { addresses, advertised: parseAddress(url), isRequired: !values[listen].includes('?optional') }
}

/** Reads addresses as clients of Redis write them: `redis://host:port`, with TLS `rediss://host:port`, or only `host:port`. */
export function redisAddresses(values: FlagValues, name: FlagName): ClientAddress[] {
  return listOf(values, name).map((text) => {
    const [, scheme = 'redis', rest = ''] = /^(?:([a-z]+):\/\/)?(.*?)(?:\?optional)?$/i.exec(text) ?? []
    if (!/^rediss?$/i.test(scheme) || !/^[^/@]*:\d+\/?$/.test(rest)) {
      throw invalid(values, name, `"${text}" must have the form redis://host:port or rediss://host:port`)
    }
    const place = address(values, name, rest.startsWith(':') ? `0.0.0.0${rest}` : rest)
    return { ...place, ...(/ss$/i.test(scheme) && { isSecure: true as const }) }
  })
}

function redisCopies(values: FlagValues): RedisCopies {
  const text = values['redis-copies'].trim().toLowerCase()
  if (!/^(all|[2-9])$/.test(text)) {
    throw invalid(values, 'redis-copies', `"${values['redis-copies']}" must be all, or a number from 2 to 9`)
  }
  const kept = text === 'all' ? text : Number(text)
  const copyCount = (name: FlagName): RedisCopies['reads'] => {
    const count = values[name].trim().toLowerCase()
    if (count === 'one' || count === 'quorum' || count === 'all') return count
    const countMax = kept === 'all' ? 99 : kept
    if (/^[1-9][0-9]?$/.test(count) && Number(count) <= countMax) return Number(count)
    throw invalid(
      values,
      name,
      `"${values[name]}" must be one, quorum, all, or a number from 1 to ${countMax}`,
    )
  }
  return { kept, writes: copyCount('redis-write-copies'), reads: copyCount('redis-read-copies') }
}

function clockErrorMs(values: FlagValues): number {
  const ms = duration(values, 'clock-error')
  // A forwarded write must get its response in time.
  if (ms > 1_000) throw invalid(values, 'clock-error', `must be at most 1s, not "${values['clock-error']}"`)
  return ms
}
