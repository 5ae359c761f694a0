import { alwaysWritableStringSizeMax } from '../../../redis/commands/index.ts'
import { counted, listed, type Plan, type PlanOptions, sizeText } from './plan.ts'

/** A number from 0 to 15, or the sharded database of Redis Cluster. */
export type RedisDatabase = number | 'cluster'

/** Of the saved keys that have not expired. */
export interface DatabaseSurvey {
  readonly keyCount: number
  /** An estimate of their memory. */
  readonly bytes: number
  readonly longestBytes: number
  readonly hasListsOrStreams: boolean
  readonly hasFieldTtls: boolean
  /** It was saved while a restore into it was incomplete. */
  readonly isHalfRestored: boolean
}

export interface FoundDatabase {
  /** Without the marker. */
  readonly keyCount: number
  /** Of the content whose restore is incomplete. */
  readonly marker: string | undefined
  readonly isAlwaysWritable: boolean
  readonly takesLists: boolean
  /** The memory that Redis data may still use. */
  readonly freeBytes: number
}

interface DatabaseFacts extends PlanOptions {
  readonly saved: DatabaseSurvey
  readonly source: string
  readonly target: RedisDatabase
  readonly found: FoundDatabase
}

export function databaseName(database: RedisDatabase): string {
  return database === 'cluster' ? 'the database of Redis Cluster' : `Redis database ${database}`
}

export function planDatabase(facts: DatabaseFacts): Plan {
  const { saved } = facts
  const lines = [
    `keys      ${saved.keyCount}, about ${sizeText(saved.bytes)} in memory`,
    `target    ${targetText(facts)}`,
  ]
  const warnings = saved.isHalfRestored
    ? ['this state is from the middle of another restore, and lacks keys']
    : []
  return { lines, warnings, refusal: refusalOf(facts), isDone: false }
}

function targetText({ target, found, source, onConflict }: DatabaseFacts): string {
  const [name, keys] = [databaseName(target), counted(found.keyCount, 'key')]
  if (found.marker === source) return `continues the interrupted restore of ${name}, which has ${keys}`
  if (found.keyCount === 0) return `fills ${name}, which is empty`
  if (onConflict === 'replace') return `DELETES the ${keys} of ${name} first`
  return onConflict === 'keep' ? `adds the missing keys to the ${keys} of ${name}` : `${name} has ${keys}`
}

function refusalOf({ saved, source, target, found, onConflict }: DatabaseFacts): string | undefined {
  const isContinued = found.marker === source
  if (found.keyCount > 0 && !isContinued && onConflict === 'refuse')
    return (
      `${databaseName(target)} has ${counted(found.keyCount, 'key')}` +
      `${found.marker === undefined ? '' : ', from an interrupted restore of another state'}. Give --keep to add only ` +
      'the missing keys, --replace to delete all first, or --as NUMBER to restore into another database'
    )
  const unfit = unfitPart(saved, found)
  if (unfit !== undefined)
    return `the always-writable database 0 takes no ${unfit}. Give --as with a database from 1 to 15`
  // The keys that it has may all be saved ones.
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
  if (saved.hasFieldTtls) return 'TTLs of fields'
  return saved.longestBytes > alwaysWritableStringSizeMax
    ? `value of ${sizeText(saved.longestBytes)}`
    : undefined
}

/** `others` are the databases that may have keys. */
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
