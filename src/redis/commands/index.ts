/**
 * commands: the Redis commands that read and write keys. They run on a `Keyspace`: that over the CRDTs of `redis/crdt`, or one of
 * `redis/dataset`. Pure: requests in, replies and changes out.
 *
 * To add a command, add a `Command` to the table of its type, such as `stringCommands`. `execute` lists the tables.
 *
 * Invariants
 * 1. A command that replies with an error has changed nothing.
 * 2. Replies and errors have Redis's wording, because clients compare them.
 * 3. Work that grows with a request or with the data is done in steps, between which the node does other work.
 *
 * Files in reading order: `command`, `keyspace`, `journal`, `crdt-keyspace`, `watches`, `execute`, `request-keys`, then the
 * commands of each type. They share `numbers`, `long-double`, `glob`, `reply-list`, `expiry-options` and `random-members`. Stream
 * commands begin with `stream`, and geographic ones with `geohash`. Redis lacks those of `version-commands` and
 * `peek-command`.
 *
 * Source: the command reference of Redis.
 */
export { type Command, databaseCount, isMergeRefusal } from './command.ts'
export { CrdtKeyspace, type KeyspaceOwner } from './crdt-keyspace.ts'
export {
  commandNames,
  execute,
  findCommand,
  isWriteRequest,
  mayGrow,
  requestProblem,
  start,
} from './execute.ts'
export { type Lfu, newKeyFrequency, raisedFrequency } from './frequency.ts'
export { Glob } from './glob.ts'
export { changeBytes, isTooMuchWritten, TooLargeError, tooMuchWritten } from './journal.ts'
export type {
  Databases,
  FieldExpiries,
  FieldsName,
  KeyCounts,
  KeySample,
  Keyspace,
  ListView,
  Side,
  Versions,
} from './keyspace.ts'
export { copyKey } from './move-commands.ts'
export { parseFloatArgument, parseIndex } from './numbers.ts'
export { copyValue } from './rdb-values.ts'
export { listOf, replyTooLarge } from './reply-list.ts'
export { requestKeys } from './request-keys.ts'
export { pack, unpack } from './stream.ts'
export { readStreamsRequest } from './stream-requests.ts'
export { alwaysWritableStringSizeMax, stringSizeMax } from './string-sizes.ts'
export { helpOf, type Subcommand, subcommandsOf } from './subcommands.ts'
export { groupsWatchName, type Watch, Watches } from './watches.ts'
