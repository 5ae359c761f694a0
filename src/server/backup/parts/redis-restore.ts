import type { Time } from '../../../base/io/index.ts'
import { QuorateError } from '../../../base/util/index.ts'
import { slotOf } from '../../../redis/structures/index.ts'
import {
  counted,
  type DatabaseSurvey,
  databaseName,
  type FoundDatabase,
  type PlanOptions,
  planDatabase,
  type RedisDatabase,
  shownName,
} from '../part-plans/index.ts'
import { type PartRestore, packed, persistently } from './part-restore.ts'
import { type Command, type RedisCalls, required } from './redis-calls.ts'
import { expiryCommandsOf, piecesOf, restoreCommandOf, sizeOfValue } from './redis-values.ts'
import type { SavedDatabase, SavedValue } from './saved-database.ts'

interface DatabaseOptions extends PlanOptions {
  readonly time: Time
  readonly calls: RedisCalls
  readonly database: SavedDatabase
  readonly saved: DatabaseSurvey
  /** Names the saved content. */
  readonly source: string
  readonly target: RedisDatabase
  /** A larger collection is written in pieces. Default: what every node lets one command write. */
  readonly wholeBytesMax?: number
}

/**
 * A hash in the target, from before its first saved key until after the last. It has `source`. While a large key is incomplete,
 * `staged` names it if it has a temporary name, and `large` if it is written in place.
 */
const markerKey = 'quorate-restore:unfinished'
const temporaryPrefix = 'quorate-restore:large:'
const wholeBytesDefault = 15 * 1024 * 1024
const batchBytesMax = 256 * 1024
/** The share of its memory budget at which a node refuses Redis writes. */
const budgetShare = 0.75
/** It waits for all replicas that run, for this time. */
const replication: Command = ['WAIT', '1000', '2000']

export function surveyDatabase(database: SavedDatabase, nowMs: number): DatabaseSurvey {
  const survey = {
    keyCount: 0,
    bytes: 0,
    longestBytes: 0,
    hasListsOrStreams: false,
    hasFieldTtls: false,
    isHalfRestored: false,
  }
  for (const saved of database(nowMs)) {
    const { key, value } = saved
    survey.isHalfRestored ||= key === markerKey
    if (isOwnKey(key)) continue
    const { bytes, longestBytes } = sizeOfValue(saved)
    survey.keyCount++
    survey.bytes += bytes
    survey.longestBytes = Math.max(survey.longestBytes, longestBytes)
    survey.hasListsOrStreams ||= value.type === 'list' || value.type === 'stream'
    survey.hasFieldTtls ||= value.type === 'hash' && Number.isFinite(value.firstExpiry)
  }
  return survey
}

/** Errors: those of `RedisCalls` and `required`. */
export async function prepareDatabase(options: DatabaseOptions): Promise<PartRestore> {
  const found = await persistently(options.time, () => inspect(options))
  const copy = new DatabaseRestore(options, found)
  return {
    plan: planDatabase({ ...options, found }),
    run: () => copy.run(),
    progress: () => `${copy.doneCount} of ${counted(options.saved.keyCount, 'key')} restored`,
  }
}

async function inspect({ calls, target }: DatabaseOptions): Promise<FoundDatabase> {
  const [marker] = await calls.send([['HGET', markerKey, 'source']])
  const nodes = await calls.sendToEach([['DBSIZE'], ['INFO', 'memory'], ['CONFIG', 'GET', 'maxmemory']])
  const count = nodes.reduce((sum, [size]) => sum + Number(required(size, 'DBSIZE')), 0)
  const source = required(marker, 'HGET') ?? undefined
  return {
    keyCount: Math.max(count - (source === undefined ? 0 : 1), 0),
    marker: source === undefined ? undefined : String(source),
    freeBytes: nodes.reduce((sum, [, information, setting]) => sum + freeBytesIn(information, setting), 0),
    ...(target === 0 ? await abilitiesOf(calls) : { isAlwaysWritable: false, takesLists: true }),
  }
}

/** It asks by commands that change nothing. */
async function abilitiesOf(
  calls: RedisCalls,
): Promise<Pick<FoundDatabase, 'isAlwaysWritable' | 'takesLists'>> {
  const [, select, , pop] = await calls.send([
    ['MULTI'],
    ['SELECT', '1'],
    ['DISCARD'],
    ['LPOP', `${markerKey}:none`],
  ])
  const isRefused = (reply: unknown): boolean =>
    reply instanceof Error && /always-writable/.test(reply.message)
  return { isAlwaysWritable: isRefused(select), takesLists: !isRefused(pop) }
}

