import type { Timer } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { type JobStatus, jobState } from '../../etcd/codec/index.ts'
import type { Queue } from './new-jobs.ts'
import { timerMsMax } from './options.ts'
import { stateNames } from './shown.ts'

/** A wait whose time is up lasts this much longer if it has no status yet, because the job may be over already. */
const firstStatusMs = 5_000

export interface WatchLimits {
  readonly signal: AbortSignal | undefined
  readonly waitMs?: number | undefined
}

/**
 * Yields the status of a job now and after changes, up to its end. A slow reader gets only the newest one. Errors:
 * `job-not-found`, `cancelled`, `timeout`, and those of the stream.
 */
export async function* watchStatus(
  { client, name }: Queue,
  id: string,
  { signal, waitMs = Number.POSITIVE_INFINITY }: WatchLimits,
): AsyncGenerator<JobStatus, undefined> {
  const { time, calls } = client.link
  calls.assertOpen()
  let newest: JobStatus | undefined
  let failure: unknown
  let [isDue, isLate] = [false, false]
  let wake = (): void => undefined
  const unwatch = client.statuses.watch({ queue: name, id }, (status, error) => {
    const text = newest === undefined ? `no job has the id ${id}` : `the status of job ${id} is gone`
    if (status === undefined) failure = error ?? new QuorateError('job-not-found', text)
    // A new stream repeats the last status of the old one, which is no change.
    else if (JSON.stringify(status) !== JSON.stringify(newest)) newest = status
    isLate ||= isDue
    wake()
  })
  const late = (): void => {
    isLate = true
    wake()
  }
  let timer: Timer | undefined
  if (waitMs <= timerMsMax)
    timer = time.startTimer(waitMs, () => {
      if (newest !== undefined) return late()
      isDue = true
      timer = time.startTimer(firstStatusMs, late)
    })
  const onAbort = (): void => wake()
  signal?.addEventListener('abort', onAbort)
  try {
    for (let shown: JobStatus | undefined; shown === undefined || shown.state < jobState.finished;) {
      if (signal?.aborted === true)
        throw new QuorateError('cancelled', 'the call was aborted by its signal', { cause: signal.reason })
      if (newest !== undefined && newest !== shown) {
        shown = newest
        yield shown
      } else if (failure !== undefined) throw failure
      else if (isLate)
        throw new QuorateError(
          'timeout',
          `job ${id} is still ${shown ? stateNames[shown.state] : 'unknown'} after ${waitMs} ms`,
        )
      else
        await calls.track(
          new Promise<void>((resolve) => {
            wake = resolve
          }),
        )
    }
    return undefined
  } finally {
    timer?.cancel()
    signal?.removeEventListener('abort', onAbort)
    unwatch()
  }
}
