import type { LogFields, LogLevel } from '../io/index.ts'
import { formatId } from '../util/index.ts'

export interface LogLine {
  readonly time: Date
  readonly level: LogLevel
  readonly event: string
  readonly fields: LogFields
}

export interface ReadableStyle {
  /** A terminal gets the local time of day, and a file the whole time in UTC. */
  readonly isTerminal: boolean
  readonly hasColors: boolean
  /** The name of the member with this id in 16 hexadecimal digits. */
  nameOf(id: string): string | undefined
}

const colors: Readonly<Record<LogLevel, number>> = { debug: 2, info: 32, warn: 33, error: 31 }
const faint = 2
const eventWidth = 22
/** Controls, line separators, and what is invisible or changes the direction of text. */
const unsafe = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu
/** Matches a member id, unless it is part of a path or a longer word. */
const memberId = /(?<![\w/.-])[0-9a-f]{16}(?![\w/-]|\.\w)/g

/** The style for a stream. Colors follow Node's rules, such as for NO_COLOR and TERM. */
export function styleFor(
  stream: { readonly isTTY?: boolean; hasColors?(): boolean },
  nameOf: ReadableStyle['nameOf'],
): ReadableStyle {
  const isTerminal = stream.isTTY === true
  return { isTerminal, hasColors: isTerminal && stream.hasColors?.() === true, nameOf }
}

/**
 * Returns a line for people, without the line feed: `time LEVEL event name=value ...`. Clients choose some values, so each value
 * stays one word or one quoted text, and has no characters that a terminal would obey.
 */
export function readableLine({ time, level, event, fields }: LogLine, style: ReadableStyle): string {
  const paint = (color: number, text: string): string =>
    style.hasColors ? `\x1b[${color}m${text}\x1b[0m` : text
  const local = new Date(time.getTime() - time.getTimezoneOffset() * 60_000)
  const timeText = style.isTerminal ? local.toISOString().slice(11, 23) : time.toISOString()
  const facts = Object.entries(fields).flatMap(([name, value]) => {
    if (value === undefined) return []
    const text = typeof value === 'bigint' ? formatId(value) : String(value)
    return paint(faint, `${wordOf(name)}=`) + wordOf(text.replace(memberId, (id) => style.nameOf(id) || id))
  })
  const head = [paint(faint, timeText), paint(colors[level], level.toUpperCase().padEnd(5))]
  return [...head, wordOf(event).padEnd(eventWidth), ...facts].join(' ').trimEnd()
}

function wordOf(text: string): string {
  const escaped = (character: string): string => `\\u{${character.codePointAt(0)?.toString(16)}}`
  const quoted = JSON.stringify(text).replace(unsafe, escaped)
  return quoted === `"${text}"` && /^[^\s=]+$/.test(text) ? text : quoted
}
