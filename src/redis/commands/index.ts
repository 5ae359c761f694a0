/**
 * commands: one record for each Redis command, and the code of those that read and write keys. That code runs on a `Keyspace`:
 * that over the CRDTs of `redis/crdt`, or one of `redis/dataset`. Pure: requests in, replies and changes out.
 *
 * Routing, permissions, keyspace events, memory limits, COMMAND and ACL CAT all follow from the records. To add a command, add a
 * `Command` to the table of its type, such as `stringCommands`: see docs/internals/changing.md.
 *
 * Invariants
 * 1. A command that replies with an error has changed nothing.
 * 2. Replies and errors have Redis's wording, because clients compare them.
 * 3. Work that grows with a request or with the data is done in steps, between which the node does other work.
 * 4. A write states its keys, its memory effect, its merge class and its events, or it does not compile.
 *
 * Files in reading order: `facts`, `command`, `presets`, `event-rules` with `field-events`, `subcommands`, `records`,
 * `keyspace`, `journal`, `crdt-keyspace`, `watches`, `execute`, then the commands of each type. They share `numbers`, `words`,
 * `long-double`, `glob`, `reply-list`, `shown-items`, `ttl`, `expiry-options` and `random-members`. Stream commands begin with
 * `stream`, and geographic ones with `geohash`. Redis lacks those of `version-commands` and `peek-command`. The commands that
 * `redis/server` runs: `server-commands` with `blocking-pops`. `left-out` has the reasons for missing commands. `json-commands`
 * has the records for `redis/json`, and `search-commands` those for search indexes.
 *
 * Source: the command reference of Redis.
 */

export type { BlockingOperation } from './blocking-pops.ts'
export { type Command, databaseCount, errors, isMergeRefusal, type LockStep } from './command.ts'
export { CrdtKeyspace, type KeyspaceOwner } from './crdt-keyspace.ts'
export type { EventClass, KeyEvent } from './event-rules.ts'
export { execute, requestProblem, start } from './execute.ts'
export { type Facts, type Flag, factOf, type Group, type KeyFlags, keysIn, type MergeClass } from './facts.ts'
export { type Lfu, newKeyFrequency, raisedFrequency } from './frequency.ts'
export { isOnMap, metersBetween, type Position } from './geohash.ts'
export { Glob } from './glob.ts'
export { changeBytes, isTooMuchWritten, TooLargeError, tooMuchWritten } from './journal.ts'
export type {
  Databases,
  FieldExpiries,
  FieldParts,
  FieldsName,
  KeyCounts,
  KeySample,
  Keyspace,
  ListView,
  Ranks,
  ScoredView,
  Side,
  Versions,
} from './keyspace.ts'
export { fitsName, shownBytesMax } from './keyspace.ts'
export { whyLeftOut } from './left-out.ts'
export { copyKey } from './move-commands.ts'
export { parseFloatArgument, parseIndex } from './numbers.ts'
export { copyValue } from './rdb-values.ts'
export { commandFacts, findCommand, isWriteRequest, mayGrow, requestKeys } from './records.ts'
export { redisVersions, versionNumberOf } from './redis-version.ts'
export { listOf, replyTooLarge } from './reply-list.ts'
export { noIndexes } from './search-commands.ts'
export { type ServerCommand, serverCommands } from './server-commands.ts'
export { isTooLarge, showFieldTexts, showTextOrNothing } from './shown-items.ts'
export { pack, unpack } from './stream.ts'
export { redisDigestOf } from './stream-digests.ts'
export { noGroupToRead, withoutBlockOption } from './stream-reads.ts'
export { readStreamsRequest } from './stream-requests.ts'
export { alwaysWritableStringSizeMax, stringSizeMax } from './string-sizes.ts'
export { helpOf, type Subcommand, subcommandsOf } from './subcommands.ts'
export { gainWithin, lagOf, slewPeriodMs, ttlUntil } from './ttl.ts'
export { groupsWatchName, type Watch, Watches } from './watches.ts'
