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
 * Returns a logger that passes lines on to `logger`, but lowers a line to `debug` if it was written in the last ten minutes. A
 * port at the end of a field is ignored in the comparison, because each connection of a peer has another port.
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
