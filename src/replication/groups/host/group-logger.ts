import type { Logger } from '../../../base/io/index.ts'

/** A node has tens of groups, and each logs these at every start, stop, election or snapshot. */
const routineEvents: ReadonlySet<string> = new Set([
  ...['role', 'leadership-handed-over', 'members-changed', 'log-truncated'],
  ...[
    'snapshot-saved',
    'snapshot-listed',
    'log-released',
    'state-from-snapshot',
    'store-loaded',
    'store-verified',
  ],
])

/** The logger of a group other than group 0. Its lines name the group, and the routine ones have the level `debug`. */
export function groupLogger(logger: Logger, group: number): Logger {
  return {
    log: (level, event, fields) =>
      logger.log(level === 'info' && routineEvents.has(event) ? 'debug' : level, event, { group, ...fields }),
  }
}
