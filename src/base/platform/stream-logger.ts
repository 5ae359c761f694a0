import type { Writable } from 'node:stream'
import type { LogFields, Logger, LogLevel } from '../io/index.ts'
import { formatId } from '../util/index.ts'
import { type ReadableStyle, readableLine } from './readable-log.ts'

/** Characters that may wait for a slow reader. Beyond that, lines are dropped. */
const backlogCharactersMax = 1024 * 1024

const ranks: Record<LogLevel, number> = { debug: 0, info: 1, warn: 2, error: 3 }

/**
 * Writes each event of `level` and above as one line of JSON: {"ts", "level", "event", ...fields}. A bigint is an id and is
 * printed as 16 hexadecimal digits. With `style`, the lines are for people instead. A slow reader never blocks the process or
 * fills its memory: lines beyond the backlog are dropped, and their number is logged as `log-lines-dropped` as soon as there is
 * space.
 */
export function createStreamLogger(stream: Writable, level: LogLevel, style?: ReadableStyle): Logger {
  const writer = writerOf(stream)
  return {
    log(lineLevel, event, fields) {
      if (ranks[lineLevel] >= ranks[level]) writer.write(lineLevel, event, fields, style)
    },
  }
}

/** One writer for each stream. Loggers come and go with the nodes of a process, but standard error stays. */
const writers = new WeakMap<Writable, LineWriter>()

function writerOf(stream: Writable): LineWriter {
  let writer = writers.get(stream)
  if (writer === undefined) {
    writer = new LineWriter(stream)
    writers.set(stream, writer)
  }
  return writer
}

class LineWriter {
  readonly #stream: Writable
  #dropped = 0
  /** The style of the last line, which the report of dropped lines uses too. */
  #style: ReadableStyle | undefined

  constructor(stream: Writable) {
    this.#stream = stream
    stream.on('drain', () => this.#writeDropped())
    // The reader of the log has gone. That must not stop the server.
    stream.on('error', () => undefined)
  }

  write(
    level: LogLevel,
    event: string,
    fields: LogFields | undefined,
    style: ReadableStyle | undefined,
  ): void {
    this.#style = style
    if (!this.#stream.writable || this.#stream.writableLength > backlogCharactersMax) {
      this.#dropped++
      return
    }
    this.#writeDropped()
    this.#stream.write(formatLine(level, event, fields, style))
  }

  #writeDropped(): void {
    if (this.#dropped === 0) return
    const line = formatLine('warn', 'log-lines-dropped', { count: this.#dropped }, this.#style)
    this.#dropped = 0
    this.#stream.write(line)
  }
}

function formatLine(level: LogLevel, event: string, fields: LogFields = {}, style?: ReadableStyle): string {
  if (style !== undefined) return `${readableLine({ time: new Date(), level, event, fields }, style)}\n`
  const line = { ts: new Date().toISOString(), level, event, ...fields }
  return `${JSON.stringify(line, formatValue)}\n`
}

function formatValue(_name: string, value: unknown): unknown {
  return typeof value === 'bigint' ? formatId(value) : value
}
