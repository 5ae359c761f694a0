import type { Time } from '../../base/io/index.ts'

/** Resolves with `result`, or with undefined after `timeoutMs`. */
export async function within<Result>(
  time: Time,
  timeoutMs: number,
  result: Promise<Result>,
): Promise<Result | undefined> {
  const late = Promise.withResolvers<undefined>()
  const timer = time.startTimer(timeoutMs, () => late.resolve(undefined))
  try {
    return await Promise.race([late.promise, result])
  } finally {
    timer.cancel()
  }
}
