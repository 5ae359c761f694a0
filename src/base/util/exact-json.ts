// JSON whose numbers keep their digits.

/** Matches each string and each number in valid JSON. */
const literals = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g
/**
 * Matches an integer that may be unsafe. One of over 310 digits is left to be rounded, because converting it to a bigint takes
 * quadratic time.
 */
const longInteger = /^-?\d{16,310}$/

/** Whether the literal is an integer beyond the safe range of numbers. */
export function isUnsafeInteger(literal: string): boolean {
  return longInteger.test(literal) && !Number.isSafeInteger(Number(literal))
}

/** Like `JSON.parse`, but lets `numberOf` read each number. */
export function parseJsonWith(text: string, numberOf: (literal: string) => unknown): unknown {
  return JSON.parse(text, (_, part: unknown, { source }) =>
    typeof part === 'number' && source !== undefined ? numberOf(source) : part,
  )
}

/** Whether this valid JSON has an integer beyond the safe range of numbers. */
export function hasUnsafeInteger(text: string): boolean {
  return /(?:^|[\s:,[])-?\d{16}/.test(text) && (text.match(literals)?.some(isUnsafeInteger) ?? false)
}

/**
 * Like `JSON.parse`, but each integer beyond the safe range becomes a bigint. That holds even if a number would print the same
 * digits, because the exact value of that number usually differs.
 */
export function parseExactJson(text: string): unknown {
  const value: unknown = JSON.parse(text)
  if (!hasUnsafeInteger(text)) return value
  return parseJsonWith(text, (literal) => (isUnsafeInteger(literal) ? BigInt(literal) : Number(literal)))
}

/** Whether `JSON.stringify` would write the number like a bigint. */
export function looksLikeBigint(number: number): boolean {
  return Math.abs(number) > Number.MAX_SAFE_INTEGER && Math.abs(number) < 1e21
}

/**
 * Like `JSON.stringify`, but writes a bigint as its digits, and a number of that size with an exponent. So `parseExactJson` gives
 * both their type back.
 */
export function printExactJson(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) => {
    if (typeof part === 'bigint') return JSON.rawJSON(`${part}`)
    return typeof part === 'number' && looksLikeBigint(part) ? JSON.rawJSON(part.toExponential()) : part
  })
}
