import { QuorateError } from '../../base/util/index.ts'
import { type JobStatus, jobState } from '../../etcd/codec/index.ts'
import type { Queue } from './new-jobs.ts'
import { stateNames } from './shown.ts'
import { timerMsMax } from './options.ts'

export interface WatchLimits {
  readonly signal: AbortSignal | undefined
  readonly waitMs?: number | undefined
}

/**
 * The status of a job now and after changes, up to its end. A slow reader gets only the newest one. Errors: `job-not-found`,
 * `cancelled`, `timeout`, and those of the stream.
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
  let isLate = false
  let wake = (): void => undefined
  const unwatch = client.statuses.watch({ queue: name, id }, (status, error) => {
    const text = newest === undefined ? `no job has the id ${id}` : `the status of job ${id} is gone`
    if (status === undefined) failure = error ?? new QuorateError('job-not-found', text)
    // A new stream begins with the status that the old one has ended with.
    else if (JSON.stringify(status) !== JSON.stringify(newest)) newest = status
    wake()
  })
  const timer =
    waitMs <= timerMsMax &&
    time.startTimer(waitMs, async () => {
      // The job may be over, although its first status has not arrived yet.
      if (newest === undefined) await client.read('get', { queue: name, id }, signal).then(
        ({ status }) => {
          newest ??= status
        },
        () => undefined,
      )
      isLate = true
      wake()
    })
  const onAbort = (): void => wake()
  signal?.addEventListener('abort', onAbort)
  try {
    for (let shown: JobStatus | undefined; shown === undefined || shown.state < jobState.finished; ) {
      if (signal?.aborted === true)
        throw new QuorateError('cancelled', 'the call was aborted by its signal', { cause: signal.reason })
      if (newest !== undefined && newest !== shown) {
        shown = newest
        yield shown
      } else if (failure !== undefined) throw failure
      else if (isLate)
        throw new QuorateError('timeout', `job ${id} is still ${shown ? stateNames[shown.state] : 'unknown'} after ${waitMs} ms`)
      else
        await calls.track(
          new Promise<void>((resolve) => {
            wake = resolve
          }),
        )
    }
    return undefined
  } finally {
    if (timer) timer.cancel()
    signal?.removeEventListener('abort', onAbort)
    unwatch()
  }
}
