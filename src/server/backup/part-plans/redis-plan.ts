import { alwaysWritableStringSizeMax } from '../../../redis/commands/index.ts'
import { counted, listed, type Plan, type PlanOptions, sizeText } from './plan.ts'
import {
  continuationText,
  otherRestoreText,
  restartWarnings,
  resumptionOf,
  type SavedSource,
  type UnfinishedRestore,
} from './resumption.ts'

/** A number from 0 to 15, or the sharded database of Redis Cluster. */
export type RedisDatabase = number | 'cluster'

/** Facts about the unexpired keys of a saved database. */
export interface DatabaseSurvey {
  readonly keyCount: number
  /** An estimate of the memory that the keys need. */
  readonly bytes: number
  readonly longestBytes: number
  readonly hasListsOrStreams: boolean
  readonly hasFieldTtls: boolean
  readonly hasDocuments: boolean
  /** Whether the database was saved while a restore into it was incomplete. */
  readonly isHalfRestored: boolean
}

export interface FoundDatabase {
  /** The number of keys in the target, not counting the progress marker. */
  readonly keyCount: number
  readonly marker: UnfinishedRestore | undefined
  readonly isAlwaysWritable: boolean
  readonly takesLists: boolean
  /** Whether a script can write keys and the progress in one atomic step. */
  readonly isAtomic: boolean
  /** The memory that Redis data may still use. */
  readonly freeBytes: number
}

interface DatabaseFacts extends PlanOptions, SavedSource {
  readonly saved: DatabaseSurvey
  readonly target: RedisDatabase
  readonly found: FoundDatabase
  readonly nowMs: number
}

export function databaseName(database: RedisDatabase): string {
  return database === 'cluster' ? 'the database of Redis Cluster' : `Redis database ${database}`
}

export function planDatabase(facts: DatabaseFacts): Plan {
  const { saved, found } = facts
  const lines = [
    `keys      ${saved.keyCount}, about ${sizeText(saved.bytes)} in memory`,
    `target    ${targetText(facts)}`,
  ]
  const warnings = [
    ...(saved.isHalfRestored ? ['this state is from the middle of another restore, and lacks keys'] : []),
    ...restartWarnings(found.marker, facts),
    ...(found.isAtomic ? [] : [repetitionWarning(found)]),
  ]
  return { lines, warnings, refusal: refusalOf(facts), isDone: false }
}

function repetitionWarning({ isAlwaysWritable, takesLists }: FoundDatabase): string {
  const cause = isAlwaysWritable && !takesLists ? 'the target is always writable' : 'the target refuses EVAL'
  return `${cause}, so after an interruption, the keys of the last batch can be written twice. The command then names them`
}

function targetText(facts: DatabaseFacts): string {
  const { target, found, onConflict } = facts
  const [name, keys] = [databaseName(target), counted(found.keyCount, 'key')]
  if (found.marker !== undefined && resumptionOf(found.marker, facts) === 'continue')
    return `${name}: ${continuationText(found.marker, facts.nowMs)}`
  const indexes = onConflict === 'replace' && target !== 'cluster' ? ', and drops any search index of it' : ''
  if (found.keyCount === 0) return `fills ${name}, which is empty${indexes}`
  if (onConflict === 'replace') return `DELETES the ${keys} of ${name} first${indexes}`
  return onConflict === 'keep' ? `adds the missing keys to the ${keys} of ${name}` : `${name} has ${keys}`
}

function refusalOf(facts: DatabaseFacts): string | undefined {
  const { saved, target, found, onConflict } = facts
  const resumption = resumptionOf(found.marker, facts)
  if (found.marker !== undefined && resumption === 'refuse')
    return otherRestoreText(found.marker, 'the keys that begin with quorate-restore:')
  const isContinued = resumption === 'continue'
  if (found.keyCount > 0 && !isContinued && onConflict === 'refuse')
    return (
      `${databaseName(target)} has ${counted(found.keyCount, 'key')}. Give --keep to add only ` +
      'the missing keys, --replace to delete all first, or --as NUMBER to restore into another database'
    )
  const unfit = unfitPart(saved, found)
  if (unfit !== undefined)
    return `the always-writable database 0 takes no ${unfit}. Give --as with a database from 1 to 15`
  // The keys in the target may all be saved ones, which need no more memory.
  const presentCount = isContinued || onConflict === 'keep' ? Math.min(found.keyCount, saved.keyCount) : 0
  const bytes = Math.ceil(saved.bytes * (1 - presentCount / Math.max(saved.keyCount, 1)))
  if (bytes <= found.freeBytes) return undefined
  const free = sizeText(Math.max(found.freeBytes, 0))
  return (
    `the keys do not fit: they need about ${sizeText(bytes)}, and there is memory for ${free}. ` +
    'Delete keys first, also those that --replace would delete, or raise maxmemory or --memory-budget'
  )
}

function unfitPart(
  saved: DatabaseSurvey,
  { isAlwaysWritable, takesLists }: FoundDatabase,
): string | undefined {
  if (!isAlwaysWritable) return undefined
  if (saved.hasListsOrStreams && !takesLists) return 'lists or streams in a cluster'
  if (saved.hasDocuments) return 'JSON documents'
  if (saved.hasFieldTtls) return 'TTLs of fields'
  return saved.longestBytes > alwaysWritableStringSizeMax
    ? `value of ${sizeText(saved.longestBytes)}`
    : undefined
}

/** Returns the error text for a database without saved keys. `others` are the databases that may have keys. */
export function missingDatabaseText(
  database: RedisDatabase,
  { savedAt, others }: { readonly savedAt: string; readonly others: readonly RedisDatabase[] },
): string {
  const has =
    others.length === 0
      ? 'It has no other Redis data'
      : `It has data for --redis-db ${listed(others.map(String))}`
  return `${databaseName(database)} has no keys in the backup as of ${savedAt}, or they have expired. ${has}`
}
