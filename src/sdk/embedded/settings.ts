import { fileURLToPath } from 'node:url'
import type { Logger, LogLevel } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { configFromFlags, parseFlags, type ServerConfig } from '../../server/main/index.ts'
import { type RedisMode, redisModes } from '../../server/redis-mode/index.ts'
import { describe, invalid, optional, readFields } from '../arguments/index.ts'

/** The checked options of `openQuorate`. */
export interface Settings {
  readonly config: ServerConfig
  readonly isInMemory: boolean
  readonly logger: Logger | undefined
  /** Maximum size of a write; undefined: only the limit of the node applies. */
  readonly requestBytesMax: number | undefined
  readonly onFailed: (error: unknown) => void
}

/** A node in memory needs its log only for peers. Small segments that are released early save time and memory. */
const memoryDefaults = { 'wal-segment-bytes': '65536', 'snapshot-log-bytes': '8388608' } as const
/** An embedded node does not listen for peers by default. */
const embeddedDefaults = { 'listen-peer-urls': '' } as const

/**
 * Reads the options of `openQuorate`. `caller` is the name in errors. Errors: `invalid-argument`, and those of `parseFlags` and
 * `configFromFlags`.
 */
export function settingsOf(options: unknown, caller = 'openQuorate'): Settings {
  const given = readFields(caller, options, {
    directory: optional(directoryPath),
    listen: optional(listenUrl),
    listenKafka: optional(listenUrl),
    listenRedis: optional(listenUrl),
    listenSchemaRegistry: optional(listenUrl),
    redisMode: optional(redisModeOf),
    flags: flagTexts,
    logger: optional(loggerOf),
    onFailed: optional(listener),
  })
  const { flags, logger, listenSchemaRegistry: registryUrl } = given
  // An option overrides the flag with the same meaning.
  const directory = given.directory ?? flags['data-dir']
  const clientUrl = given.listen ?? flags['listen-client-urls'] ?? ''
  const kafkaUrl = given.listenKafka ?? flags['listen-kafka-urls']
  const redisUrl = given.listenRedis ?? flags['listen-redis-urls']
  const isInMemory = directory === undefined
  const config = configFromFlags(
    parseFlags(
      argumentsOf({
        ...embeddedDefaults,
        ...(isInMemory ? memoryDefaults : {}),
        ...flags,
        ...(given.redisMode !== undefined && { 'redis-mode': given.redisMode }),
        ...(registryUrl !== undefined && { 'listen-schema-registry-urls': registryUrl }),
        'data-dir': directory ?? 'memory',
        // The flag needs a URL. For a node that must not listen, the address is removed from the config below.
        'listen-client-urls': clientUrl || 'http://127.0.0.1:0',
        'listen-kafka-urls': (kafkaUrl ?? '').replace(/^http:/, 'kafka:'),
        'listen-redis-urls': (redisUrl ?? '').replace(/^http:/, 'redis:'),
      }),
      {},
    ),
  )
  if (config.joinAddresses.length > 0)
    throw invalid('openQuorate: the flag join is only for servers of their own')
  if (config.processFlags !== undefined)
    throw invalid('openQuorate: the flag processes is only for servers of their own')
  return {
    config: clientUrl === '' ? { ...config, clientAddresses: [], advertisedClientUrls: [] } : config,
    isInMemory,
    logger: logger !== undefined && 'log-level' in flags ? withLevel(logger, config.logLevel) : logger,
    requestBytesMax: 'max-request-bytes' in flags ? config.requestBytesMax : undefined,
    onFailed: given.onFailed ?? (() => undefined),
  }
}

type FlagTexts = Readonly<Record<string, string>>

function argumentsOf(flags: FlagTexts): string[] {
  return Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
}

// ---- readers -----------------------------------------------------------------------------------------------------

function directoryPath(given: unknown, name: string): string {
  if (given instanceof URL) {
    if (given.protocol === 'file:') return fileURLToPath(given)
    throw invalid(`${name} must be a path or a file: URL, not ${given.protocol}`)
  }
  if (typeof given === 'string' && given !== '') return given
  throw invalid(`${name} must be a path, not ${describe(given)}; omit it for a node in memory`)
}

/** Converts the option `listen` to a URL for the flag. Returns an empty string for `false`, and undefined for the default. */
function listenUrl(given: unknown, name: string): string | undefined {
  if (given === false) return ''
  if (given === '') return undefined
  // A `URL` object has no port if it is the default of its scheme.
  if (given instanceof URL) return `${given.protocol}//${given.hostname}:${given.port || 80}`
  const text = typeof given === 'number' ? String(given) : given
  const port = typeof text === 'string' ? /^:?(\d+)$/.exec(text)?.[1] : undefined
  if (port !== undefined) return `http://127.0.0.1:${port}`
  if (typeof text === 'string' && /[^:]:\d+\/?$/.test(text))
    return /^\w+:\/\//.test(text) ? text : `http://${text}`
  const found = typeof given === 'string' ? `"${given}"` : describe(given)
  throw invalid(`${name} must be "host:port", a port, a URL with a port, or false, not ${found}`)
}

function redisModeOf(given: unknown, name: string): RedisMode {
  const mode = redisModes.find((known) => known === given)
  if (mode !== undefined) return mode
  const found = typeof given === 'string' ? `"${given}"` : describe(given)
  throw invalid(`${name} must be "consistent" or "always-writable", not ${found}`)
}

/** Converts the values of flags to strings. `parseFlags` checks their names and values. */
function flagTexts(given: unknown, name: string): FlagTexts {
  if (given === undefined) return {}
  if (typeof given !== 'object' || given === null || Array.isArray(given)) {
    throw invalid(`${name} must be an object such as { 'max-txn-ops': '512' }, not ${describe(given)}`)
  }
  const texts: Record<string, string> = {}
  for (const [flag, value] of Object.entries(given)) {
    if (value === undefined) continue
    if (!['string', 'number', 'boolean'].includes(typeof value)) {
      throw new QuorateError(
        'flag-invalid',
        `--${flag} must be a string, a number or a boolean, not ${describe(value)}`,
      )
    }
    texts[flag] = String(value)
    checkSpelling(flag, texts)
  }
  return texts
}

/** Rejects other spellings than that of the command line, such as `maxTxnOps`, with a hint. */
function checkSpelling(flag: string, texts: FlagTexts): void {
  const plain = flag
    .replace(/^-+/, '')
    .replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
    .replace(/[ _]/g, '-')
  if (plain === flag) return
  // If the flag does not exist in any spelling, this throws an error with the most similar name.
  parseFlags(argumentsOf({ [plain]: texts[flag] ?? '' }), {})
  throw new QuorateError('flag-unknown', `unknown flag "${flag}"; did you mean "${plain}"?`)
}

function loggerOf(given: unknown, name: string): Logger {
  const isLogger =
    typeof given === 'object' && given !== null && 'log' in given && typeof given.log === 'function'
  if (isLogger) return given as Logger
  throw invalid(`${name} must be an object with a method log(level, event, fields), not ${describe(given)}`)
}

function listener(given: unknown, name: string): (error: unknown) => void {
  if (typeof given === 'function') return given as (error: unknown) => void
  throw invalid(`${name} must be a function, not ${describe(given)}`)
}

const levels: readonly LogLevel[] = ['debug', 'info', 'warn', 'error']

/** Drops log lines below a level. */
function withLevel(logger: Logger, level: LogLevel): Logger {
  return {
    log: (lineLevel, event, fields) => {
      if (levels.indexOf(lineLevel) >= levels.indexOf(level)) logger.log(lineLevel, event, fields)
    },
  }
}
