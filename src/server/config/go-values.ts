/**
 * These functions parse flag values like Go's `flag` package, because etcd's users and tools write them that way. Each returns
 * undefined for invalid text. Source: documentation of `strconv.ParseBool` and `strconv.ParseUint`.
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
