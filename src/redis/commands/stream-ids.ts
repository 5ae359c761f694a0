/**
 * Ids of streams have two numbers of 64 bits, such as `1700000000000-0`. Here, each number begins with a letter for the count of
 * its digits, as in `m1700000000000a0`: so ids sort as strings.
 */
import { parseDigits } from '../structures/index.ts'

const largest = '18446744073709551615'

export const noId: { readonly error: string } = {
  error: 'ERR Invalid stream ID specified as stream command argument',
}
export const firstId = 'a0a0'
export const lastId: string = orderable(largest) + orderable(largest)

/** Milliseconds and a sequence number, as digits without leading zeros. */
type Parts = readonly [ms: string, number: string]

function orderable(digits: string): string {
  return letterOf(digits) + digits
}

function letterOf(digits: string): string {
  return String.fromCharCode(96 + digits.length)
}

/**
 * Returns an id in the sortable form.
 * `join` makes a flat string, while a concatenation would be a rope that readers must flatten.
 */
export function idOf([ms, number]: Parts): string {
  return [letterOf(ms), ms, letterOf(number), number].join('')
}

export function partsOf(id: string): Parts {
  const end = id.charCodeAt(0) - 95
  return [id.slice(1, end), id.slice(end + 1)]
}

/** Returns an id in the form that clients use. */
export function showId(id: string): string {
  const end = id.charCodeAt(0) - 95
  return `${id.slice(1, end)}-${id.slice(end + 1)}`
}

/** Parses an id, or returns undefined. If the text has only the milliseconds, `missing` gives the sequence number. */
export function readId(text: string, missing: '0' | 'largest' = '0'): string | undefined {
  const dash = text.indexOf('-')
  const ms = readNumber(dash < 0 ? text : text.slice(0, dash))
  const number = dash >= 0 ? readNumber(text.slice(dash + 1)) : missing === '0' ? '0' : largest
  return ms === undefined || number === undefined ? undefined : idOf([ms, number])
}

/** Like `readId`, but also takes `-` for the first and `+` for the last possible id. */
export function readLooseId(text: string): string | undefined {
  return text === '-' ? firstId : text === '+' ? lastId : readId(text)
}

/** Digits without leading zeros, or undefined if the number needs more than 64 bits. */
export function readNumber(text = 'x'): string | undefined {
  if (parseDigits(text) !== undefined && (text.length === 1 || !text.startsWith('0'))) return text
  const digits = /^0*([1-9][0-9]{0,19}|0)$/.exec(text)?.[1]
  return digits === undefined || orderable(digits) > orderable(largest) ? undefined : digits
}

/** The next id, or undefined after the last one. */
export function nextId(id: string): string | undefined {
  const end = id.charCodeAt(0) - 95
  const small = parseDigits(id, end + 1)
  if (small !== undefined) return [id.slice(0, end), orderable(`${small + 1}`)].join('')
  const [ms, number] = partsOf(id)
  if (number !== largest) return idOf([ms, `${BigInt(number) + 1n}`])
  return ms === largest ? undefined : idOf([`${BigInt(ms) + 1n}`, '0'])
}

/** The id for an entry that is added now. The clock can be behind the last entry. Undefined after the last possible id. */
export function idAt(nowMs: number, last: string): string | undefined {
  const lastMs = parseDigits(last, 1, last.charCodeAt(0) - 95)
  return lastMs !== undefined && nowMs > lastMs ? idOf([`${nowMs}`, '0']) : nextId(last)
}

/** The id before, or undefined before the first one. */
export function previousId(id: string): string | undefined {
  const [ms, number] = partsOf(id)
  if (number !== '0') return idOf([ms, `${BigInt(number) - 1n}`])
  return ms === '0' ? undefined : idOf([`${BigInt(ms) - 1n}`, largest])
}

/** An end of a range: `(` excludes the id after it, `-` is the first and `+` the last possible id. */
export function readBound(text: string, isEnd: boolean): string | { readonly error: string } {
  if (text === '-') return firstId
  if (text === '+') return lastId
  const excludes = text.startsWith('(')
  const id = readId(excludes ? text.slice(1) : text, isEnd ? 'largest' : '0')
  if (id === undefined) return noId
  if (!excludes) return id
  return (
    (isEnd ? previousId(id) : nextId(id)) ?? {
      error: `ERR invalid ${isEnd ? 'end' : 'start'} ID for the interval`,
    }
  )
}