/** Without the setting, INFO has the budget of the node in its place. A user who may read neither has no known limit. */
function freeBytesIn(information: unknown, setting: unknown): number {
  const field = (name: string): number =>
    Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(String(information))?.[1] ?? 0)
  const limit = field('maxmemory')
  if (limit === 0 || !Array.isArray(setting)) return Number.POSITIVE_INFINITY
  return Number(setting[1]) > 0
    ? limit - field('used_memory')
    : budgetShare * limit - field('allocator_allocated')
}

/**
 * RESTORE writes a key only if it does not exist, so any of them can be sent again. The marker tells a later run that the keys of
 * the target are its own.
 */
class DatabaseRestore {
  doneCount = 0
  readonly #options: DatabaseOptions
  readonly #isAlwaysWritable: boolean
  /** One time for all attempts, so that they have the same keys. */
  readonly #nowMs: number
  #sentCountMax = 0

  constructor(options: DatabaseOptions, { isAlwaysWritable }: FoundDatabase) {
    this.#options = options
    this.#isAlwaysWritable = isAlwaysWritable
    this.#nowMs = options.time.wallMs()
  }

  async run(): Promise<string> {
    const { time, target, saved } = this.#options
    await persistently(
      time,
      () => this.#fill(),
      () => this.#sentCountMax,
    )
    await persistently(time, async () => {
      await this.#run([['DEL', markerKey]])
      if (this.#isAlwaysWritable) await this.#run([replication])
    })
    return `restored ${databaseName(target)}: it has the ${counted(saved.keyCount, 'saved key')}, or newer values of them`
  }

  async #fill(): Promise<void> {
    const { source, database, wholeBytesMax = wholeBytesDefault } = this.#options
    const [marked, large, staged] = await this.#readMarker()
    // A node of the always-writable database can be lost with keys that it has acknowledged.
    if (marked !== source || this.#isAlwaysWritable) this.doneCount = 0
    if (marked !== source) await this.#begin()
    else if (typeof large === 'string') await this.#resumeLarge(large)
    else if (typeof staged === 'string') await this.#resumeStaged(staged)
    const sized = sizedAfter(database(this.#nowMs), this.doneCount)
    for (const batch of packed(
      sized,
      ({ bytes }) => (bytes > wholeBytesMax ? Infinity : bytes),
      batchBytesMax,
    )) {
      const [first] = batch
      if (first !== undefined && first.bytes > wholeBytesMax && first.value.type !== 'string')
        await this.#writeLarge(first)
      else await this.#writeWhole(batch)
      this.doneCount += batch.length
      this.#sentCountMax = Math.max(this.#sentCountMax, this.doneCount)
    }
    if (this.#isAlwaysWritable) await this.#run([replication])
    if ((await this.#readMarker())[0] !== source)
      throw new QuorateError(
        'conflict',
        'the database was flushed during the restore, or its keys were evicted',
      )
  }

  async #readMarker(): Promise<readonly unknown[]> {
    return (await this.#run([['HMGET', markerKey, 'source', 'large', 'staged']]))[0] as readonly unknown[]
  }

  async #begin(): Promise<void> {
    const { calls, source, onConflict } = this.#options
    if (onConflict === 'replace')
      for (const [reply] of await calls.sendToEach([['FLUSHDB']])) required(reply, 'FLUSHDB')
    // The interrupted restore of another state may have left half of a key.
    const [, large, staged] = await this.#readMarker()
    if (typeof staged === 'string') await this.#unstage(staged)
    if (typeof large === 'string') {
      if ((await this.#run([['EXISTS', large]]))[0] !== 0)
        throw largeKeyError(large, 'is half of another saved state')
      await this.#run([['HDEL', markerKey, 'large']])
    }
    await this.#run([['HSET', markerKey, 'source', source]])
    if (this.#isAlwaysWritable) await this.#run([replication])
  }

  async #writeWhole(batch: readonly SavedValue[]): Promise<void> {
    const replies = await this.#options.calls.send(batch.map(restoreCommandOf))
    for (const [at, reply] of replies.entries())
      if (!isBusyKey(reply)) required(reply, `RESTORE ${shownName(batch[at]?.key ?? '')}`)
  }

  /** The marker names the key while it is incomplete, so that the next attempt continues it. */
  async #writeLarge(saved: SavedValue): Promise<void> {
    if ((await this.#run([['EXISTS', saved.key]]))[0] !== 0) return
    if (this.#isAlwaysWritable) return await this.#writeInPlace(saved)
    // An earlier marker may have been evicted.
    await this.#run([['DEL', temporaryNameOf(saved.key)]])
    await this.#run([['HSET', markerKey, 'staged', saved.key]])
    await this.#completeStaged(saved)
  }

  async #resumeStaged(key: string): Promise<void> {
    if ((await this.#run([['EXISTS', key]]))[0] === 0)
      for (const saved of this.#options.database(this.#nowMs))
        if (saved.key === key) return await this.#completeStaged(saved)
    await this.#unstage(key)
  }

  /** A key that a client has written meanwhile stays. */
  async #completeStaged(saved: SavedValue): Promise<void> {
    const temporary = temporaryNameOf(saved.key)
    await this.#addMissing({ ...saved, key: temporary })
    const [reply] = await this.#options.calls.send([['RENAMENX', temporary, saved.key]])
    await this.#unstage(saved.key)
    // An older release copies the value, up to a limit. A missing key has expired.
    const isRefused = reply instanceof Error && !reply.message.includes('no such key')
    if (isRefused && (await this.#run([['EXISTS', saved.key]]))[0] === 0) await this.#writeInPlace(saved)
  }

  async #unstage(key: string): Promise<void> {
    await this.#run([['DEL', temporaryNameOf(key)]])
    await this.#run([['HDEL', markerKey, 'staged']])
  }

  async #writeInPlace(saved: SavedValue): Promise<void> {
    await this.#run([['HSET', markerKey, 'large', saved.key]])
    await this.#completeLarge(saved)
  }

  async #resumeLarge(key: string): Promise<void> {
    for (const saved of this.#options.database(this.#nowMs))
      if (saved.key === key) return await this.#completeLarge(saved)
    // It has expired meanwhile. The marker may be in another shard, so this takes two steps.
    await this.#run([['DEL', key]])
    await this.#run([['HDEL', markerKey, 'large']])
  }

  async #completeLarge(saved: SavedValue): Promise<void> {
    await this.#addMissing(saved)
    await this.#run([['HDEL', markerKey, 'large']])
  }

  /** It only adds, because clients may have written to the key. */
  async #addMissing(saved: SavedValue): Promise<void> {
    const { key, value } = saved
    const presentCount = await this.#countPresent(saved)
    await this.#runAll(piecesOf(saved, { presentCount, keepsValues: !this.#isAlwaysWritable }))
    const hasOrder = value.type === 'list' || value.type === 'stream'
    if (hasOrder && (await this.#countPresent(saved)) !== value.count) throw changedError(key)
    await this.#runAll(expiryCommandsOf(saved))
  }

  /** How many items of a list or a stream are written. 0 for the other types, whose items can be added twice. */
  async #countPresent({ key, value }: SavedValue): Promise<number> {
    if (value.type === 'stream') return Number((await this.#run([['XLEN', key]]))[0])
    if (value.type !== 'list') return 0
    const length = Number((await this.#run([['LLEN', key]]))[0])
    let count = 0
    for (const items of packed(value.items, (item) => 16 + item.length, batchBytesMax)) {
      if (count === length) break
      const wanted = items.slice(0, length - count)
      const [found] = await this.#run([['LRANGE', key, `${count}`, `${count + wanted.length - 1}`]])
      if (wanted.some((item, at) => item !== (found as readonly unknown[])[at])) throw changedError(key)
      count += wanted.length
    }
    return length
  }

  async #runAll(commands: Iterable<Command>): Promise<void> {
    const sizeOf = (command: Command): number => command.reduce((sum, { length }) => sum + 16 + length, 0)
    for (const batch of packed(commands, sizeOf, batchBytesMax)) await this.#run(batch)
  }

  async #run(commands: readonly Command[]): Promise<readonly unknown[]> {
    const replies = await this.#options.calls.send(commands)
    // The empty stream that begins a large one is there already.
    return replies.map((reply, at) => (isBusyKey(reply) ? reply : required(reply, commands[at]?.[0] ?? '')))
  }
}

function isOwnKey(key: string): boolean {
  return key === markerKey || key.startsWith(temporaryPrefix)
}

/** It has the key's slot, because Redis Cluster renames only within one. */
function temporaryNameOf(key: string): string {
  const slot = slotOf(key)
  let tag = 0
  while (slotOf(`${tag}`) !== slot) tag++
  return `${temporaryPrefix}{${tag}}`
}

function isBusyKey(reply: unknown): boolean {
  return reply instanceof Error && reply.message.startsWith('BUSYKEY')
}

function changedError(key: string): QuorateError {
  return largeKeyError(key, 'was changed by a client while it was incomplete')
}

function largeKeyError(key: string, problem: string): QuorateError {
  const remedy = 'Copy what you need of it, delete it, and run this command again'
  return new QuorateError('conflict', `the large key ${shownName(key)} ${problem}. ${remedy}`)
}

function* sizedAfter(
  values: Iterable<SavedValue>,
  skippedCount: number,
): Iterable<SavedValue & { bytes: number }> {
  let count = 0
  for (const saved of values)
    if (!isOwnKey(saved.key) && ++count > skippedCount) yield { ...saved, bytes: sizeOfValue(saved).bytes }
}
