import type { Time } from './time.ts'

/**
 * Writes structured log lines: an event name from a fixed vocabulary, and flat fields. Implementations have a bounded
 * queue.
 */
export interface Logger {
  log(level: LogLevel, event: string, fields?: LogFields): void
}

export type LogLevel = 'debug' | 'info' | 'warn' | 'error'
export type LogFields = Readonly<Record<string, string | number | bigint | boolean | null | undefined>>

const repeatMs = 600_000
const recentLinesMax = 256

/**
 * Passes lines on to `logger`. A line that was written in the last ten minutes gets the level `debug`. It counts as the same with
 * another port at the end of a field, because each connection of a peer has its own.
 */
export function withoutRepeats(logger: Logger, time: Pick<Time, 'monotonicMs'>): Logger {
  const recent = new Map<string, number>()
  return {
    log(level, event, fields = {}) {
      if (level === 'debug') {
        logger.log(level, event, fields)
        return
      }
      const line = [event, ...Object.values(fields)].join('\n').replaceAll(/:\d+$/gm, '')
      const nowMs = time.monotonicMs()
      const isRepeat = nowMs - (recent.get(line) ?? Number.NEGATIVE_INFINITY) < repeatMs
      if (!isRepeat) {
        recent.delete(line)
        recent.set(line, nowMs)
        const [oldest = ''] = recent.keys()
        if (recent.size > recentLinesMax) recent.delete(oldest)
      }
      logger.log(isRepeat ? 'debug' : level, event, fields)
    },
  }
}

/** Discards all lines. */
export const silentLogger: Logger = { log: () => undefined }
