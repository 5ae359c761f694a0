import type { Entropy, Time, Timer } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { accessName, decodeAccess, encodeAccess } from '../../cluster/auth/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'

const tokenKeyBytes = 32
const retryMs = 500
const timeoutMs = 5_000

/**
 * Gives a restored cluster a key that signs the tokens of its users. Backups have none, so that nobody can use them to create
 * tokens. The leader does it; if two members do, the second change is refused.
 */
export class TokenKeyCreation {
  readonly #options: TokenKeyOptions
  #timer: Timer | undefined
  #isStopped = false

  constructor(options: TokenKeyOptions) {
    this.#options = options
    this.#run()
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  #run(): void {
    const { catalog, group, entropy, time } = this.#options
    const before = catalog.get(accessName)
    const access = before && decodeAccess(before.value)
    // Without an access entry there is nothing to do, because later changes of users always create the key.
    if (before === undefined || access === undefined || access.tokenKey !== undefined || this.#isStopped)
      return
    const again = (): void => {
      if (!this.#isStopped) this.#timer = time.startTimer(retryMs, () => this.#run())
    }
    if (!group.isSettledLeader) {
      again()
      return
    }
    const tokenKey = new Uint8Array(tokenKeyBytes)
    entropy.fill(tokenKey)
    const value = encodeAccess({ ...access, tokenKey }, before.value)
    catalog
      .commit([{ name: accessName, value, expected: before.version }], { timeoutMs })
      .then(again, (error: unknown) => {
        if (!isQuorateError(error)) throw error
        again()
      })
  }
}

export interface TokenKeyOptions {
  readonly catalog: Catalog
  readonly group: { readonly isSettledLeader: boolean }
  readonly entropy: Entropy
  readonly time: Time
}
