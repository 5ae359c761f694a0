/**
 * What a restore has delivered to a Redis database, as that database records it. A position counts the saved keys from 1.
 *
 * The marker is a hash. Its field `restore` has the `UnfinishedRestore`, and the names of all other fields end with the time at
 * which that began, so that a late request of another restore changes nothing.
 * - `position`: the last one that a script has delivered. In Redis Cluster a script cannot leave its slot, so each slot with
 *   saved keys has a hash of its own with this field.
 * - `span`: the `Span` of the writes without a script.
 * - `opened`: all `position` fields were created, so one that is missing is lost.
 * - `closed`: all keys are delivered.
 */
import type { Time } from '../../../base/io/index.ts'
import { QuorateError } from '../../../base/util/index.ts'
import { slotCount, slotOf } from '../../../redis/structures/index.ts'
import { lostProgressText, type UnfinishedRestore } from '../part-plans/index.ts'
import { type Command, isBusyKey, type RedisCalls } from './redis-calls.ts'

export interface Marker extends UnfinishedRestore {
  readonly isOpened: boolean
  readonly isClosed: boolean
  readonly span: Span
}

/** The positions up to `done` are delivered, and the others up to `sent` perhaps. */
interface Span {
  readonly done: number
  readonly sent: number
  /** The key at `sent`, while it is written in pieces under its own name. */
  readonly incomplete?: string
}

/** A command for the saved key at a position. All keys that it names are in one slot. */
export interface Step {
  readonly position: number
  readonly command: Command
}

/** For commands on the keys that hold the progress. */
export type MarkerCalls = Pick<RedisCalls, 'run'>

interface ProgressOptions {
  readonly time: Time
  readonly calls: RedisCalls
  readonly markerCalls: MarkerCalls
  readonly begunMs: number
  /** The slots with saved keys. Undefined outside Redis Cluster. */
  readonly slots: readonly number[] | undefined
  /** Whether replication is asynchronous: other nodes get a write only after its reply. */
  readonly isReplicatedLater: boolean
  warn(text: string): void
}

export const markerKey = 'quorate-restore:unfinished'
const slotPrefix = 'quorate-restore:slot:'
const temporaryPrefix = 'quorate-restore:large:'
const noSpan: Span = { done: 0, sent: 0 }
/** No command tells how many replicas run. So every `recountMs`, a WAIT for `tooMany` replicas counts them. */
const replicas = { tooMany: 1_000, waitMs: 2_000, recountMs: 30_000 }
const singleCopyWarning =
  'no second node has confirmed some of the restored keys. If their node is lost before it has replicated them, ' +
  'restore again with --keep'
const tags: number[] = []

/**
 * Runs the steps beyond the position in the field ARGV[1] of the hash KEYS[1], and advances it. The other arguments are, for each
 * step: its position, the length of its command, and that command. Returns 1, an error, or 0 if the field is missing.
 */
const deliveryScript = `
local before = tonumber(redis.call('HGET', KEYS[1], ARGV[1]))
if not before then return 0 end
local done, at, result = before, 2, 1
while at <= #ARGV and result == 1 do
  local position, last = tonumber(ARGV[at]), at + 1 + tonumber(ARGV[at + 1])
  if position > before then
    local reply = redis.pcall(unpack(ARGV, at + 2, last))
    if type(reply) == 'table' and reply.err and not reply.err:find('^BUSYKEY') then result = reply else done = position end
  end
  at = last + 1
end
if done > before then redis.call('HSET', KEYS[1], ARGV[1], done) end
return result`

