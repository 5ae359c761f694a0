import { sleep } from '../../base/io/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { BridgeNode } from './contract.ts'

const retryMs = { transient: 100, lasting: 1_000 } as const
/** A change of a leader takes fewer attempts than this. */
const transientFailuresMax = 20

/** Repeats `work` until it succeeds or the signal is aborted. A failure that lasts is logged once. It never rejects. */
export async function persist(
  { time, logger, failed }: BridgeNode,
  queue: string,
  signal: AbortSignal,
  work: () => Promise<void>,
): Promise<void> {
  let isLasting = false
  for (let count = 1; !signal.aborted; count++) {
    try {
      return await work()
    } catch (error) {
      if (!isQuorateError(error)) return failed(error)
      if (!isLasting && !signal.aborted && (error.code === 'disk-full' || count > transientFailuresMax)) {
        isLasting = true
        logger.log('warn', 'jobs-not-copied', { queue, cause: error.message })
      }
      await sleep(time, isLasting ? retryMs.lasting : retryMs.transient, signal)
    }
  }
}
