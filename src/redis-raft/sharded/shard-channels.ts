import type { Time, Timer } from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import type { GroupDirectory } from '../../cluster/placement/index.ts'
import type { NodeRpc } from '../../cluster/rpc/index.ts'
import { type Message, noticeKinds, type RedisServer } from '../../redis/server/index.ts'
import { slotOf } from '../../redis/structures/index.ts'
import type { Endpoints, RedisGroup } from '../service/index.ts'
import { Relay } from './relay.ts'
import type { ShardMap } from './shard-map.ts'

interface ShardChannelsOptions {
  readonly self: NodeId
  readonly server: RedisServer
  readonly rpc: NodeRpc
  readonly time: Time
  readonly directory: Pick<GroupDirectory, 'locate'>
  readonly endpoints: Endpoints
  readonly map: ShardMap
  readonly held: ReadonlySet<RedisGroup>
}

const checkMs = 250
const keyspaceEvent = /^__key(space|event)@0__:/

/**
 * Delivers pushes to the clients of the sharded database. As in Redis Cluster, a message arrives at most once. An ordinary
 * message goes to all nodes, one for a shard channel to the nodes of its shard, and a keyspace notification only to the primary.
 */
export class ShardChannels {
  readonly #options: ShardChannelsOptions
  readonly #relay: Relay
  /** The shards whose changes reached this node at the last check. */
  #followed: readonly RedisGroup[] = []
  /** The first slots of the shards that were served elsewhere at the last check, whose subscribers it has ended. */
  #elsewhere: ReadonlySet<number> = new Set()
  #timer: Timer | undefined
  #isStopped = false

  constructor(options: ShardChannelsOptions) {
    this.#options = options
    this.#relay = new Relay(options.rpc, (message) => this.#deliver(message))
    // During an election, a client can subscribe to a shard that is already in `#elsewhere`. The next check must end that too.
    options.server.channels.changed = (kind, name) => {
      if (kind === 'shardChannels' && !options.map.hasReplicaOf(slotOf(name))) this.#elsewhere = new Set()
    }
  }

  /** Sends a message to the other nodes. */
  broadcast(message: Message): void {
    const { self, endpoints } = this.#options
    for (const id of endpoints.all.keys()) if (id !== self) this.#relay.send(id, message)
  }

  /** Passes on the messages that a shard commits while this node leads it. */
  follow(shard: RedisGroup): void {
    const { self, server } = this.#options
    let appliedTerm = 0
    shard.listeners.add({
      termBegan: (term) => {
        appliedTerm = term
      },
      skipped: () => server.tracking.changed(undefined),
      notice: ({ kind, strings: [channel = '', text = ''] }) => {
        if (shard.group?.leader !== self || shard.group.term !== appliedTerm) return
        if (kind === noticeKinds.message || kind === noticeKinds.shardMessage)
          this.#publish(shard.number, { channel, text, isSharded: kind === noticeKinds.shardMessage })
      },
    })
  }

  /** Starts the periodic check. Call it when the shards exist, and this node serves clients of them. */
  start(): void {
    if (this.#isStopped) return
    this.#timer ??= this.#options.time.startTimer(checkMs, () => {
      this.#timer = undefined
      this.start()
      this.#check()
    })
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  /**
   * Delivers a message here and on the other nodes that it concerns. If this node has no advertised address, any node may hold
   * the subscribers of its shards, so all nodes get the message.
   */
  #publish(group: number, message: Message): void {
    const { self, endpoints, directory } = this.#options
    this.#deliver(message)
    if (!endpoints.all.has(self)) this.broadcast(message)
    else if (message.isSharded === true) {
      for (const id of directory.locate(group).voters)
        if (id !== self && endpoints.all.has(id)) this.#relay.send(id, message)
    } else if (!keyspaceEvent.test(message.channel)) this.broadcast(message)
  }

  #deliver({ channel, text, isSharded }: Message): void {
    this.#options.server.deliver(channel, text, isSharded)
  }

  /** Tells the clients that rely on a shard whose changes no longer reach this node. */
  #check(): void {
    const { server, map, held } = this.#options
    const followed = [...held].filter((shard) => shard.hasReplica)
    const isCutOff = followed.some(({ number }) => map.leaderOf(number) === undefined)
    if (isCutOff || this.#followed.some((shard) => !followed.includes(shard))) server.tracking.loseTouch()
    this.#followed = followed
    const isElsewhere = (slot: number): boolean =>
      !map.hasReplicaOf(slot) && map.redirectOf(slot) !== undefined
    const before = this.#elsewhere
    this.#elsewhere = new Set(map.table?.shards.map(({ first }) => first).filter(isElsewhere))
    if ([...this.#elsewhere].some((first) => !before.has(first)))
      server.endShardSubscriptions((channel) => isElsewhere(slotOf(channel)))
  }
}