export async function readMarker(calls: MarkerCalls): Promise<Marker | undefined> {
  const [items] = (await calls.run([['HGETALL', markerKey]])) as [readonly string[]]
  const fields = new Map(items.flatMap((name, at) => (at % 2 === 0 ? [[name, items[at + 1]] as const] : [])))
  const text = fields.get('restore')
  if (text === undefined) return undefined
  const restore: UnfinishedRestore = JSON.parse(text)
  const span = fields.get(`span ${restore.begunMs}`)
  return {
    ...restore,
    isOpened: fields.has(`opened ${restore.begunMs}`),
    isClosed: fields.has(`closed ${restore.begunMs}`),
    span: span === undefined ? noSpan : JSON.parse(span),
  }
}

/** Creates the marker, unless one exists: of concurrent restores, the first wins. */
export async function createMarker(calls: MarkerCalls, restore: UnfinishedRestore): Promise<void> {
  await calls.run([['HSETNX', markerKey, 'restore', JSON.stringify(restore)]])
}

/** Errors of all methods: those of `RedisCalls.run`, and `conflict` if the progress is lost. */
export class RedisProgress {
  readonly #options: ProgressOptions
  readonly #positions = new Map<string, number>()
  #span = noSpan
  #replicaCount = 0
  #hasSingleCopies = false
  #recountAtMs = Number.NEGATIVE_INFINITY

  constructor(options: ProgressOptions) {
    this.#options = options
  }

