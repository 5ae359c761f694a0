// Commands that manage the replication, the files or the process of a Redis. Each is refused with a reason, because an OK would
// make an operator believe in something that has not happened.
import type { Reply } from '../codec/index.ts'

const replication = 'is refused: members replicate each other. To add one, see docs/operate/deploy.md'
const internals = 'is refused: it inspects internals of Redis that Quorate does not have'

/** The arity of each command, and the text that follows its name in the error. */
export const refusedCommands: Readonly<Record<string, readonly [arity: number, reason: string]>> = {
  ASKING: [1, 'is refused: this instance has cluster support disabled, and every member serves every key'],
  BGREWRITEAOF: [1, 'is refused: there is no append-only file, and the log is compacted automatically'],
  DEBUG: [-2, internals],
  FAILOVER: [-1, 'is refused: the members elect a leader themselves, and every member accepts writes'],
  MODULE: [-2, 'is refused: Quorate cannot load the modules of Redis'],
  PFDEBUG: [3, internals],
  PFSELFTEST: [1, internals],
  PSYNC: [-3, 'is refused: a Redis cannot be a replica of Quorate. "redis-cli --rdb" copies the data once'],
  REPLICAOF: [3, replication],
  SLAVEOF: [3, replication],
}

/** The reply to one of `refusedCommands`. Tools ask for the list of modules when they connect. */
export function refusalOfCommand(name: string, args: readonly string[]): Reply {
  if (name === 'MODULE' && /^list$/i.test(args.join(' '))) return []
  return { error: `ERR ${name} ${refusedCommands[name]?.[1]}` }
}
