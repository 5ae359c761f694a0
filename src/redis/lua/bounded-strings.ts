import type { Machine } from './machine.ts'
import { costs, type Meter } from './meter.ts'

/**
 * String operations that count their work while they run. JavaScript's own cannot be interrupted, and some take very long or
 * build a list of all matches.
 */

/** `indexOf` searches only for this much of a needle, because its worst case is quadratic. */
const headSizeMax = 200
/** The bytes that one `indexOf` searches. */
const windowSize = 64 * 1024

/** As `text.replace(form, change)`. `form` has the flag `g`. */
export function replaceEach(
  machine: Machine,
  text: string,
  form: RegExp,
  change: (match: RegExpExecArray) => string,
): string {
  machine.meter.spend(text.length)
  let [result, end] = ['', 0]
  for (;;) {
    // The position is set each time, because `change` may have used the same regular expression.
    form.lastIndex = end
    const match = form.exec(text)
    if (match === null) return result + text.slice(end)
    machine.meter.spend(costs.conversion)
    const added = text.slice(end, match.index) + change(match)
    machine.checkSize(result.length + added.length, added.length)
    result += added
    end = match.index + match[0].length
  }
}

/** As `parts.join(separator)`. */
export function joinStrings(machine: Machine, parts: readonly string[], separator: string): string {
  const size = parts.reduce((sum, part) => sum + part.length, separator.length * parts.length)
  machine.checkSize(size)
  return parts.join(separator)
}

/** As `text.indexOf(searched, first)`. */
export function indexOfString(meter: Meter, text: string, searched: string, first: number): number {
  const head = searched.slice(0, headSizeMax)
  for (let from = first; from <= text.length;) {
    const found = text.slice(from, from + windowSize + head.length).indexOf(head)
    meter.spend(costs.item + (found < 0 ? Math.min(windowSize, text.length - from) : found))
    from += found < 0 ? windowSize : found
    if (found < 0) continue
    meter.copy(searched.length)
    if (text.startsWith(searched, from)) return from
    from++
  }
  return -1
}
