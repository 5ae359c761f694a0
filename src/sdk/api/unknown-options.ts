import { nearest, QuorateError } from '../../base/util/index.ts'

/** Returns the end of a message about the unknown option `name`: the nearest known name, or all of them. */
export function optionHint(name: string, known: readonly string[]): string {
  const near = nearest(name, known)
  if (near !== undefined) return `did you mean "${near}"?`
  return known.length === 0 ? 'it takes no options' : `it has ${known.join(', ')}`
}

/** Rejects unknown names, so that a typing error does not select a default. */
export function checkOptions(call: string, given: object | undefined, known: readonly string[]): void {
  if (given === undefined) return
  if (typeof given !== 'object' || given === null) throw invalid(`${call}: the options are not an object`)
  const unknown = Object.keys(given).find((name) => !known.includes(name))
  if (unknown !== undefined) throw invalid(`${call} has no option ${unknown}; ${optionHint(unknown, known)}`)
}

/**
 * Throws `invalid-argument` if a function that takes no options has got one. Only a plain object counts, because a function
 * that is used as a callback also gets indexes and events.
 */
export function refuseOptions(call: string, given: unknown, advice: string = 'it takes no options'): void {
  if (typeof given !== 'object' || given === null) return
  // The prototype is not compared with `Object.prototype`, because test runners give a program its own `Object`.
  const prototype: unknown = Object.getPrototypeOf(given)
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) return
  const [name] = Object.keys(given)
  if (name !== undefined) throw invalid(`${call} has no option ${name}; ${advice}`)
}

function invalid(text: string): QuorateError {
  return new QuorateError('invalid-argument', text)
}
