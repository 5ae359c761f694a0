/** The parts of a text that is valid JSON, without the space between them. An empty object or array is one part. */
const part = /"(?:[^"\\]|\\.)*"|[[{]\s*[\]}]|[[\]{},:]|[^\s[\]{},:"]+/g

/**
 * Deeper levels are not indented further. Otherwise a short value with thousands of brackets would become a text of gigabytes.
 */
const indentedLevelsMax = 20

/** JSON on one line, or undefined if the text is no object or array. Only the space between the parts changes. */
export function compactJson(text: string): string | undefined {
  return isJson(text)
    ? [...text.matchAll(part)].map(([each]) => each.replace(/^([[{])\s+/, '$1')).join('')
    : undefined
}

/**
 * Indents JSON, or returns undefined if the text is no object or array. Only the space between the parts changes: a parsed and
 * printed number could have other digits.
 */
export function indentJson(text: string): string | undefined {
  if (!isJson(text)) return undefined
  let depth = 0
  let result = ''
  const lineAt = (level: number): string => `\n${'  '.repeat(Math.min(level, indentedLevelsMax))}`
  for (const [each] of text.matchAll(part)) {
    if (/^[[{]\s*[\]}]$/.test(each)) result += `${each[0]}${each.at(-1)}`
    else if (each === '{' || each === '[') result += each + lineAt(++depth)
    else if (each === '}' || each === ']') result += lineAt(--depth) + each
    else if (each === ',') result += each + lineAt(depth)
    else result += each === ':' ? ': ' : each
  }
  return result
}

function isJson(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}
