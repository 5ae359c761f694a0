import { sleep, type Time } from '../../base/io/index.ts'
import { messageOf, QuorateError } from '../../base/util/index.ts'

export type TokenOption = string | (() => string | Promise<string>)

/** A token is reused for at most this long, so that connections which log in at about the same time share it. */
const sharedMsMax = 10_000
const callMsMax = 5_000
const retryMs = 1_000

/** Gets tokens from a function of the program. While that fails, the last token serves until it expires. */
export class TokenSource {
  readonly #option: TokenOption
  readonly #time: Time
  #last: { readonly token: string; readonly expiryMs: number; renewMs: number } | undefined
  #renewing: Promise<string> | undefined

  constructor(option: TokenOption, time: Time) {
    this.#option = option
    this.#time = time
  }

  /** Returns a token. Error `connect-failed`, after which callers try again. */
  async get(): Promise<string> {
    if (this.#last !== undefined && this.#time.wallMs() < this.#last.renewMs) return this.#last.token
    this.#renewing ??= this.#renew().finally(() => {
      this.#renewing = undefined
    })
    return await this.#renewing
  }

  async #renew(): Promise<string> {
    const time = this.#time
    try {
      const token = await this.#call()
      const [nowMs, expiryMs] = [time.wallMs(), expiryMsOf(token)]
      this.#last = { token, expiryMs, renewMs: nowMs + Math.min(sharedMsMax, (expiryMs - nowMs) / 4) }
      return token
    } catch (cause) {
      if (this.#last !== undefined && time.wallMs() + retryMs < this.#last.expiryMs) {
        this.#last.renewMs = time.wallMs() + retryMs
        return this.#last.token
      }
      await sleep(time, retryMs)
      throw new QuorateError('connect-failed', `the option token has failed: ${messageOf(cause)}`, { cause })
    }
  }

  async #call(): Promise<string> {
    const option = this.#option
    const { promise: late, reject } = Promise.withResolvers<never>()
    const timer = this.#time.startTimer(callMsMax, () => reject(new Error(`no token within ${callMsMax} ms`)))
    try {
      const token: unknown = await Promise.race([typeof option === 'string' ? option : option(), late])
      if (typeof token === 'string' && /^[!-~]+$/.test(token.trim())) return token.trim()
      throw new Error('a token is a string without spaces')
    } finally {
      timer.cancel()
    }
  }
}

/** Returns the expiry of a JSON Web Token in milliseconds since 1970, or 0 if the token has none. */
function expiryMsOf(token: string): number {
  try {
    return 1_000 * JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString()).exp || 0
  } catch {
    return 0
  }
}
