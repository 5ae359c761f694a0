// The settings of CONFIG GET and CONFIG SET, with the names, defaults and errors of Redis 7.4.
import { normalEventClasses } from '../notifications/index.ts'

export const evictionPolicies = [
  'volatile-lru',
  'volatile-lfu',
  'volatile-random',
  'volatile-ttl',
  'allkeys-lru',
  'allkeys-lfu',
  'allkeys-random',
  'noeviction',
] as const
export type EvictionPolicy = (typeof evictionPolicies)[number]

/** Returns a value as CONFIG GET shows it, or why it is invalid. */
type Parser = (text: string) => string | { readonly problem: string }

export interface Setting {
  readonly initial: string
  /** Undefined for a setting that cannot change, because it describes a guarantee or a fixed limit. */
  readonly parse?: Parser
}

const int32Max = 2 ** 31 - 1
const percentileCountMax = 32
/** The most entries that the slow log and the ACL log can be set to. Each entry of the slow log can take 5 KB. */
const logSizeMax = 10_000
const unitBytes: Readonly<Record<string, number>> = {
  b: 1,
  k: 1_000,
  m: 1_000 ** 2,
  g: 1_000 ** 3,
  kb: 1_024,
  mb: 1_024 ** 2,
  gb: 1_024 ** 3,
}

const effective: Readonly<Record<string, Setting>> = {
  maxclients: integer(10_000, 1, int32Max),
  maxmemory: bytes(0),
  'maxmemory-policy': oneOf('noeviction', evictionPolicies),
  'maxmemory-samples': integer(5, 1, 64),
  'lfu-log-factor': integer(10, 0, int32Max),
  'lfu-decay-time': integer(1, 0, int32Max),
  'notify-keyspace-events': {
    initial: '',
    parse: (text) =>
      normalEventClasses(text) ?? { problem: "Invalid event class character. Use 'Ag$lshzxeKEtmdnocaSTIV'." },
  },
  'tracking-table-max-keys': integer(1_000_000),
  'slowlog-log-slower-than': integer(10_000, -1),
  'slowlog-max-len': integer(128, 0, logSizeMax),
  'busy-reply-threshold': integer(5_000),
  'acllog-max-len': integer(128, 0, logSizeMax),
  'latency-monitor-threshold': integer(0),
  'latency-tracking': yesOrNo('yes'),
  'latency-tracking-info-percentiles': { initial: '50 99 99.9', parse: parsePercentiles },
  'search-default-dialect': integer(1, 1, 4),
  'search-max-aggregate-results': resultLimit(2 ** 31),
  'search-max-search-results': resultLimit(1_000_000),
  'search-timeout': integer(0),
}

/** Settings without an effect: they tune how Redis stores and frees values. Quorate remembers them for programs that set them. */
const remembered: Readonly<Record<string, Setting>> = {
  'hash-max-listpack-entries': integer(512),
  'hash-max-listpack-value': bytes(64),
  'zset-max-listpack-entries': integer(128),
  'zset-max-listpack-value': bytes(64),
  'set-max-intset-entries': integer(512),
  'set-max-listpack-entries': integer(128),
  'set-max-listpack-value': bytes(64),
  'list-max-listpack-size': integer(-2, -int32Max - 1, int32Max),
  'list-compress-depth': integer(0, 0, int32Max),
  'stream-node-max-bytes': bytes(4_096),
  'stream-node-max-entries': integer(100),
  'hll-sparse-max-bytes': bytes(3_000),
  'lazyfree-lazy-eviction': yesOrNo('no'),
  'lazyfree-lazy-expire': yesOrNo('no'),
  'lazyfree-lazy-server-del': yesOrNo('no'),
  'lazyfree-lazy-user-del': yesOrNo('no'),
  'lazyfree-lazy-user-flush': yesOrNo('no'),
  'maxmemory-eviction-tenacity': integer(10, 0, 100),
  'active-expire-effort': integer(1, 1, 10),
  activedefrag: yesOrNo('no'),
  activerehashing: yesOrNo('yes'),
  'dynamic-hz': yesOrNo('yes'),
  hz: integer(10, 0, int32Max),
  rdbcompression: yesOrNo('yes'),
  'repl-backlog-size': bytes(1_048_576),
  // A query that passes its timeout always fails, because it never returns a part of its result.
  'search-on-timeout': oneOf('fail', ['fail', 'return']),
  'sanitize-dump-payload': oneOf('no', ['no', 'yes', 'clients']),
}

