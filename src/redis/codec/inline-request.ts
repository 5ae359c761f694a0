const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' }

/**
 * The arguments of an inline command, as typed into telnet. Double quotes allow escapes such as `\n` and `\x00`, single quotes
 * only `\'`. Returns undefined if the quotes are unbalanced.
 */
export function splitInline(line: string): readonly string[] | undefined {
  const args: string[] = []
  let at = 0
  while (true) {
    while (at < line.length && isSpace(line[at])) at++
    if (at === line.length) return args
    let arg = ''
    while (at < line.length && !isSpace(line[at])) {
      const quote = line[at]
      if (quote !== '"' && quote !== "'") {
        arg += quote
        at++
        continue
      }
      const quoted = readQuoted(line, at + 1, quote)
      if (quoted === undefined) return undefined
      arg += quoted.text
      at = quoted.end
      if (at < line.length && !isSpace(line[at])) return undefined
    }
    args.push(arg)
  }
}

/** The string up to the closing quote, and the position after it. */
function readQuoted(line: string, first: number, quote: string): { text: string; end: number } | undefined {
  let text = ''
  let at = first
  while (at < line.length) {
    const character = line[at] as string
    if (character === quote) return { text, end: at + 1 }
    const next = line[at + 1]
    if (character !== '\\' || next === undefined || (quote === "'" && next !== "'")) {
      text += character
      at++
      continue
    }
    const byte = quote === '"' && /^x[0-9a-f]{2}/i.exec(line.slice(at + 1, at + 4))?.[0]
    if (byte) {
      text += String.fromCharCode(Number.parseInt(byte.slice(1), 16))
      at += 4
    } else {
      text += quote === '"' ? (escapes[next] ?? next) : next
      at += 2
    }
  }
  return undefined
}

function isSpace(character: string | undefined): boolean {
  return character !== undefined && ' \t\n\r\v\f\0'.includes(character)
}
