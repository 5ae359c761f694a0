import { type Address, sleep } from '../../base/io/index.ts'
import { isQuorateError, present, QuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { Cluster } from '../../cluster/nodes/index.ts'
import type {
  GroupKind,
  LocalReplica,
  PendingSplit,
  ReplicaShape,
  Splitter,
} from '../../cluster/placement/index.ts'
import { rpcKinds } from '../../cluster/rpc/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import type { Client, ConsistentDatabases, ConsistentStore, Sharding } from '../../redis/server/index.ts'
import { emptyBackend } from '../../redis/server/index.ts'
import type { ShardStart, SlotRange, SlotTable } from '../../redis/slots/index.ts'
import { slotOf } from '../../redis/structures/index.ts'
import type { QuorateNode } from '../../replication/groups/index.ts'
import { encodeSplit } from '../log/index.ts'
import {
  ClientStore,
  Endpoints,
  RedisGroup,
  type RedisGroupOptions,
  refusalOf,
  waitMsMax,
  withStreamEnds,
} from '../service/index.ts'
import { createShards, type FirstShardsOptions } from './first-shards.ts'
import { MeasuredShards } from './measured-shards.ts'
import { ShardChannels } from './shard-channels.ts'
import { type SavedShard, settledShards, shardImages } from './shard-images.ts'
import { ShardMap } from './shard-map.ts'
import { ShardedStore, type ShardRoutes } from './sharded-store.ts'
import { encodeShards, slotsEntryName, storedShards } from './slots-entry.ts'

interface ShardedRedisOptions
  extends Omit<RedisGroupOptions, 'number' | 'open' | 'shard' | 'nodes' | 'rpc'>,
    Pick<Cluster, 'nodes' | 'rpc' | 'gossip' | 'replicas' | 'splits'> {
  readonly node: QuorateNode<unknown>
  readonly catalog: Catalog
  readonly controller: FirstShardsOptions['controller']
  /** The groups that receive RPCs on this node, by group number. */
  readonly groups: Map<number, RedisGroup>
}

const retryMs = 50
/** Some clients give up on CLUSTER SLOTS after a second. */
const topologyWaitMsMax = 500
/**
 * A refusal to create the shards is retried for this long. All members of a new cluster have published their versions by then.
 */
const versionWaitMs = 3_000

/** The sharded database on one node, with a `RedisServer` of its own. Until a client uses it, there is no group and no timer. */
export class ShardedRedis implements ConsistentDatabases, ShardRoutes {
  readonly sharding: Sharding
  readonly map: ShardMap
  /** The shards with a replica on this node, or with one that has failed. */
  readonly held: Set<RedisGroup> = new Set()
  readonly scanned: ShardRoutes['scanned'] = new Map()
  readonly random: () => number
  readonly #options: ShardedRedisOptions
  readonly #shards = new Map<number, RedisGroup>()
  readonly #endpoints: Endpoints
  readonly #channels: ShardChannels
  readonly #measured: MeasuredShards
  readonly #stopListening: readonly (() => void)[]
  #opening: Promise<Reply | undefined> | undefined
  #isServed = false
  #isStopped = false

  constructor(options: ShardedRedisOptions) {
    const { node, server, catalog, replicas, splits, random } = options
    const { held } = this
    const common = { ...options, self: node.group.nodeId, held }
    const endpoints = new Endpoints({ ...common, entry: 'redis-cluster', kind: rpcKinds.shardAddress })
    const map = new ShardMap({ ...common, endpoints })
    this.#options = options
    this.random = random
    this.map = map
    this.#endpoints = endpoints
    this.#channels = new ShardChannels({ ...common, endpoints, map })
    const groupOfKey = (key: string) => map.groupAt(slotOf(key))
    this.#measured = new MeasuredShards({ held, groupOfKey, random })
    this.sharding = {
      redirectOf: (slot) => map.redirectOf(slot),
      hasReplicaOf: (slot) => map.hasReplicaOf(slot),
      topology: () => this.#topology(),
    }
    server.admin.measure('consistent', this.#measured)
    server.attach(this)
    server.convert()
    server.open(emptyBackend((message) => this.#channels.broadcast(message)))
    replicas.host(this.#kind())
    this.#stopListening = [
      splits.onChange(() => this.#learn()),
      catalog.onChange((names) => {
        if (names === undefined || names.has(slotsEntryName)) void this.start()
      }),
    ]
  }

  get table(): SlotTable | undefined {
    return this.map.table
  }

  /** Starts the replicas that the catalog puts on this node. It never rejects: each `failure` has the cause. */
  async start(): Promise<void> {
    this.#learn()
    if (this.table !== undefined) await this.#options.replicas.update()
  }

  /** Advertises the address at which clients can reach this node. */
  serve(address: Address): void {
    this.#isServed = true
    this.#endpoints.advertise(address)
    this.#learn()
  }

  stop(): void {
    this.#isStopped = true
    for (const stop of this.#stopListening) stop()
    this.#channels.stop()
    for (const shard of this.#shards.values()) shard.stop()
  }

  async open(): Promise<Reply | undefined> {
    if (this.table !== undefined && this.#opening === undefined) return undefined
    this.#opening ??= this.#open().finally(() => {
      this.#opening = undefined
    })
    return this.#opening
  }

  storeFor(client: Client): ConsistentStore {
    return withStreamEnds(new ShardedStore(this, client), () => true)
  }

  storeOn(group: number, client: Client): ConsistentStore {
    return new ClientStore(this.#groupOf(group), client)
  }

  learnPrimaries(): Promise<void> {
    return this.map.learnPrimaries()
  }

  ownRanges(): readonly SlotRange[] {
    return this.map.ownRanges()
  }

  async freeze(): Promise<never> {
    throw new QuorateError('unimplemented', 'SYNC is not allowed in cluster mode: use "quorate backup save"')
  }

  /** Returns all shards, at a moment when only ignored ones may be splitting: see `settledShards`. */
  async settled(
    isIgnored: (group: number) => boolean,
  ): Promise<readonly { readonly first: number; readonly group: RedisGroup }[]> {
    const shards = await settledShards(this.#options, (all) => all.filter(({ group }) => !isIgnored(group)))
    return shards.map(({ first, group }) => ({ first, group: this.#groupOf(group) }))
  }

  /** See `shardImages`. The database must exist. */
  images(offline: readonly number[]): AsyncGenerator<Uint8Array, readonly SavedShard[], void> {
    return shardImages({ ...this.#options, offline, groupOf: (number) => this.#groupOf(number) })
  }

  async #open(): Promise<Reply | undefined> {
    const { time } = this.#options
    const startMs = time.monotonicMs()
    while (this.table === undefined) {
      try {
        await createShards(this.#options, waitMsMax / 2)
        await this.start()
      } catch (error) {
        const waitedMs = time.monotonicMs() - startMs
        const refusal = refusalOf(error)
        if (refusal !== undefined && waitedMs >= versionWaitMs) return refusal
        if (waitedMs >= waitMsMax || !isQuorateError(error) || this.#isStopped)
          return { error: `CLUSTERDOWN The shards cannot be created now: ${(error as Error).message}` }
        await sleep(time, retryMs)
      }
    }
    return undefined
  }

  async #topology(): ReturnType<Sharding['topology']> {
    const refusal = await this.open()
    if (refusal !== undefined) return refusal as { error: string }
    await this.map.learnPrimaries(topologyWaitMsMax)
    return this.map.topology()
  }

  /**
   * Updates the slot table. A split is known from the catalog, from the directory or from a local replica, whichever is first.
   */
  #learn(): void {
    const { catalog, splits } = this.#options
    const stored = storedShards(catalog)
    if (stored.length === 0) return
    const children = [...this.held].flatMap((shard) => shard.children)
    this.map.learn([...stored, ...splits.unrecorded('redis').map(childOf), ...children])
    if (this.#isServed) this.#channels.start()
  }

  #groupOf(number: number): RedisGroup {
    const known = this.#shards.get(number)
    if (known !== undefined) return known
    const shard = new RedisGroup({
      ...this.#options,
      number,
      open: async () => undefined,
      shard: {
        counts: this.#measured.counts,
        slotEnd: () => this.#endOf(number),
      },
    })
    shard.listeners.add({ termBegan: () => this.#learn(), hasSplit: () => this.#learn() })
    this.#channels.follow(shard)
    this.#shards.set(number, shard)
    this.#options.groups.set(number, shard)
    if (this.#isStopped) shard.stop()
    return shard
  }

  #endOf(number: number): number {
    return present(this.table?.of(number), 'calls go only to known shards').end
  }

  #kind(): GroupKind {
    return {
      role: 'redis',
      groups: () =>
        storedShards(this.#options.catalog).map(({ group, voters }, at) => ({
          number: group,
          voters,
          leader: voters[at % voters.length],
        })),
      start: (shape) => this.#startReplica(shape),
      dropped: async (number) => {
        const shard = this.#shards.get(number)
        shard?.dropped()
        if (shard !== undefined) this.held.delete(shard)
      },
      splitter: this.#splitter(),
    }
  }

  async #startReplica(shape: ReplicaShape): Promise<LocalReplica> {
    const shard = this.#groupOf(shape.group)
    this.held.add(shard)
    const { measured } = shard.replica
    measured.countUses(this.#measured.lfu)
    measured.removed = (database, key, why, fields) => {
      this.#options.server.tracking.writer?.removed.push(key)
      shard.leadership()?.engine.publisher.removed(database, key, why, fields)
    }
    const replica = await shard.start(shape)
    this.#learn()
    return {
      ...replica,
      measure: () => ({ ...replica.measure(), units: shard.replica.dataset.slotSizes.usedCount }),
      children: () => shard.children.map(({ group }) => group),
    }
  }

  #splitter(): Splitter {
    const { catalog } = this.#options
    const notHere = (): QuorateError =>
      new QuorateError('not-leader', 'this node has no replica of the shard')
    return {
      choose: (parent) => {
        const [range, dataset] = [this.table?.of(parent), this.#shards.get(parent)?.dataset]
        if (range === undefined || dataset === undefined) throw notHere()
        if (range.end - range.first < 2)
          throw new QuorateError('invalid-argument', 'one slot cannot be split')
        return { first: dataset.slotSizes.middleOf(range.first, range.end) }
      },
      partOf: (parent, child) => {
        const given = this.#shards.get(parent)?.children.find(({ group }) => group === child)
        if (given === undefined) throw notHere()
        return { first: given.first }
      },
      propose: async (split) => {
        const group = this.#shards.get(split.parent)?.group
        if (group === undefined) throw notHere()
        await group.propose(encodeSplit(childOf(split)), { timeoutMs: waitMsMax })
      },
      changesFor: (split) => {
        const value = encodeShards([...storedShards(catalog), { ...childOf(split), voters: [] }])
        return [{ name: slotsEntryName, value, expected: catalog.get(slotsEntryName)?.version ?? 0 }]
      },
    }
  }
}

function childOf({ child, part }: PendingSplit): ShardStart {
  return { group: child, first: (part as { readonly first: number }).first }
}
