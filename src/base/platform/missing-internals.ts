// Users choose their Node, and any version may drop a private internal: see docs/internals/design/dependencies.md.
import type { Logger } from '../io/index.ts'

/** The effects that were reported, for each logger: one process may run several nodes, and clients that log nothing. */
const reported = new WeakMap<Logger, Set<string>>()

/** Warns once that this version of Node lacks an internal. `effect` says what the operator will notice. */
export function warnOfMissingInternal(logger: Logger, effect: string): void {
  const effects = reported.get(logger) ?? new Set()
  if (effects.has(effect)) return
  reported.set(logger, effects.add(effect))
  logger.log('warn', 'node-internal-missing', { nodeVersion: process.version, effect })
}
