import type { Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { isOver, type Statuses, type StoredStatus } from '../../kafka/jobs/index.ts'

const isLast = (stored: StoredStatus): boolean => isOver(stored) || stored.state === 'dead'

export interface WatchLimits {
  readonly signal: AbortSignal | undefined
  readonly waitMs?: number | undefined
}

/**
 * The status of a job now and after changes, up to its end. It keeps only the newest one, or the last, which a later job with
 * the same id must not hide. Errors: `job-not-found`, `cancelled`, `timeout`, and those of the keys.
 */
export async function* watchStatus(
  { statuses, time }: { readonly statuses: Statuses; readonly time: Time },
  id: string,
  { signal, waitMs = Number.POSITIVE_INFINITY }: WatchLimits,
): AsyncGenerator<StoredStatus, undefined> {
  const endMs = time.monotonicMs() + waitMs
  const followed = await statuses.follow(id)
  let newest: StoredStatus | undefined
  let wake = (): void => undefined
  const look = (): void => {
    if (newest === undefined || !isLast(newest)) newest = followed.current()
    wake()
  }
  const onAbort = (): void => wake()
  const timer =
    waitMs < Number.POSITIVE_INFINITY && time.startTimer(Math.max(0, endMs - time.monotonicMs()), onAbort)
  followed.onChange(look)
  followed.signal.addEventListener('abort', onAbort)
  signal?.addEventListener('abort', onAbort)
  try {
    look()
    for (let shown: StoredStatus | undefined; shown === undefined || !isLast(shown);) {
      if (signal?.aborted === true)
        throw new QuorateError('cancelled', 'the call was aborted by its signal', { cause: signal.reason })
      if (newest === undefined) {
        const text = shown === undefined ? `no job has the id ${id}` : `the status of job ${id} was deleted`
        throw new QuorateError('job-not-found', text)
      }
      if (newest !== shown) {
        shown = newest
        yield shown
        continue
      }
      followed.signal.throwIfAborted()
      if (time.monotonicMs() >= endMs)
        throw new QuorateError('timeout', `job ${id} is still ${newest.state} after ${waitMs} ms`)
      await new Promise<void>((resolve) => {
        wake = resolve
      })
    }
    return undefined
  } finally {
    if (timer) timer.cancel()
    signal?.removeEventListener('abort', onAbort)
    followed.close()
  }
}

/** `last` is the last status of a watch. Errors: `job-failed`; `invalid-argument` if its worker has not kept the result. */
export function resultOf(id: string, last: StoredStatus): unknown {
  if (last.state === 'cancelled') throw new QuorateError('job-failed', `job ${id} was cancelled`)
  if (last.state === 'dead') throw new QuorateError('job-failed', `job ${id} is a dead letter: ${last.error}`)
  if (last.result !== undefined) return last.result.value
  const text = `job ${id} has finished without a result; its worker has to open the queue with the option results`
  throw new QuorateError('invalid-argument', text)
}
