import type { Time } from '../io/index.ts'

/** Resolves with the result of `work`, or with undefined after `timeoutMs`. The work goes on. */
export function within<Result>(
  time: Pick<Time, 'startTimer'>,
  timeoutMs: number,
  work: Promise<Result>,
): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    const timer = time.startTimer(timeoutMs, () => resolve(undefined))
    work.finally(() => timer.cancel()).then(resolve, reject)
  })
}
