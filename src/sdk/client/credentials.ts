import { isQuorateError } from '../../base/util/index.ts'
import { type HeaderList, headerList } from '../../net/http2/index.ts'
import type { WaitOptions } from '../embedded/index.ts'
import type { Endpoint } from './endpoints.ts'

export interface Login {
  readonly name: string
  /** A password, or a function that returns a token of an OpenID Connect provider. */
  readonly password: string | (() => Promise<string>)
}

type Authenticate = (
  login: { readonly name: string; readonly password: string },
  wait: WaitOptions,
) => Promise<string>

export async function passwordOf({ password }: Login): Promise<string> {
  return typeof password === 'string' ? password : await password()
}

/** The limit of cached header lists. A connection sends a list that it has seen before in a few bytes. */
const headerListCountMax = 64
/** The largest number in a `grpc-timeout` header. */
const timeoutMsMax = 99_999_999

/** The headers of all calls, with the token of the user. */
export class Credentials {
  readonly #login: Login | undefined
  readonly #authenticate: Authenticate
  /** The token is empty if the cluster needs none, and undefined until the next login. */
  #token: string | undefined
  #renewing: Promise<void> | undefined
  readonly #lists = new Map<string, HeaderList>()

  constructor(login: Login | undefined, authenticate: Authenticate) {
    this.#login = login
    this.#token = login === undefined ? '' : undefined
    this.#authenticate = authenticate
  }

  /** The token for calls. Undefined: call `renew` first. */
  get token(): string | undefined {
    return this.#token
  }

  /** Forgets a token that the server has refused. Returns false if there is no login to get another one. */
  drop(refused: string | undefined): boolean {
    if (this.#login === undefined) return false
    if (this.#token === refused) this.#token = undefined
    return true
  }

  /** Logs in. Concurrent callers share one RPC. */
  renew(wait: WaitOptions): Promise<void> {
    this.#renewing ??= this.#renew(wait)
    return this.#renewing
  }

  async #renew(wait: WaitOptions): Promise<void> {
    try {
      if (this.#login === undefined) return
      const login = { name: this.#login.name, password: await passwordOf(this.#login) }
      this.#token = await this.#authenticate(login, { timeoutMs: wait.timeoutMs, signal: undefined })
    } catch (error) {
      if (!isQuorateError(error, 'auth-not-enabled')) throw error
      this.#token = ''
    } finally {
      this.#lists.clear()
      this.#renewing = undefined
    }
  }

  /** Returns the headers of a call, as the same object for equal calls. `timeoutMs` is 0 for an endless call. */
  headers(
    path: string,
    endpoint: Endpoint,
    needsLeader: boolean,
    timeoutMs: number,
    metadata?: readonly string[],
  ): HeaderList {
    const key = `${path} ${endpoint.text} ${needsLeader} ${timeoutMs} ${metadata}`
    const known = this.#lists.get(key)
    if (known !== undefined) return known
    const list = headerList([
      ...[':method', 'POST', ':scheme', endpoint.isSecure ? 'https' : 'http', ':path', path],
      ...[':authority', 'host' in endpoint.at ? endpoint.text : 'localhost'],
      ...['content-type', 'application/grpc', 'te', 'trailers'],
      ...(timeoutMs > 0 ? ['grpc-timeout', `${Math.min(Math.ceil(timeoutMs), timeoutMsMax)}m`] : []),
      // A member without a leader then fails the call at once.
      ...(needsLeader ? ['hasleader', 'true'] : []),
      ...(this.#token ? ['token', this.#token] : []),
      ...(metadata ?? []),
    ])
    if (this.#lists.size >= headerListCountMax) this.#lists.clear()
    this.#lists.set(key, list)
    return list
  }
}
