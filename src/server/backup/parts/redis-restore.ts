import type { Time } from '../../../base/io/index.ts'
import { present, QuorateError } from '../../../base/util/index.ts'
import { alwaysWritableStringSizeMax } from '../../../redis/commands/index.ts'
import { slotOf } from '../../../redis/structures/index.ts'
import {
  counted,
  type DatabaseSurvey,
  databaseName,
  type FoundDatabase,
  type PlanOptions,
  planDatabase,
  type RedisDatabase,
  resumptionOf,
  type SavedSource,
  shownName,
} from '../part-plans/index.ts'
import { MajorityCalls } from './majority-calls.ts'
import { type PartRestore, packed, persistently } from './part-restore.ts'
import { type Command, isBusyKey, type RedisCalls, required } from './redis-calls.ts'
import {
  createMarker,
  isOwnKey,
  type Marker,
  type MarkerCalls,
  markerKey,
  RedisProgress,
  readMarker,
  type Step,
} from './redis-progress.ts'
import { expiryCommandsOf, piecesOf, restoreCommandOf, sizeOfValue } from './redis-values.ts'
import type { SavedDatabase, SavedValue } from './saved-database.ts'

interface DatabaseOptions extends PlanOptions, SavedSource {
  readonly time: Time
  readonly calls: RedisCalls
  readonly database: SavedDatabase
  readonly saved: DatabaseSurvey
  /** The commands that create the saved search indexes, and their aliases. */
  readonly indexCommands?: readonly Command[]
  readonly target: RedisDatabase
  /** Gets warnings about keys that may come back after a deletion, or be lost with their node. */
  warn(text: string): void
  /** A larger collection is written in pieces. Default: what every node lets one command write. */
  readonly wholeBytesMax?: number
}

interface Found extends FoundDatabase {
  readonly marker: Marker | undefined
  readonly markerCalls: MarkerCalls
}

interface PlacedValue extends SavedValue {
  readonly position: number
  readonly bytes: number
}

const wholeBytesDefault = 15 * 1024 * 1024
/** A script has less time and memory than a command, so a larger value does not pass through one. */
const smallBytesMax = 1024 * 1024
const batchBytesMax = 256 * 1024
/** The share of its memory budget at which a node refuses Redis writes. */
const budgetShare = 0.75

export function surveyDatabase(database: SavedDatabase, nowMs: number): DatabaseSurvey {
  const survey = {
    keyCount: 0,
    bytes: 0,
    longestBytes: 0,
    hasListsOrStreams: false,
    hasFieldTtls: false,
    hasDocuments: false,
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
    survey.hasDocuments ||= value.type === 'json'
    survey.hasFieldTtls ||= value.type === 'hash' && Number.isFinite(value.firstExpiry)
  }
  return survey
}

/** Errors: those of `RedisCalls` and `required`. */
export async function prepareDatabase(options: DatabaseOptions): Promise<PartRestore> {
  const majority = new MajorityCalls(options.calls, markerKey, (reason) =>
    options.warn(
      `no majority keeps the progress of this restore (${reason}). After an interruption, another node can ` +
        'lack that progress, and any restored key that a client has deleted can come back',
    ),
  )
  const found = await persistently(options.time, () => inspect(options, majority))
  const copy = new DatabaseRestore(options, found)
  return {
    plan: planDatabase({ ...options, found, nowMs: options.time.wallMs() }),
    run: () => copy.run(),
    removeMarker: () => copy.removeMarker(),
    progress: () => `${copy.doneCount} of ${counted(options.saved.keyCount, 'key')} restored`,
  }
}

async function inspect({ calls, target }: DatabaseOptions, majority: MajorityCalls): Promise<Found> {
  const abilities = target === 0 ? await abilitiesOf(calls) : { isAlwaysWritable: false, takesLists: true }
  const markerCalls = isReplicatedLater(abilities) ? majority : calls
  const marker = await readMarker(markerCalls)
  const nodes = await calls.sendToEach([['DBSIZE'], ['INFO', 'memory'], ['CONFIG', 'GET', 'maxmemory']])
  const count = nodes.reduce((sum, [size]) => sum + Number(required(size, 'DBSIZE')), 0)
  return {
    ...abilities,
    keyCount: Math.max(count - (marker === undefined ? 0 : 1), 0),
    marker,
    markerCalls,
    freeBytes: nodes.reduce((sum, [, information, setting]) => sum + freeBytesIn(information, setting), 0),
    isAtomic:
      !isReplicatedLater(abilities) && (await calls.send([['EVAL', 'return 1', '1', markerKey]]))[0] === 1,
  }
}

/** The always-writable database takes lists only on a single node, where it behaves as a consistent one. */
function isReplicatedLater(found: Pick<FoundDatabase, 'isAlwaysWritable' | 'takesLists'>): boolean {
  return found.isAlwaysWritable && !found.takesLists
}

