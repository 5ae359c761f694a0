/**
 * admin-rules: the rules of Redis' administration: settings, eviction, statistics, and what COMMAND tells about commands.
 *
 * Invariants
 * 1. A setting that would change a guarantee cannot change.
 * 2. A `volatile` policy never evicts a key without a TTL.
 * 3. Every log and table has a limit, and none shows a password.
 *
 * Files in reading order: `settings-table`, `settings`, `eviction`, `statistics`, `shown-requests`, `command-classes`.
 *
 * Sources: `evict.c` and the replies of Redis 7.4.
 */
export { categories, categoriesOf, flagsOf, groupOf, isAdministrative } from './command-classes.ts'
export {
  type Among,
  amongOf,
  type Candidate,
  type EvictableData,
  Evictor,
  type IsWanted,
  ShortageLimit,
  samplesByPart,
} from './eviction.ts'
export {
  decidesAboutData,
  decodeSettings,
  encodeSettings,
  includesSettings,
  limitsData,
  readChanges,
  Settings,
  type SettingTexts,
  type StoredSettings,
  settingNames,
  withChanges,
} from './settings.ts'
export { evictionPolicies, parseBytes } from './settings-table.ts'
export { monitorLine, slowLogArguments } from './shown-requests.ts'
export { CommandStatistics, countError, RecentEntries, Spikes } from './statistics.ts'