  /** Reads the progress from the database, and creates missing position fields. Each attempt begins with this. */
  async load(): Promise<void> {
    const { markerCalls: calls, begunMs, isReplicatedLater } = this.#options
    const marker = await readMarker(calls)
    // With asynchronous replication, this node may not have the marker yet, so the error allows a retry.
    if (marker?.begunMs !== begunMs) throw lostError(isReplicatedLater ? 'connection-lost' : 'conflict')
    const [holders, field] = [this.#holders(), this.#field('position')]
    if (!marker.isOpened) {
      await calls.run(holders.map((holder) => ['HSETNX', holder, field, '0']))
      await calls.run([['HSET', markerKey, this.#field('opened'), '']])
    }
    const positions = await calls.run(holders.map((holder) => ['HGET', holder, field]))
    if (positions.includes(null)) throw lostError(isReplicatedLater ? 'connection-lost' : 'conflict')
    for (const [at, holder] of holders.entries()) this.#positions.set(holder, Number(positions[at]))
    if (marker.span.sent >= this.#span.sent && marker.span.done >= this.#span.done) this.#span = marker.span
    this.#recountAtMs = Number.NEGATIVE_INFINITY
  }

  /** Whether a key was delivered. `perhaps`: it was in an interrupted write without a script. `partly`: in one in pieces. */
  deliveryOf(key: string, position: number): 'done' | 'perhaps' | 'partly' | 'none' {
    const { done, sent, incomplete } = this.#span
    if (position <= Math.max(done, this.#positions.get(this.#holderOf(key)) ?? 0)) return 'done'
    return position > sent ? 'none' : key === incomplete ? 'partly' : 'perhaps'
  }

  /**
   * Runs the steps that have not run yet, and records that atomically. So it can be repeated, and may arrive late. All earlier
   * positions must be delivered. Returns the first refusal.
   */
  async deliverOnce(steps: readonly Step[]): Promise<Error | undefined> {
    const byHolder = Map.groupBy(steps, ({ command: [, key = ''] }) => this.#holderOf(key))
    const scripts = Array.from(byHolder, ([holder, own]): Command => {
      const keys = own.flatMap(({ command }) => command.slice(1, command[0] === 'RENAMENX' ? 3 : 2))
      const values = own.flatMap(({ position, command }) => [`${position}`, `${command.length}`, ...command])
      return [
        'EVAL',
        deliveryScript,
        `${1 + keys.length}`,
        holder,
        ...keys,
        this.#field('position'),
        ...values,
      ]
    })
    const replies = await this.#options.calls.send(scripts)
    if (replies.includes(0)) throw lostError('conflict')
    return replies.find((reply) => reply instanceof Error)
  }

  /** Like `deliverOnce`, but without a script. After an interruption, nobody knows which of the steps have run. */
  async deliverAnnounced(steps: readonly Step[]): Promise<Error | undefined> {
    const last = steps.at(-1)?.position ?? 0
    await this.announce({ done: (steps[0]?.position ?? 1) - 1, sent: last })
    const replies = await this.#options.calls.send(steps.map(({ command }) => command))
    const refusal = replies.find((reply): reply is Error => reply instanceof Error && !isBusyKey(reply))
    if (refusal === undefined) await this.confirm(last)
    return refusal
  }

  async announce(span: Span): Promise<void> {
    await this.#store(span)
    await this.#replicate()
  }

  /**
   * Records that the keys up to `done` are delivered. A node can be lost with keys that it has acknowledged, so this first waits
   * for the replicas, and warns if there is none.
   */
  async confirm(done: number): Promise<void> {
    await this.#replicate()
    if (this.#options.isReplicatedLater && this.#replicaCount === 0 && !this.#hasSingleCopies) {
      this.#hasSingleCopies = true
      this.#options.warn(singleCopyWarning)
    }
    await this.#store({ done, sent: done })
  }

  /** Marks the restore as complete. Fails if the database was flushed meanwhile. */
  async close(): Promise<void> {
    await this.load()
    await this.#options.markerCalls.run([['HSET', markerKey, this.#field('closed'), '']])
  }

  /** The marker goes last, because it tells a later run to remove the rest. */
  async remove(): Promise<void> {
    const { markerCalls: calls, slots } = this.#options
    if (slots !== undefined) await calls.run(this.#holders().map((holder) => ['DEL', holder]))
    await calls.run([['DEL', markerKey]])
    await this.#replicate()
  }

  /** Returns the name under which a large value is built. It has the key's slot: Redis Cluster renames only within one. */
  temporaryNameOf(key: string, position: number): string {
    return `${temporaryPrefix}{${tagOf(slotOf(key))}}${this.#options.begunMs}-${position}`
  }

  async #store(span: Span): Promise<void> {
    const next = { ...span, sent: Math.max(span.sent, this.#span.sent) }
    await this.#options.markerCalls.run([['HSET', markerKey, this.#field('span'), JSON.stringify(next)]])
    this.#span = next
  }

  async #replicate(): Promise<void> {
    const { time, calls, isReplicatedLater } = this.#options
    if (!isReplicatedLater) return
    const isRecount = time.monotonicMs() >= this.#recountAtMs
    if (isRecount) this.#recountAtMs = time.monotonicMs() + replicas.recountMs
    const wanted = isRecount ? replicas.tooMany : this.#replicaCount
    const [count] = await calls.run([['WAIT', `${wanted}`, `${replicas.waitMs}`]])
    this.#replicaCount = Number(count)
  }

  #field(name: string): string {
    return `${name} ${this.#options.begunMs}`
  }

  #holders(): readonly string[] {
    return this.#options.slots?.map(holderOfSlot) ?? [markerKey]
  }

  #holderOf(key: string): string {
    return this.#options.slots === undefined ? markerKey : holderOfSlot(slotOf(key))
  }
}

export function isOwnKey(key: string): boolean {
  return key === markerKey || key.startsWith(slotPrefix) || key.startsWith(temporaryPrefix)
}

function holderOfSlot(slot: number): string {
  return `${slotPrefix}{${tagOf(slot)}}`
}

/** Returns the lowest number that hashes to this slot. */
function tagOf(slot: number): number {
  if (tags.length === 0)
    for (let [tag, count] = [0, 0]; count < slotCount; tag++) {
      const own = slotOf(`${tag}`)
      if (tags[own] === undefined) count++
      tags[own] ??= tag
    }
  return tags[slot] as number
}

function lostError(code: 'conflict' | 'connection-lost'): QuorateError {
  const remedy = 'Before it, delete the other keys that begin with quorate-restore:'
  return new QuorateError(code, `${lostProgressText('a key that holds it')}. ${remedy}`)
}