/** Finds out what database 0 supports, by commands that change nothing. */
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

/**
 * Returns the free memory of a node from the replies to INFO and CONFIG GET. If `maxmemory` is not set, INFO reports the memory
 * budget in its place. The result is infinite for a user who may not run both.
 */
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
 * Copies the saved keys. RESTORE writes a key only if it does not exist, so what a client has written stays. Keys that
 * `RedisProgress` lists as delivered are skipped, so what a client has deleted stays deleted.
 */
class DatabaseRestore {
  doneCount = 0
  readonly #options: DatabaseOptions
  readonly #found: Found
  readonly #wholeBytesMax: number
  /** When the first run began. The saved keys are read as of this time, so that they have the same positions in all runs. */
  #begunMs: number | undefined
  #knownProgress: RedisProgress | undefined

  constructor(options: DatabaseOptions, found: Found) {
    this.#options = options
    this.#found = found
    this.#wholeBytesMax = options.wholeBytesMax ?? wholeBytesDefault
    if (resumptionOf(found.marker, options) === 'continue') this.#begunMs = found.marker?.begunMs
  }

  async run(): Promise<string> {
    const { time, target, saved } = this.#options
    if (this.#begunMs !== undefined && this.#found.marker?.isClosed)
      return `an earlier run has restored ${databaseName(target)}, so this one writes no key`
    this.#begunMs ??= await persistently(time, () => this.#begin())
    await persistently(time, () => this.#createIndexes())
    await persistently(
      time,
      () => this.#fill(),
      () => this.doneCount,
    )
    return `restored ${databaseName(target)}: ${counted(saved.keyCount, 'saved key')}, with the later changes of clients`
  }

  removeMarker(): Promise<void> {
    return persistently(this.#options.time, () => this.#progress.remove())
  }

  get #progress(): RedisProgress {
    const { time, calls, target, warn } = this.#options
    this.#knownProgress ??= new RedisProgress({
      time,
      calls,
      markerCalls: this.#found.markerCalls,
      warn,
      begunMs: present(this.#begunMs, 'the restore has begun'),
      slots: target === 'cluster' ? slotsOf(this.#values()) : undefined,
      isReplicatedLater: isReplicatedLater(this.#found),
    })
    return this.#knownProgress
  }

  /** Creates the marker and returns its `begunMs`. An earlier attempt, also of a run that was killed, may have created it. */
  async #begin(): Promise<number> {
    const { time, calls, source, savedAt, onConflict } = this.#options
    const { markerCalls } = this.#found
    const replaces = onConflict === 'replace'
    if (resumptionOf(await readMarker(markerCalls), this.#options) === 'begin') {
      if (replaces) for (const [reply] of await calls.sendToEach([['FLUSHDB']])) required(reply, 'FLUSHDB')
      // A flush removes only what its node has seen.
      if (replaces && isReplicatedLater(this.#found)) await markerCalls.run([['DEL', markerKey]])
      await createMarker(markerCalls, { source, savedAt, replaces, begunMs: time.wallMs() })
    }
    const marker = await readMarker(markerCalls)
    if (marker?.source === source) return marker.begunMs
    throw new QuorateError('conflict', 'another restore has begun in the database, or it was flushed')
  }

  /** Creates the saved indexes and aliases that the target lacks. One that it refuses, as Redis Cluster does, gets a warning. */
  async #createIndexes(): Promise<void> {
    const { calls, indexCommands = [], warn } = this.#options
    for (const command of indexCommands) {
      const [reply] = await calls.send([command])
      if (reply instanceof Error && !reply.message.includes('already exists'))
        warn(`the search index or alias ${shownName(command[1] ?? '')} is not restored: ${reply.message}`)
    }
  }

  async #fill(): Promise<void> {
    const bytesMax = Math.min(smallBytesMax, this.#wholeBytesMax)
    const sizeOf = ({ bytes }: PlacedValue): number => (bytes > bytesMax ? Infinity : bytes)
    await this.#progress.load()
    for (const batch of packed(this.#undelivered(), sizeOf, batchBytesMax)) {
      const last = present(batch.at(-1), 'no batch is empty')
      await this.#warnOfRepetition(batch)
      if (last.bytes > bytesMax) await this.#writeLarge(last)
      else await this.#writeWhole(batch)
      this.doneCount = Math.max(this.doneCount, last.position)
    }
    await this.#progress.close()
  }

  *#values(): Iterable<SavedValue> {
    for (const saved of this.#options.database(present(this.#begunMs, 'the restore has begun')))
      if (!isOwnKey(saved.key)) yield saved
  }

  *#undelivered(): Iterable<PlacedValue> {
    let position = 0
    for (const saved of this.#values())
      if (this.#progress.deliveryOf(saved.key, ++position) !== 'done')
        yield { ...saved, position, bytes: sizeOfValue(saved).bytes }
  }

  async #warnOfRepetition(batch: readonly PlacedValue[]): Promise<void> {
    const { calls, warn } = this.#options
    const keysWith = (delivery: string): readonly string[] =>
      batch.flatMap(({ key, position }) =>
        this.#progress.deliveryOf(key, position) === delivery ? [key] : [],
      )
    for (const key of keysWith('partly'))
      warn(
        `the large key ${shownName(key)} was incomplete: elements that a client has removed from it can come back`,
      )
    const doubtful = keysWith('perhaps')
    if (doubtful.length === 0) return
    const counts = await calls.run(doubtful.map((key) => ['EXISTS', key]))
    const missing = doubtful.filter((_, at) => counts[at] === 0).map(shownName)
    const when = isReplicatedLater(this.#found) ? ', now or when an absent node returns,' : ''
    if (missing.length > 0)
      warn(
        `these keys were on their way at the interruption, and come back${when} ` +
          `if a client has deleted them: ${missing.join(', ')}`,
      )
  }

  async #writeWhole(batch: readonly PlacedValue[]): Promise<void> {
    const steps = batch.map((saved) => ({ position: saved.position, command: restoreCommandOf(saved) }))
    required(await this.#deliver(steps), 'RESTORE')
  }

  async #writeLarge(saved: PlacedValue): Promise<void> {
    const { key, position } = saved
    if (this.#progress.deliveryOf(key, position) === 'partly') return await this.#writeInPlace(saved)
    const temporary = this.#progress.temporaryNameOf(key, position)
    const cleaning: Step = { position, command: ['DEL', temporary] }
    const skip = async (): Promise<void> => void required(await this.#deliver([cleaning]), 'DEL')
    if (saved.expiresAt <= this.#options.time.wallMs() || (await this.#exists(key))) return await skip()
    if (this.#found.isAlwaysWritable) return await this.#writeInPlace(saved)
    await this.#addMissing({ ...saved, key: temporary })
    // A key that a client has written meanwhile stays.
    const refusal = await this.#deliver([{ position, command: ['RENAMENX', temporary, key] }, cleaning])
    // The steps have not run if a late request of an earlier attempt came first.
    await this.#run([cleaning.command])
    if (refusal === undefined) return
    // "no such key" means that the temporary key has expired.
    if (refusal.message.includes('no such key') || (await this.#exists(key))) await skip()
    else await this.#writeInPlace(saved)
  }

  async #writeInPlace(saved: PlacedValue): Promise<void> {
    const { key, position } = saved
    const span = { done: position - 1, sent: position }
    await this.#progress.announce(this.#isWhole(saved) ? span : { ...span, incomplete: key })
    await this.#addMissing(saved)
    await this.#progress.confirm(position)
  }

  #deliver(steps: readonly Step[]): Promise<Error | undefined> {
    return this.#found.isAtomic ? this.#progress.deliverOnce(steps) : this.#progress.deliverAnnounced(steps)
  }

  #isWhole(saved: PlacedValue): boolean {
    if (saved.value.type === 'string' || saved.value.type === 'json') return true
    if (saved.bytes > this.#wholeBytesMax) return false
    const isTaken = (argument: string): boolean => argument.length <= alwaysWritableStringSizeMax
    return !this.#found.isAlwaysWritable || restoreCommandOf(saved).every(isTaken)
  }

  async #exists(key: string): Promise<boolean> {
    return (await this.#run([['EXISTS', key]]))[0] !== 0
  }

  /** Writes the value, but removes nothing from the key, because clients may have written to it. */
  async #addMissing(saved: PlacedValue): Promise<void> {
    if (this.#isWhole(saved)) {
      const [reply] = await this.#options.calls.send([restoreCommandOf(saved)])
      if (!isBusyKey(reply)) required(reply, `RESTORE ${shownName(saved.key)}`)
      return
    }
    const { key, value } = saved
    const presentCount = await this.#countPresent(saved)
    await this.#runAll(piecesOf(saved, { presentCount, keepsValues: !this.#found.isAlwaysWritable }))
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

  #run(commands: readonly Command[]): Promise<readonly unknown[]> {
    return this.#options.calls.run(commands)
  }
}

function slotsOf(values: Iterable<SavedValue>): readonly number[] {
  const slots = new Set<number>()
  for (const { key } of values) slots.add(slotOf(key))
  return [...slots]
}

function changedError(key: string): QuorateError {
  const remedy = 'Copy what you need of it, and delete it: the next run writes all its saved elements'
  return new QuorateError(
    'conflict',
    `the large key ${shownName(key)} was changed by a client while it was incomplete. ${remedy}`,
  )
}
