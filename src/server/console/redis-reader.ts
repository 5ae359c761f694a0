// Reads Redis data as a client with the user's permissions. Keys are found with SCAN and shown with PEEK, so none counts as used.
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { slotCount } from '../../redis/structures/index.ts'
import type {
  RedisDatabases,
  RedisKey,
  RedisLevel,
  RedisMatches,
  RedisSlowLog,
  RedisStreamGroup,
  RedisValue,
} from './redis-data.ts'
import { anyCasePattern, Folding, literalPattern, nameBytesMax } from './redis-names.ts'
import type { KnownDatabase, RedisVisitor } from './redis-visitor.ts'
import { searchedLengthMax, textPattern } from './text-pattern.ts'

export interface LevelRequest {
  readonly database: string
  /** The folder. */
  readonly prefix: string
  /** Empty: any name, any type. */
  readonly pattern: string
  readonly type: string
  readonly isFolded: boolean
  readonly cursor: string
}

type Facts = readonly [type: string, ttlMs: number, bytes: number, length: number]
type Cell = readonly [size: number, beginning: string]
type SlowEntry = readonly [
  id: number,
  second: number,
  microseconds: number,
  args: readonly string[],
  address: string,
  name: string,
]

/** A step of a scan ends when it has found so many lines, has looked at so many keys, or has taken so long. */
const [wantedLineCount, scannedCountMax, scanMsMax] = [200, 100_000, 1_500]
/** Other Redis clients wait for one SCAN, which takes about a millisecond with this COUNT. */
const scanCountMax = 1_000
/** The hard limit for the lines of a step. SCAN returns whole slots, and any number of keys can share one by a hash tag. */
const lineCountMax = 2_000
const keysPerTurn = 10_000
const matchCountMax = 20
const slowCountMax = 128

export async function readDatabases(visitor: RedisVisitor): Promise<RedisDatabases> {
  const [information] = await visitor.run('0', [['INFO', 'memory']])
  const { verbatim } = information as { readonly verbatim: string }
  const field = (name: string): string => new RegExp(`^${name}:(\\S+)`, 'm').exec(verbatim)?.[1] ?? ''
  const databases = await Promise.all(
    visitor.source.databases().map(async (database) => {
      const keyCount = await countKeys(visitor, database)
      return { name: database.name, mode: database.mode, ...(keyCount !== undefined && { keyCount }) }
    }),
  )
  return { databases, memoryBytesMax: Number(field('maxmemory')), policy: field('maxmemory_policy') }
}

export async function readRedisLevel(visitor: RedisVisitor, request: LevelRequest): Promise<RedisLevel> {
  const { database, prefix, isFolded } = request
  if (!find(visitor, database).isUsed) return { folders: [], keys: [], omittedCount: 0, progress: 1 }
  const found = new Folding(prefix, isFolded, lineCountMax)
  const pattern = request.pattern || `${literalPattern(prefix)}*`
  const next = await scan(visitor, { ...request, pattern }, found, wantedLineCount)
  return {
    folders: [...found.folders].map(([name, count]) => ({ name: base64(name), count })),
    keys: await describe(visitor, database, found.keys),
    omittedCount: found.omittedCount,
    ...(next !== '0' && { next }),
    progress: next === '0' ? 1 : slotOfCursor(next) / slotCount,
  }
}

export async function readRedisValue(
  visitor: RedisVisitor,
  { database, key, cursor }: { readonly database: string; readonly key: string; readonly cursor: string },
): Promise<RedisValue | null> {
  if (!find(visitor, database).isUsed) return null
  const [reply] = await visitor.run(database, [['PEEK', key, cursor]])
  if (reply === null) return null
  const [type, ttlMs, bytes, length, next, rows, groups] = reply as readonly [
    ...Facts,
    string,
    readonly (readonly Cell[])[],
    readonly { readonly map: readonly Reply[] }[],
  ]
  return {
    ...reportedKey(key, [type, ttlMs, bytes, length]),
    rows: rows.map((row) => row.map(([size, beginning]) => ({ value: base64(beginning), size }))),
    ...(next !== '0' && { next }),
    groups: groups.map(({ map }) => reportedGroup(map)),
  }
}

/**
 * Does one step of the search in all databases. `from` is empty, or the name of a database and a cursor. A user with a range of
 * keys finds those that begin with the text. The first step in a database also finds the key with exactly this name.
 */
export async function searchKeys(visitor: RedisVisitor, text: string, from: string): Promise<RedisMatches> {
  if (text.length > searchedLengthMax)
    throw new QuorateError('invalid-argument', `The text is longer than ${searchedLengthMax} characters.`)
  const bytes = Buffer.from(text).toString('latin1')
  const wanted = textPattern(text)
  const isMatch = (key: string): boolean =>
    key !== bytes && wanted.test(Buffer.from(key, 'latin1').toString())
  const all = visitor.source.databases()
  const [first = '', firstCursor = '0'] = (from || '0').split('.')
  const keys: RedisMatches['keys'][number][] = []
  let gap: string | undefined
  const result = (next?: string): RedisMatches => ({ keys, ...(next && { next }), ...(gap && { gap }) })
  for (const known of all.slice(all.findIndex(({ name }) => name === find(visitor, first).name))) {
    const database = known.name
    const cursor = database === first ? firstCursor : '0'
    if (keys.length >= matchCountMax || (visitor.elapsedMs >= scanMsMax && database !== first))
      return result(`${database}.0`)
    if (!known.isUsed || (cursor === '0' && (await countKeys(visitor, known)) === 0)) continue
    const found = new Folding('', false, lineCountMax)
    const scanFor = (pattern: string): Promise<string | undefined> =>
      ifAllowed(scan(visitor, { database, cursor, pattern, type: '' }, found, matchCountMax))
    let next = await scanFor(`*${anyCasePattern(text)}*`)
    if (next === undefined) {
      gap = 'This user may not list all keys, so only names that begin with the text were searched.'
      next = await scanFor(`${literalPattern(bytes)}*`)
    }
    if (found.omittedCount > 0) gap = 'Some keys were left out: too many match, or their names are too long.'
    const names = [...(cursor === '0' ? [bytes] : []), ...found.keys.filter(isMatch).sort()]
    for (const { key, type } of (await ifAllowed(describe(visitor, database, names))) ?? [])
      keys.push({ database, key, type })
    if (next !== undefined && next !== '0') return result(`${database}.${next}`)
  }
  return result()
}

