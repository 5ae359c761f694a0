/** Numbers for people. */

const unknown = '–'

export function countText(value: number | undefined): string {
  if (value === undefined) return unknown
  return value.toLocaleString('en', { maximumFractionDigits: value < 10 ? 1 : 0 })
}

/** "1 key", "2 keys" */
export function countOf(value: number, noun: string): string {
  return `${countText(value)} ${value === 1 ? noun : `${noun}s`}`
}

export function sizeText(bytes: number | undefined): string {
  if (bytes === undefined) return unknown
  const units = ['bytes', 'kB', 'MB', 'GB', 'TB', 'PB']
  let value = bytes
  let unit = 0
  while (value >= 999.5 && unit < units.length - 1) {
    value /= 1000
    unit++
  }
  return bytes === 1
    ? '1 byte'
    : `${unit === 0 ? value : value.toPrecision(value < 9.95 ? 2 : 3)} ${units[unit]}`
}

/** The largest two units that matter: "3 d 4 h", "12 min", "40 s". */
export function durationText(seconds: number | undefined): string {
  if (seconds === undefined) return unknown
  const [days, hours, minutes] = [86_400, 3_600, 60].map((unit) => Math.floor(seconds / unit)) as [
    number,
    number,
    number,
  ]
  if (days > 0) return `${days} d ${hours % 24} h`
  if (hours > 0) return `${hours} h ${minutes % 60} min`
  return minutes > 0 ? `${minutes} min` : `${Math.floor(seconds)} s`
}

export function millisecondsText(ms: number): string {
  return ms >= 1_000 ? `${countText(ms / 1_000)} s` : `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`
}

/** "a", "a and b", "a, b and c" */
export function listText(items: readonly string[]): string {
  return items.length < 2 ? (items[0] ?? '') : `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`
}
