/**
 * redis: the commands of Redis, on keys that several members can change at the same time. Pure: requests in, replies and updates
 * out.
 *
 * Terms
 * - keyspace: the keys as commands see them.
 * - word: one text of a request. The first one is the name of the command.
 *
 * Invariants
 * 1. A command that answers with an error has changed nothing.
 * 2. Replies and errors have the words of Redis, because clients compare them.
 * 3. Work that grows with a request or with the data is done in steps, and other work of the node can run between them.
 *
 * Files in reading order: `command`, `journal`, `keyspace`, `watches`, `execute`, `request-keys`, then the commands of each type.
 * They share `numbers`, `long-double`, `glob`, `reply-list`, `expiry-options` and `random-members`.
 * Those of streams begin with `stream`. `version-commands` has those that Redis does not have.
 *
 * Source: the command reference of Redis.
 */
export type { Command } from './command.ts'
export {
  commandNames,
  execute,
  findCommand,
  isWriteRequest,
  mayGrow,
  requestProblem,
  start,
} from './execute.ts'
export { Glob } from './glob.ts'
export { TooLargeError } from './journal.ts'
export { Keyspace, type KeyspaceOwner } from './keyspace.ts'
export { parseFloatArgument, parseIndex } from './numbers.ts'
export { listOf, replyTooLarge } from './reply-list.ts'
export { requestKeys } from './request-keys.ts'
export { readStreamsRequest } from './stream-requests.ts'
export type { Watch } from './watches.ts'
