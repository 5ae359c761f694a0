import { isQuorateError } from '../../base/util/index.ts'
import { type HeaderList, headerList } from '../../net/http2/index.ts'
import type { WaitOptions } from '../embedded/index.ts'
import type { Endpoint } from './endpoints.ts'

export interface Login {
  readonly name: string
  readonly password: string
}

/** Header lists that are kept, so that a connection can send them in a few bytes. */
const headerListCountMax = 64
/** The largest number in a `grpc-timeout` header. */
const timeoutMsMax = 99_999_999

/** The headers of all calls, with the token of the user. */
export class Credentials {
  readonly #login: Login | undefined
  readonly #authenticate: (login: Login, wait: WaitOptions) => Promise<string>
  /** Empty if the cluster needs none. */
  #token: string | undefined
  #renewing: Promise<void> | undefined
  readonly #lists = new Map<string, HeaderList>()

  constructor(login: Login | undefined, authenticate: (login: Login, wait: WaitOptions) => Promise<string>) {
    this.#login = login
    this.#token = login === undefined ? '' : undefined
    this.#authenticate = authenticate
  }

  /** The token for calls. Undefined: call `renew` first. */
  get token(): string | undefined {
    return this.#token
  }

  /** The server has refused this token. Returns false if there is no way to get another one. */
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
      this.#token = await this.#authenticate(this.#login, { timeoutMs: wait.timeoutMs, signal: undefined })
    } catch (error) {
      if (!isQuorateError(error, 'auth-not-enabled')) throw error
      this.#token = ''
    } finally {
      this.#lists.clear()
      this.#renewing = undefined
    }
  }

  /** Equal calls get the same object. `timeoutMs` is 0 for an endless call. */
  headers(path: string, endpoint: Endpoint, needsLeader: boolean, timeoutMs: number): HeaderList {
    const key = `${path} ${endpoint.text} ${needsLeader} ${timeoutMs}`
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
    ])
    if (this.#lists.size >= headerListCountMax) this.#lists.clear()
    this.#lists.set(key, list)
    return list
  }
}
