import { type Steps, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import {
  type Batch,
  type Client,
  type ConsistentStore,
  crossSlot,
  type Done,
  Executor,
  executeOn,
  isReady,
  ok,
  type Replies,
  type ReplyForm,
  type Request,
  spansShards,
  watchBroken,
} from '../../redis/server/index.ts'
import type { SlotTable } from '../../redis/slots/index.ts'
import { slotCount } from '../../redis/structures/index.ts'
import { type OwnSlots, runOnOwnSlots, type ShardReply } from './own-slots.ts'

/** What a `ShardedStore` needs to reach the shards. */
export interface ShardRoutes extends OwnSlots {
  /** The slot table. Undefined until a client has used the sharded database. */
  readonly table: SlotTable | undefined
  /** Resolves with undefined when there is a table, or with an error reply. */
  open(): Promise<Reply | undefined>
  /** Resolves when `ownRanges` agrees with those of the other nodes. */
  learnPrimaries(): Promise<void>
  /**
   * Returns the client's store for one shard. That store gives no replies if the shard has split meanwhile, and nothing has run.
   */
  storeOn(group: number, client: Client): ConsistentStore
}

type Form = 'structured' | undefined

/** Takes the pipelines of one client to the shards of their slots. */
export class ShardedStore implements ConsistentStore {
  readonly #routes: ShardRoutes
  readonly #client: Client
  readonly #stores = new Map<number, ConsistentStore>()
  /** The replies of batches that have run while an earlier batch of their pipeline still waits for another shard. */
  readonly #early = new Map<Batch, Reply>()
  #watch: { readonly slot: number; readonly group: number; isBroken: boolean } | undefined
  /** True if a WATCH has reached no shard. The transaction is then aborted, because many clients do not check that reply. */
  #hasWatchFailed = false
  /** The slot of the last request with a key. WAIT refers to its shard. */
  #lastSlot: number | undefined

  constructor(routes: ShardRoutes, client: Client) {
    this.#routes = routes
    this.#client = client
  }

  execute(batches: readonly Batch[], done: Done, form?: ReplyForm): void {
    // Replies cannot be joined, because those of several shards must be put back into the order of their requests.
    done(this.#route(batches, form === 'joined' ? undefined : form))
  }

  #route(batches: readonly Batch[], form: Form): Replies {
    const first = batches[0] as Batch
    if (isAboutChannels(first)) return this.#client.server.turns.run(() => this.#executeHere(batches))
    if (this.#routes.table === undefined) return this.#routeWhenOpen(batches, form)
    if (this.#early.has(first)) return this.#takeEarly(batches)
    const slot = slotOfBatch(first)
    if (slot === 'several') return [crossSlot]
    if (first.isTransaction && this.#hasWatchFailed) return [watchBroken]
    if (first.isTransaction && this.#watch !== undefined) return this.#commit(first, slot, form)
    if (slot === 'none') return this.#executeKeyless(first, form)
    if (isWatch(first)) return this.#addWatch(first, slot)
    this.#lastSlot = slot
    return this.#executeKeyed(batches, form)
  }

  async #routeWhenOpen(batches: readonly Batch[], form: Form): Promise<readonly Reply[]> {
    const refusal = await this.#routes.open()
    if (refusal === undefined) return this.#route(batches, form)
    this.#hasWatchFailed ||= batches.some(isWatch)
    return batches.map(() => refusal)
  }

  unwatch(): void {
    this.#hasWatchFailed = false
    this.#unwatchShard()
  }

  #unwatchShard(): void {
    if (this.#watch !== undefined) this.#storeOn(this.#watch.group).unwatch()
    this.#watch = undefined
  }

  /**
   * Sends the batches to all their shards at once. In sequence, each run of batches would wait for its own commit. A shard with
   * early replies gets no further batches, which bounds the memory of those replies.
   */
  #executeKeyed(batches: readonly Batch[], form: Form): Replies {
    const byGroup = new Map<number, Batch[]>()
    const ahead = new Set<number>()
    for (const batch of batches) {
      const slot = slotOfBatch(batch)
      if (typeof slot !== 'number') break
      const group = this.#groupOf(slot)
      if (this.#early.has(batch)) ahead.add(group)
      else if (byGroup.get(group)?.push(batch) === undefined && !ahead.has(group)) byGroup.set(group, [batch])
    }
    const calls = Array.from(byGroup, ([group, own]) => {
      const keep = (replies: readonly Reply[]): void => {
        for (const [at, reply] of replies.entries()) this.#early.set(own[at] as Batch, reply)
      }
      const replies = executeOn(this.#storeOn(group), own, form)
      return isReady(replies) ? keep(replies) : replies.then(keep)
    })
    if (calls.every((call) => call === undefined)) return this.#route(batches, form)
    return Promise.all(calls).then(() => this.#route(batches, form))
  }

  #takeEarly(batches: readonly Batch[]): readonly Reply[] {
    const replies: Reply[] = []
    for (const batch of batches) {
      const reply = this.#early.get(batch)
      if (!this.#early.delete(batch)) break
      replies.push(reply as Reply)
    }
    return replies
  }

  async #executeKeyless(batch: Batch, form: Form): Promise<readonly Reply[]> {
    const request = batch.isTransaction ? undefined : batch
    const ask = (slot: number, one: Request): Promise<ShardReply> => this.#ask(slot, one, 'structured')
    if (request !== undefined && spansShards(request)) {
      if (!this.#client.reachesAllSlots) await this.#routes.learnPrimaries()
      return [await runOnOwnSlots(request, this.#coveredSlots(), ask)]
    }
    const named = request?.command.name === 'CLUSTER' ? Number(request.args[2]) : this.#lastSlot
    return [(await this.#ask(named ?? this.#routes.ownRanges()[0]?.first ?? 0, batch, form)).reply]
  }

  #coveredSlots(): OwnSlots {
    const { scanned, random } = this.#routes
    if (!this.#client.reachesAllSlots) return this.#routes
    return { scanned, random, ownRanges: () => [{ first: 0, end: slotCount }] }
  }

  async #ask(slot: number, batch: Batch, form: Form): Promise<ShardReply> {
    for (;;) {
      const { group, end } = (this.#routes.table as SlotTable).at(slot)
      const [reply] = await executeOn(this.#storeOn(group), [batch], form)
      if (reply !== undefined) return { reply, end }
    }
  }

  /** Runs a WATCH. All watches must be in one slot, because a transaction can be atomic only with watches in its own slot. */
  async #addWatch(batch: Batch, slot: number): Promise<readonly Reply[]> {
    const earlier = this.#watch
    const group = this.#groupOf(slot)
    if (earlier !== undefined && (earlier.slot !== slot || earlier.group !== group)) {
      earlier.isBroken = true
      return [earlier.slot === slot ? ok : crossSlot]
    }
    this.#watch ??= { slot, group, isBroken: false }
    const replies = await executeOn(this.#storeOn(group), [batch])
    if (replies.length > 0) return replies
    if (earlier === undefined) {
      this.#unwatchShard()
      return this.#addWatch(batch, slot)
    }
    earlier.isBroken = true
    return [ok]
  }

  /** Runs a transaction that follows a WATCH. It is aborted if the shard has split since, which ends all its watches. */
  async #commit(batch: Batch, slot: number | 'none', form: Form): Promise<readonly Reply[]> {
    const watch = this.#watch
    if (slot !== 'none' && slot !== watch?.slot) return [crossSlot]
    if (watch?.isBroken !== false || watch.group !== this.#groupOf(watch.slot)) return [watchBroken]
    this.#lastSlot = watch.slot
    const [reply = watchBroken] = await executeOn(this.#storeOn(watch.group), [batch], form)
    return [reply]
  }

  *#executeHere(batches: readonly Batch[]): Steps<readonly Reply[]> {
    const executor = new Executor(this.#client)
    const all: Reply[] = []
    for (const batch of batches) {
      if (!isAboutChannels(batch)) break
      all.push(...((yield* stepsOf(executor.start(batch))) as readonly Reply[]))
      yield
    }
    return all
  }

  #groupOf(slot: number): number {
    return (this.#routes.table as SlotTable).at(slot).group
  }

  #storeOn(group: number): ConsistentStore {
    const known = this.#stores.get(group)
    if (known !== undefined) return known
    const store = this.#routes.storeOn(group, this.#client)
    this.#stores.set(group, store)
    return store
  }
}

/** Whether the batch is PUBLISH or PUBSUB, which need no shard. */
function isAboutChannels(batch: Batch): boolean {
  const name = batch.isTransaction ? undefined : batch.command.name
  return name === 'PUBLISH' || name === 'PUBSUB'
}

function isWatch(batch: Batch): boolean {
  return !batch.isTransaction && batch.command.name === 'WATCH'
}

function slotOfBatch(batch: Batch): Request['slot'] {
  if (!batch.isTransaction) return batch.slot
  let common: Request['slot'] = 'none'
  for (const { slot } of batch.requests) {
    if (slot === 'none' || slot === common) continue
    if (common !== 'none') return 'several'
    common = slot
  }
  return common
}
