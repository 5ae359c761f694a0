import { nearest } from '../../base/util/index.ts'

/** Bounds the memory, and the warnings, of a program that passes data in place of options. */
const warningCountMax = 100
const warned = new Set<string>()

/** Returns the end of a message about the unknown option `name`: the nearest known name, or all of them. */
export function optionHint(name: string, known: readonly string[]): string {
  const near = nearest(name, known)
  if (near !== undefined) return `did you mean "${near}"?`
  return known.length === 0 ? 'it takes no options' : `it has ${known.join(', ')}`
}

/**
 * For functions that were released without a check of their options, and so must keep accepting any: warns once of each that has
 * no effect. Only a plain object counts, because a function that is used as a callback also gets indexes and events.
 */
export function warnOfIgnored(
  call: string,
  given: unknown,
  known: readonly string[] = [],
  advice?: string,
): void {
  if (typeof given !== 'object' || given === null) return
  // Not by identity: test runners give a program its own `Object`.
  const prototype: unknown = Object.getPrototypeOf(given)
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) return
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined || known.includes(name)) continue
    const text = `${call} ignores the option "${name}"; ${advice ?? optionHint(name, known)}`
    if (warned.has(text) || warned.size >= warningCountMax) continue
    warned.add(text)
    process.emitWarning(text, { type: 'QuorateWarning', code: 'QUORATE_IGNORED_OPTION' })
  }
}
