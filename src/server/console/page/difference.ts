import { textOf } from './bytes.ts'
import { type DiffLine, diffLines } from './diff.ts'
import { hexBytesMax, valueText } from './value-text.ts'

/** The difference between two values, for reading. `note` says what the lines leave out. */
export interface Difference {
  /** Numbers stand for so many lines without a change. Empty: there is none to show. */
  readonly lines: readonly (DiffLine | number)[]
  readonly note: string | undefined
}

/** Lines without a change around each change. */
const contextLines = 3
const marks: Readonly<Record<string, string>> = { ' ': '·', '\t': '→', '\r': '␍' }

export function differenceOf(before: Uint8Array, after: Uint8Array): Difference {
  if (before.length === after.length && before.every((byte, i) => byte === after[i])) {
    return { lines: [], note: 'The value is the same.' }
  }
  const lines = diffLines(valueText(before), valueText(after)).map(withLineEnd)
  const isCut = [before, after].some((value) => value.length > hexBytesMax && textOf(value) === undefined)
  const note = isCut ? 'Only the first 16 kB are compared here. The rest may differ, too.' : undefined
  if (lines.some(({ kind }) => kind !== 'same')) return { lines: shorten(lines), note }
  const [old, young] = [textOf(before), textOf(after)]
  if (old === undefined || young === undefined) return { lines: [], note }
  // Indentation has hidden it.
  const exact = diffLines(...([old, young].map(withMarks) as [string, string]))
  return { lines: shorten(exact), note: 'Only spaces or line ends differ.' }
}

/** Two lines can differ only in how they end. */
function withLineEnd(line: DiffLine): DiffLine {
  return line.kind === 'same' ? line : { ...line, text: line.text.replaceAll('\r', '␍') }
}

function withMarks(text: string): string {
  return text.replace(/[ \t\r]/g, (character) => marks[character] ?? character)
}

function shorten(lines: readonly DiffLine[]): (DiffLine | number)[] {
  const result: (DiffLine | number)[] = []
  lines.forEach((line, i) => {
    const nearby = lines.slice(Math.max(i - contextLines, 0), i + contextLines + 1)
    const last = result.at(-1)
    if (nearby.some(({ kind }) => kind !== 'same')) result.push(line)
    else if (typeof last === 'number') result[result.length - 1] = last + 1
    else result.push(1)
  })
  return result
}