const fixed: Readonly<Record<string, string>> = {
  appendonly: 'yes',
  appendfsync: 'always',
  save: '',
  databases: '16',
  'cluster-enabled': 'no',
  daemonize: 'no',
  replicaof: '',
  'min-replicas-to-write': '0',
  'maxmemory-clients': '0',
  timeout: '0',
  'stream-idmp-duration': '100',
  'stream-idmp-maxsize': '100',
}

export const settingsTable: ReadonlyMap<string, Setting> = new Map([
  ...Object.entries({ ...effective, ...remembered }),
  ...Object.entries(fixed).map(([name, initial]): [string, Setting] => [name, { initial }]),
])

/** Maps the older names of settings to the current ones. */
export const aliases: ReadonlyMap<string, string> = new Map([
  ['hash-max-ziplist-entries', 'hash-max-listpack-entries'],
  ['hash-max-ziplist-value', 'hash-max-listpack-value'],
  ['zset-max-ziplist-entries', 'zset-max-listpack-entries'],
  ['zset-max-ziplist-value', 'zset-max-listpack-value'],
  ['list-max-ziplist-size', 'list-max-listpack-size'],
  ['lua-time-limit', 'busy-reply-threshold'],
  ['slaveof', 'replicaof'],
  ['min-slaves-to-write', 'min-replicas-to-write'],
])

/** A size in the units of Redis: `1k` has 1,000 bytes, and `1kb` 1,024. `1KiB` is the same as `1kb`. */
export function parseBytes(text: string): number | undefined {
  const [, amount, unit = 'b'] = /^(\d+)(b|[kmg](?:i?b)?)?$/.exec(text.toLowerCase()) ?? []
  const size = Number(amount) * (unitBytes[unit.replace('i', '')] ?? 1)
  return Number.isSafeInteger(size) ? size : undefined
}

function bytes(initial: number): Setting {
  return {
    initial: `${initial}`,
    parse: (text) => parseBytes(text)?.toString() ?? { problem: 'argument must be a memory value' },
  }
}

function integer(initial: number, min = 0, max = Number.MAX_SAFE_INTEGER): Setting {
  return {
    initial: `${initial}`,
    parse: (text) => {
      if (!/^(0|-?[1-9]\d{0,18})$/.test(text))
        return { problem: "argument couldn't be parsed into an integer" }
      const isInRange = Number(text) >= min && Number(text) <= max
      return isInRange ? text : { problem: `argument must be between ${min} and ${max} inclusive` }
    },
  }
}

/** A limit for the results of a query. As in Redis, -1 stands for the highest one. */
function resultLimit(max: number): Setting {
  const { initial, parse } = integer(max, 0, max)
  return { initial, parse: (text) => (text === '-1' ? initial : (parse as Parser)(text)) }
}

function oneOf(
  initial: string,
  choices: readonly string[],
  problem = `argument(s) must be one of the following: ${choices.join(', ')}`,
): Setting {
  return { initial, parse: (text) => choices.find((choice) => choice === text.toLowerCase()) ?? { problem } }
}

function yesOrNo(initial: 'yes' | 'no'): Setting {
  return oneOf(initial, ['yes', 'no'], "argument must be 'yes' or 'no'")
}

function parsePercentiles(text: string): ReturnType<Parser> {
  const numbers =
    text === '' ? [] : text.split(' ', percentileCountMax + 1).map((part) => Number(part || 'x'))
  if (numbers.length > percentileCountMax || numbers.some(Number.isNaN))
    return { problem: 'Invalid latency-tracking-info-percentiles parameters' }
  if (numbers.some((number) => number < 0 || number > 100))
    return { problem: 'latency-tracking-info-percentiles parameters should sit between [0.0,100.0]' }
  return numbers.join(' ')
}
