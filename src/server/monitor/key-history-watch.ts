import type { Logger, Time, Timer } from '../../base/io/index.ts'
import { isKeyHistoryLarge, keyHistoryRemedy } from '../checkup/index.ts'
import type { ServerStatus } from './status.ts'

export interface WatchedKeys {
  status(): Pick<ServerStatus, 'core' | 'store' | 'budget'>
  keyCount(): number | undefined
}

/** An embedded node without a logger turns this event into a warning of the process. */
export const keyHistoryEvent = 'key-history-large'

const checkMs = 60_000
const repeatMs = 3_600_000

/** Logs that the history of keys has become large, for those who have neither alerts nor `doctor`. */
export function watchKeyHistory(
  keys: WatchedKeys,
  { time, logger }: { time: Time; logger: Logger },
): { stop(): void } {
  let timer: Timer
  const check = (): void => {
    const { core, store, budget } = keys.status()
    const keyCount = keys.keyCount()
    const sizes = { usedBytes: store.used, freeBytes: budget.disk?.freeBytes ?? Number.POSITIVE_INFINITY }
    const isLarge = keyCount !== undefined && isKeyHistoryLarge({ ...core, keyCount }, sizes)
    if (isLarge) logger.log('warn', keyHistoryEvent, { bytes: store.used, advice: keyHistoryRemedy })
    timer = time.startTimer(isLarge ? repeatMs : checkMs, check)
  }
  timer = time.startTimer(checkMs, check)
  return { stop: () => timer.cancel() }
}
