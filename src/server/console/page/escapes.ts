/**
 * Escapes control characters, except for line feeds and tabs, Unicode's line and paragraph separators, and what is invisible or
 * changes the direction of text.
 */
export function escapedLines(text: string): string {
  return text.replaceAll(
    /[^\P{Cc}\n\t]|[\p{Cf}\p{Zl}\p{Zp}]/gu,
    (sign) => `\\u{${sign.codePointAt(0)?.toString(16)}}`,
  )
}

/** As `escapedLines`, in one line. */
export function escaped(text: string): string {
  return escapedLines(text).replaceAll('\n', '\\n').replaceAll('\t', '\\t')
}
