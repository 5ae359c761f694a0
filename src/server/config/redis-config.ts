/** The flags for Redis clients. */
import { networkInterfaces } from 'node:os'
import { isLoopback } from '../../base/io/index.ts'
import type { RedisCopies } from '../../redis-leaderless/service/index.ts'
import { parseAddress } from '../../replication/groups/index.ts'
import type { AdvertisedPort, SentinelConfig } from '../redis/index.ts'
import { redisModes } from '../redis-mode/index.ts'
import { isWildcard, type NodeConfig } from '../wiring/index.ts'
import { type ClientAddress, reachableHost, withSharedPorts } from './advertised-urls.ts'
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
    redisAddresses: withSharedPorts(redisAddresses(values, 'listen-redis-urls')),
    ...(redisCluster && { redisCluster }),
    redisMode: values['redis-mode'] === '' ? undefined : choice(values, 'redis-mode', redisModes),
    redisSettings: redisSettingsOf(values),
    redisCopies: redisCopies(values),
    clockErrorMs: clockErrorMs(values),
    redisSplitRule: choice(values, 'redis-split-rule', ['keep-all', 'keep-majority', 'keep-oldest']),
    isRedisRequired: !values['listen-redis-urls'].includes('?optional'),
  }
}

function redisClusterOf(values: FlagValues, peerUrls: readonly string[]): AdvertisedPort | undefined {
  const listen = 'listen-redis-cluster-urls'
  const port = portOf(values, listen, 'advertise-redis-cluster-url', () =>
    reachableHost(peerUrls.map(parseAddress), networkInterfaces()),
  )
  if (port !== undefined && values.join !== '' && values.roles === '')
    throw invalid(values, listen, 'with --join, it needs --roles')
  return port
}

/** `redis` is the advertised Redis address of this node. */
export function sentinelConfigOf(
  values: FlagValues,
  redis: ClientAddress | undefined,
  peerUrls: readonly string[],
): SentinelConfig | undefined {
  const port = portOf(values, 'listen-redis-sentinel-urls', 'advertise-redis-sentinel-url', () =>
    redis === undefined || isLoopback(redis)
      ? reachableHost(peerUrls.map(parseAddress), networkInterfaces())
      : redis.host,
  )
  const name = values['redis-sentinel-name']
  if (!/^[\w.:@/-]{1,128}$/.test(name))
    throw invalid(
      values,
      'redis-sentinel-name',
      `"${name}" must be one name of letters, digits and . _ - : @ /`,
    )
  const needsLogin = choice(values, 'redis-sentinel-login', ['required', 'optional']) === 'required'
  const followerRole = choice(values, 'redis-follower-role', ['master', 'replica'])
  return port === undefined && followerRole === 'master'
    ? undefined
    : { port, name, needsLogin, followerRole }
}

/** Reads the listen flag and the advertise flag of one port. `ownHost` replaces a wildcard in the advertised address. */
function portOf(
  values: FlagValues,
  listen: FlagName,
  advertise: FlagName,
  ownHost: () => string,
): AdvertisedPort | undefined {
  const [addresses, wanted] = [
    withSharedPorts(redisAddresses(values, listen)),
    redisAddresses(values, advertise),
  ]
  const [first] = addresses
  if (wanted.length > (first === undefined ? 0 : 1))
    throw invalid(values, advertise, `must be one URL, and needs --${listen}`)
  if (first === undefined) return undefined
  if (addresses.some(({ isSecure }) => isSecure !== first.isSecure))
    throw invalid(
      values,
      listen,
      'all URLs must begin with rediss:// or none, because clients get only one address of a member',
    )
  const named = wanted[0] ?? first
  const advertised = isWildcard(named) ? { ...named, host: ownHost() } : named
  return { addresses, advertised, isRequired: !values[listen].includes('?optional') }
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
  // Replies wait this long, and a forwarded write must still get its response in time.
  if (ms > 1_000) throw invalid(values, 'clock-error', `must be at most 1s, not "${values['clock-error']}"`)
  return ms
}