/** Reads the slow logs through database 1: in a consistent database SLOWLOG covers all nodes, and creates no group. */
export async function readSlowLog(visitor: RedisVisitor): Promise<RedisSlowLog> {
  const { source } = visitor
  const read = async (database: string): Promise<RedisSlowLog['entries']> => {
    const [entries] = await visitor.run(database, [['SLOWLOG', 'GET', `${slowCountMax}`]])
    return (entries as readonly SlowEntry[]).map(([id, second, microseconds, args, address, name]) => ({
      second,
      durationMs: microseconds / 1_000,
      args: args.map(base64),
      client: `${address} ${name}`.trim(),
      node: source.nodeOf(id),
      isSharded: database === 'sharded',
    }))
  }
  const hasShards = source.databases().some(({ name }) => name === 'sharded')
  const all = await Promise.all((hasShards ? ['1', 'sharded'] : ['1']).map(read))
  const [setting] = await visitor.run('0', [['CONFIG', 'GET', 'slowlog-log-slower-than']])
  const entries = all.flat().sort((one, other) => other.second - one.second)
  const thresholdMs = Number((setting as { readonly map: readonly string[] }).map[1]) / 1_000
  return { thresholdMs, entries: entries.slice(0, slowCountMax) }
}

/** Does one step of a scan into `found`, and returns the cursor for the next. */
async function scan(
  visitor: RedisVisitor,
  { database, pattern, type, cursor }: Omit<LevelRequest, 'prefix' | 'isFolded'>,
  found: Folding,
  lineCount: number,
): Promise<string> {
  const filter = ['MATCH', pattern, ...(type === '' ? [] : ['TYPE', type])]
  let [next, scannedCount] = [cursor, 0]
  do {
    const count = Math.min(Math.max(scannedCount, wantedLineCount), scanCountMax)
    const [reply] = await visitor.run(database, [['SCAN', next, ...filter, 'COUNT', `${count}`]])
    const [after, keys] = reply as readonly [string, readonly string[]]
    for (const [at, key] of keys.entries()) {
      if (at % keysPerTurn === 0) await visitor.source.time.yieldTurn()
      found.add(key)
    }
    next = after
    scannedCount += Math.max(count, keys.length)
  } while (
    next !== '0' &&
    found.lineCount < lineCount &&
    scannedCount < scannedCountMax &&
    visitor.elapsedMs < scanMsMax
  )
  return next
}

/** Returns the type, TTL and size of each key. Keys that do not exist any more are left out. */
async function describe(
  visitor: RedisVisitor,
  database: string,
  keys: readonly string[],
): Promise<readonly RedisKey[]> {
  if (keys.length === 0) return []
  const replies = await visitor.run(
    database,
    keys.map((key) => ['PEEK', key]),
  )
  return keys.flatMap((key, at) => (replies[at] === null ? [] : reportedKey(key, replies[at] as Facts)))
}

/** Undefined if the user may not know, or the database does not respond. */
async function countKeys(
  visitor: RedisVisitor,
  { name, isUsed }: KnownDatabase,
): Promise<number | undefined> {
  try {
    const [count] = isUsed ? await visitor.run(name, [['DBSIZE']]) : [0]
    return count as number
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return undefined
  }
}

function ifAllowed<Result>(work: Promise<Result>): Promise<Result | undefined> {
  return work.catch((error: unknown) => {
    if (!isQuorateError(error, 'permission-denied')) throw error
    return undefined
  })
}

function find({ source }: RedisVisitor, database: string): KnownDatabase {
  const known = source.databases().find(({ name }) => name === database)
  if (known === undefined) throw new QuorateError('invalid-argument', 'There is no such Redis database.')
  return known
}

/** A cursor is the next slot. In the sharded database, the first slot of the shard stands in front of that. */
function slotOfCursor(cursor: string): number {
  return Math.max(Number(cursor) % slotCount, Math.floor(Number(cursor) / slotCount) % slotCount)
}

function reportedKey(key: string, [type, ttlMs, bytes, length]: Facts): RedisKey {
  return { key: base64(key), type, ...(ttlMs >= 0 && { ttlMs }), bytes, length }
}

function reportedGroup(fields: readonly Reply[]): RedisStreamGroup {
  const field = (name: string): Reply | undefined =>
    fields.find((_, at) => at % 2 === 1 && fields[at - 1] === name)
  return {
    name: base64(String(field('name')).slice(0, nameBytesMax)),
    consumerCount: Number(field('consumers')),
    pendingCount: Number(field('pending')),
    lastId: String(field('last-delivered-id')),
    ...(field('lag') !== null && { lag: Number(field('lag')) }),
  }
}

function base64(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString('base64')
}
