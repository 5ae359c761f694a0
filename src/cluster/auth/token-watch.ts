import type { Time, Timer } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { ProviderTokens } from './provider-tokens.ts'

/**
 * The longest time between two checks. A token can also become invalid when its key is withdrawn or the wall clock jumps, which
 * no timer can foresee.
 */
const checkIntervalMsMax = 10_000

/** Calls `ended` once, from a timer, when a token is no longer valid. For clients that only listen, and send no request. */
export function watchToken(
  provider: Pick<ProviderTokens, 'lifeMs'>,
  token: string,
  time: Pick<Time, 'startTimer'>,
  ended: () => void,
): Timer {
  const leftMs = (): number => {
    try {
      return provider.lifeMs(token)
    } catch (error) {
      if (isQuorateError(error, 'auth-token-invalid', 'auth-keys-missing')) return 0
      throw error
    }
  }
  const wait = (ms: number): Timer =>
    time.startTimer(Math.min(ms, checkIntervalMsMax), () => {
      const ms = leftMs()
      if (ms > 0) timer = wait(ms)
      else ended()
    })
  let timer = wait(leftMs())
  return { cancel: () => timer.cancel() }
}
