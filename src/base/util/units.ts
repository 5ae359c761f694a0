// Durations and sizes as people write them, for flags and settings. Both functions return undefined for any other text.

const unitMs: ReadonlyMap<string, number> = new Map([
  ['ns', 1e-6],
  ['us', 1e-3],
  ['µs', 1e-3],
  ['μs', 1e-3],
  ['ms', 1],
  ['s', 1_000],
  ['m', 60_000],
  ['h', 3_600_000],
  ['d', 86_400_000],
  ['w', 604_800_000],
])

/**
 * Parses 7d, 1h30m, 1.5s or 500ms to milliseconds, which may be a fraction. Only 0 needs no unit. The grammar is that of Go's
 * `time.ParseDuration`, with days and weeks. Units are in lower case, because 1M could be a month.
 */
export function readDurationMs(text: string): number | undefined {
  const [, sign, amounts = ''] = /^([+-]?)(.+)$/s.exec(text) ?? []
  if (amounts === '0') return 0
  if (!/^(?:(?:\d+(?:\.\d*)?|\.\d+) ?(?:[nu\u00b5\u03bcm]?s|[mhdw]) ?)+$/.test(amounts)) return undefined
  let totalMs = 0
  for (const [, amount, unit = ''] of amounts.matchAll(/([\d.]+) ?([^\d. ]+)/g)) {
    totalMs += Number(amount) * (unitMs.get(unit) ?? 0)
  }
  // 1.1 × 1000 is not 1100 in floating point.
  const roundedMs = Number(totalMs.toPrecision(15))
  return sign === '-' ? -roundedMs : roundedMs
}

/** Parses a size to bytes. Units are those of Kubernetes, in any case and with an optional B: G has 1000³ bytes, and Gi 1024³. */
export function readSize(text: string): number | undefined {
  const [, amount, unit = '', binary] = /^\s*(\d+(?:\.\d+)?)\s*(?:([kmgt])(i)?)?b?\s*$/i.exec(text) ?? []
  if (amount === undefined) return undefined
  const exponent = ['', 'k', 'm', 'g', 't'].indexOf(unit.toLowerCase())
  const bytes = Number(amount) * (binary === undefined ? 1000 : 1024) ** exponent
  return Number.isInteger(bytes) ? bytes : Math.floor(Number(bytes.toPrecision(15)))
}
