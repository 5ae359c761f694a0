/**
 * redis/server/handlers: the commands that need a client or the server. Their records are in `redis/commands`, beside the
 * commands that only read and write keys.
 *
 * Files in reading order:
 * - `session-commands` finds the handler, and `subcommands` that of a subcommand.
 * - `channel-commands`, `blocking-commands`, `tracking-commands`, `cluster-command`, `sync-command`.
 * - Scripts: `script-commands` with `script-caller`, `script-cache-commands`, `function-commands`, `replicated-scripts`,
 *   `busy-script`.
 * - Search indexes: `search-commands`, `index-queries`, `index-changes`, `index-access`, `search-config`.
 * - MIGRATE: `migrate-request`, `migration`.
 * - Administration: `admin-commands` and `everywhere`, then `config-command`, `information`, `command-statistics`,
 *   `diagnosis-commands`, `client-command`, `command-command`, `acl-command` with `acl-changes`.
 */
export { respondToNode } from './admin-commands.ts'
export { runBlockingCommand, waitForReplicas, waitMsMax } from './blocking-commands.ts'
export { busyScriptOf, inAttempts, replyBeforeTurn, runsInAttempts } from './busy-script.ts'
export {
  endMovedSubscriptions,
  endSubscriptions,
  endsSubscriptions,
  publish,
  pubsubSubcommands,
} from './channel-commands.ts'
export { stopMonitor } from './diagnosis-commands.ts'
export { deletesDocuments, runAgain } from './index-changes.ts'
export { migrateIsNotAtomic } from './migrate-request.ts'
export { Migration } from './migration.ts'
export { afterLibraries, systemKeysOn, withLoadedScripts } from './replicated-scripts.ts'
export { restoreScriptOrigin, runScript, withScriptSource } from './script-commands.ts'
export { runSearchCommand } from './search-commands.ts'
export { crossesModes, runSessionCommand, select, selectWithin } from './session-commands.ts'
export { runSubcommand } from './subcommands.ts'
export { chunkBytes, sync } from './sync-command.ts'
