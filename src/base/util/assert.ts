/** A programming error. Never catch it to continue: the node stops. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError'
}

/**
 * Stops the program with `text` when `condition` is false. Assertions are always on, also in production.
 * Pass a function when the text is built from values and the assertion runs often: it is called only on failure.
 */
export function assert(condition: boolean, text: string | (() => string)): asserts condition {
  if (!condition) throw new AssertionError(typeof text === 'string' ? text : text())
}

/** Returns `value`, which must be there. */
export function present<T>(value: T | undefined | null, text: string): T {
  if (value === undefined || value === null) throw new AssertionError(text)
  return value
}

/** For the default branch of a switch over a closed union. A missing case is then a compile error. */
export function unreachable(value: never, text: string): never {
  throw new AssertionError(`${text}: ${String(value)}`)
}
