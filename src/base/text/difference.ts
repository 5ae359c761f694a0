import { type DiffLine, diffLines } from './diff.ts'
import { indentJson } from './json-text.ts'

/** The difference between two texts, for reading. `note` says what the lines leave out. */
export interface Difference {
  /** The lines to show. A number stands for that many unchanged lines that are left out. Empty if the texts are equal. */
  readonly lines: readonly (DiffLine | number)[]
  readonly note: string | undefined
}

/** Lines without a change around each change. */
const contextLines = 3
const marks: Readonly<Record<string, string>> = { ' ': '·', '\t': '→', '\r': '␍' }

/** JSON is indented first, so that a change of one field is a change of one line. */
export function textDifference(before: string, after: string): Difference {
  if (before === after) return { lines: [], note: undefined }
  const lines = diffLines(indentJson(before) ?? before, indentJson(after) ?? after).map(withLineEnd)
  if (lines.some(({ kind }) => kind !== 'same')) return { lines: shorten(lines), note: undefined }
  // The texts differ only in white space, which indenting has removed.
  const exact = diffLines(withMarks(before), withMarks(after))
  return { lines: shorten(exact), note: 'Only spaces or line ends differ.' }
}

/** Makes carriage returns visible in a changed line, because they may be all that has changed. */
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
