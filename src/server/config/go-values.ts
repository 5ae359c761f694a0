/**
 * These functions parse flag values like Go's `flag` package, because etcd's users and tools write them that way. Each returns
 * undefined for invalid text. Source: documentation of `strconv.ParseBool`, `strconv.ParseUint` and `time.ParseDuration`.
 */
export function readBoolean(text: string): boolean | undefined {
  if (['1', 't', 'T', 'true', 'True', 'TRUE'].includes(text)) return true
  if (['0', 'f', 'F', 'false', 'False', 'FALSE'].includes(text)) return false
  return undefined
}

/** Parses 1000, 1_000 or 0x3e8. Unlike in Go, a leading zero does not mean octal. */
export function readWhole(text: string): number | undefined {
  if (!/^(?:\d[\d_]*|0x[\da-f_]+|0o[0-7_]+|0b[01_]+)$/i.test(text)) return undefined
  return Number(text.replaceAll('_', ''))
}

const unitMs: ReadonlyMap<string, number> = new Map([
  ['ns', 1e-6],
  ['us', 1e-3],
  ['µs', 1e-3],
  ['μs', 1e-3],
  ['ms', 1],
  ['s', 1_000],
  ['m', 60_000],
  ['h', 3_600_000],
])

/** Parses 1h30m, 1.5s or 500ms to milliseconds, which may be a fraction. Only 0 needs no unit. */
export function readDurationMs(text: string): number | undefined {
  const [, sign, amounts = ''] = /^([+-]?)(.+)$/s.exec(text) ?? []
  if (amounts === '0') return 0
  if (!/^(?:(?:\d+(?:\.\d*)?|\.\d+)(?:[nuµμm]?s|m|h))+$/.test(amounts)) return undefined
  let totalMs = 0
  for (const [, amount, unit = ''] of amounts.matchAll(/([\d.]+)([^\d.]+)/g)) {
    totalMs += Number(amount) * (unitMs.get(unit) ?? 0)
  }
  return sign === '-' ? -totalMs : totalMs
}

/** Units are those of Kubernetes, in any case and with an optional B: G has 1000³ bytes, and Gi 1024³. */
export function readSize(text: string): number | undefined {
  const [, amount, unit = '', binary] = /^\s*(\d+(?:\.\d+)?)\s*(?:([kmgt])(i)?)?b?\s*$/i.exec(text) ?? []
  const exponent = ['', 'k', 'm', 'g', 't'].indexOf(unit.toLowerCase())
  return amount === undefined
    ? undefined
    : Math.floor(Number(amount) * (binary === undefined ? 1000 : 1024) ** exponent)
}
