import { readPassword } from '../../base/platform/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { ClientArguments } from './client-arguments.ts'
import { type RedisAddress, RedisConnection } from './redis-connection.ts'
import { servedAddresses } from './served-addresses.ts'

const defaultPort = 6379

export function isRedisUrl(text: string): boolean {
  return /^(redis|valkey)s?:\/\//i.test(text)
}

/**
 * Connects to the Redis URL in --endpoints, or to the first node of the cluster that responds. `title` begins the name in
 * messages. Errors: those of `redisAddress`, `servedAddresses` and `RedisConnection`.
 */
export async function findRedis(
  args: ClientArguments,
  title: string,
): Promise<{ readonly address: RedisAddress; readonly connection: RedisConnection }> {
  const addresses = await redisAddresses(args, title)
  const failures: string[] = []
  for (const address of addresses) {
    try {
      return { address, connection: await RedisConnection.open(address) }
    } catch (error) {
      if (!isQuorateError(error, 'connection-lost')) throw error
      failures.push(error.message)
    }
  }
  throw new QuorateError('connection-lost', failures.join('; '))
}

/** Returns the addresses that `findRedis` tries. */
export async function redisAddresses(args: ClientArguments, title: string): Promise<readonly RedisAddress[]> {
  const given = args.servers?.text ?? ''
  if (isRedisUrl(given)) return [redisAddress(args, { flag: 'endpoints', url: given, prefix: '', title })]
  const hasUser = Boolean(args.text('user') ?? process.env.QUORATE_USER)
  const served = await servedAddresses(args, 'redis', hasUser).catch((error: unknown) => {
    if (!isQuorateError(error, 'unimplemented')) throw error
    throw new QuorateError(error.code, `${error.message}; give --endpoints redis://HOST:PORT`)
  })
  return served.map(({ url, isSecure }) => {
    const address = redisAddress(args, { flag: 'endpoints', url, prefix: '', title })
    return isSecure ? address : { ...address, tls: undefined }
  })
}

/**
 * The server that `url` names. Its flags for TLS and the login begin with `prefix`. Errors: `address-invalid`, `flag-invalid`.
 */
export function redisAddress(
  args: ClientArguments,
  { flag, url, prefix, title }: Readonly<Record<'flag' | 'url' | 'prefix' | 'title', string>>,
): RedisAddress {
  const parsed = isRedisUrl(url) ? URL.parse(url) : null
  if (parsed === null || parsed.hostname === '')
    throw new QuorateError(
      'address-invalid',
      `--${flag} must have the form redis://[USER:PASSWORD@]HOST:PORT, or rediss:// for TLS`,
    )
  if (!/^(\/0?)?$/.test(parsed.pathname))
    throw new QuorateError(
      'address-invalid',
      `--${flag} cannot name a database: an import copies all, and quorate redis has --db`,
    )
  const { QUORATE_USER, QUORATE_PASSWORD } = prefix === '' ? process.env : {}
  const file = args.text(`${prefix}password-file`)
  const user = bytesOf(args.text(`${prefix}user`)) || unescaped(parsed.username) || bytesOf(QUORATE_USER)
  const password =
    bytesOf(file && readPassword(file)) || unescaped(parsed.password) || bytesOf(QUORATE_PASSWORD)
  if (user !== '' && password === '')
    throw new QuorateError(
      'flag-invalid',
      `the password for --${flag} is missing: set --${prefix}password-file`,
    )
  const port = Number(parsed.port || defaultPort)
  return {
    name: `${title} ${parsed.hostname}:${port}`,
    host: parsed.hostname.replace(/^\[|\]$/g, ''),
    port,
    tls:
      args.tlsFiles(prefix) ??
      (parsed.protocol.endsWith('ss:') || parsed.protocol === 'valkeys:' ? {} : undefined),
    login: [user, password].filter((part) => part !== ''),
    timeoutMs: args.timeoutMs,
  }
}

function bytesOf(text = ''): string {
  return Buffer.from(text).toString('latin1')
}

function unescaped(text: string): string {
  return text.replace(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
}
