import { readFile } from 'node:fs/promises'
import { type Logger, type Time, type Timer, withoutRepeats } from '../../base/io/index.ts'
import { messageOf } from '../../base/util/index.ts'

export interface ProviderKeysOptions {
  readonly issuer: string
  /** The path of a token with which this node logs in at the provider. */
  readonly tokenFile?: string
  readonly time: Time
  readonly logger: Logger
}

/** A JSON Web Key (RFC 7517), as the provider has sent it. */
export interface PublishedKey {
  readonly kid: string
  readonly kty?: string
  readonly alg?: string
  readonly crv?: string
  readonly use?: string
  readonly key_ops?: unknown
}

/** The keys of the provider. The object is replaced only when its content changes. */
export interface KeySet {
  readonly keys: readonly PublishedKey[]
}

/**
 * The interval between two fetches. A key that the provider has withdrawn is accepted for at most this long, and an outage of the
 * provider stays unnoticed as long.
 */
const refreshMs = 60_000
/** The least time between two fetches, because anybody can cause one with an invented key id. */
const pauseMs = 3_000
const retryMs = 10_000
const fetchMsMax = 5_000
const documentBytesMax = 1024 * 1024

/** Whether keys may be fetched from this URL: HTTPS, or HTTP on loopback. Keys that come over plain HTTP could be anybody's. */
export function isSafeUrl(text: string): boolean {
  const { protocol, hostname = '', username, password } = URL.parse(text) ?? {}
  if (username !== '' || password !== '') return false
  return (
    protocol === 'https:' ||
    (protocol === 'http:' && /^(?:localhost|\[::1\]|127(?:\.\d+){3})$/.test(hostname))
  )
}

/** Follows the signing keys of an OpenID Connect provider. It keeps the last ones while the provider is down. */
export class ProviderKeys {
  current: KeySet = { keys: [] }
  /** Why the last fetch has failed. */
  problem: string | undefined
  readonly #options: ProviderKeysOptions
  readonly #stopping = new AbortController()
  /** The timer for the next fetch. Undefined while one runs. */
  #timer: Timer | undefined
  #fetchedMs = Number.NEGATIVE_INFINITY
  #fetched = Promise.withResolvers<void>()
  #isHurried = false

  constructor(options: ProviderKeysOptions) {
    this.#options = { ...options, logger: withoutRepeats(options.logger, options.time) }
    void this.#fetch()
  }

  /** Resolves when the running or the next fetch is complete, within eight seconds. It never rejects. */
  refresh(): Promise<void> {
    if (this.#timer !== undefined && !this.#isHurried) {
      this.#isHurried = true
      this.#fetchAfter(this.#fetchedMs + pauseMs - this.#options.time.monotonicMs())
    }
    return this.#fetched.promise
  }

  stop(): void {
    this.#stopping.abort()
    this.#timer?.cancel()
    this.#timer = undefined
    this.#fetched.resolve()
  }

  #fetchAfter(delayMs: number): void {
    this.#timer?.cancel()
    this.#timer = this.#options.time.startTimer(Math.max(0, Math.ceil(delayMs)), () => void this.#fetch())
  }

  async #fetch(): Promise<void> {
    const { issuer, time, logger } = this.#options
    this.#timer = undefined
    this.#isHurried = false
    const found = await fetchKeySet(this.#options, this.#stopping.signal).catch(causeOf)
    if (this.#stopping.signal.aborted) return
    this.problem = typeof found === 'string' ? found : undefined
    if (typeof found === 'string') logger.log('warn', 'oidc-keys-not-fetched', { issuer, cause: found })
    else if (JSON.stringify(found) !== JSON.stringify(this.current)) {
      this.current = found
      logger.log('info', 'oidc-keys-changed', { issuer, keys: found.keys.map(({ kid }) => kid).join() })
    }
    this.#fetchedMs = time.monotonicMs()
    this.#fetchAfter(this.problem === undefined ? refreshMs : retryMs)
    this.#fetched.resolve()
    this.#fetched = Promise.withResolvers()
  }
}

async function fetchKeySet(
  { issuer, tokenFile, time }: ProviderKeysOptions,
  stopping: AbortSignal,
): Promise<KeySet> {
  const limit = new AbortController()
  const timer = time.startTimer(fetchMsMax, () =>
    limit.abort(new Error(`no response within ${fetchMsMax} ms`)),
  )
  const signal = AbortSignal.any([limit.signal, stopping])
  try {
    const token = tokenFile === undefined ? undefined : await readToken(tokenFile, signal)
    const about = await fetchJson(
      `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`,
      token,
      signal,
    )
    if (about.issuer !== issuer)
      throw new Error(`the provider calls itself ${about.issuer}, and --oidc-issuer must be exactly that`)
    const url = String(about.jwks_uri)
    if (!isSafeUrl(url) || (issuer.startsWith('https:') && !url.startsWith('https:')))
      throw new Error('its jwks_uri has no TLS')
    const { keys } = await fetchJson(url, token, signal)
    if (!Array.isArray(keys)) throw new Error(`${url} has no list of keys`)
    return { keys: keys.filter((key) => typeof key?.kid === 'string' && key.use !== 'enc') }
  } finally {
    timer.cancel()
    limit.abort()
  }
}

/** Reads the file for each fetch, because Kubernetes replaces the token before it expires. */
async function readToken(path: string, signal: AbortSignal): Promise<string> {
  const token = (await readFile(path, { encoding: 'utf8', signal })).trim()
  // This is checked here, because the error of `fetch` for an invalid header would put the content of the file into the log.
  if (!/^[!-~]+$/.test(token)) throw new Error(`${path} must hold one token and nothing else`)
  return token
}

async function fetchJson(
  url: string,
  token: string | undefined,
  signal: AbortSignal,
): Promise<Record<string, unknown>> {
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` }
  const { ok: isOk, status, body } = await fetch(url, { headers, signal, redirect: 'manual' })
  const advice = status === 401 || status === 403 ? '; --oidc-token-file needs a token that it accepts' : ''
  if (!isOk) throw new Error(`${url} has responded with status ${status}${advice}`)
  const chunks: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of body ?? []) {
    bytes += chunk.length
    if (bytes > documentBytesMax) throw new Error(`${url} has more than ${documentBytesMax} bytes`)
    chunks.push(chunk)
  }
  return Object(JSON.parse(new TextDecoder().decode(Buffer.concat(chunks))))
}

/** Returns the message of an error's cause, because that of `fetch` itself is only "fetch failed". */
function causeOf(error: unknown): string {
  return (error instanceof Error && error.cause !== undefined && messageOf(error.cause)) || messageOf(error)
}
