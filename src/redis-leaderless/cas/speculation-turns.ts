import { schedulerOf, type Time } from '../../base/io/index.ts'
import type { Steps } from '../../base/util/index.ts'

/** Runs the steps of a speculative run in Redis's share of the event loop, because each step can be a long script. */
export function runInTurns<Result>(time: Time, steps: Steps<Result>): Promise<Result> {
  const share = schedulerOf(time).redis
  const { promise, resolve, reject } = Promise.withResolvers<Result>()
  const endsInSlice = (): boolean => {
    while (share.leftMs > 0) {
      const beganMs = time.monotonicMs()
      const step = steps.next()
      share.spendOrRest(time.monotonicMs() - beganMs)
      if (step.done !== true) continue
      resolve(step.value)
      return true
    }
    return false
  }
  const advance = (): void => {
    try {
      if (!endsInSlice()) share.wait(advance)
    } catch (error) {
      reject(error)
    }
  }
  advance()
  return promise
}
