import type { Logger, Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { type RpcKind, rpcKinds } from '../../cluster/rpc/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import type { Backend, Executor, RedisServer, Store, StoreFactory } from '../../redis/server/index.ts'
import { AntiEntropy, type Members } from '../anti-entropy/index.ts'
import { BackupSource } from '../backup/index.ts'
import { CasRequests, InexactUses, PaxosNode } from '../cas/index.ts'
import { ClockFence, CommitWait, isClockRequest, leadMsMax } from '../clock-bound/index.ts'
import { isMajority } from '../paxos/index.ts'
import {
  Drain,
  Placer,
  readRequest,
  type StoredPlacement,
  writeDrainResponse,
  writeStatus,
} from '../rebalance/index.ts'
import type { ReplicationFactor } from '../ring/index.ts'
import { Forwarder, type ForwarderOptions, Router } from '../routing/index.ts'
import {
  areReadsCurrent,
  Coordinator,
  LocalStore,
  type LocalStoreOptions,
  type Quorums,
} from '../store/index.ts'
import { WriteFence } from './write-fence.ts'

/** How far the clocks of two nodes may differ. Others can take a lock only this long after its expiry. */
const clockErrorMsMax = 500
/** A client gets an error when no majority has decided by then. */
const paxosMsMax = 5_000
const unreplicatedCause =
  'this member stops with Redis writes that no other member has confirmed: they are lost unless it returns to the cluster'
const loading: Reply = { error: 'LOADING Redis is loading the dataset in memory' }
const cutOff: Reply = {
  error: 'CLUSTERDOWN The cluster is split, and the other side goes on. Nothing was changed.',
}

export interface RedisCopies extends Quorums {
  /** The replication factor. */
  readonly kept: ReplicationFactor
}

export interface RedisDataOptions
  extends Pick<LocalStoreOptions, 'node' | 'hasJoined' | 'budget' | 'failed'> {
  readonly copies: RedisCopies
  /** How far the clocks of two nodes may differ, which replies then wait for. Default: 0, for no wait. */
  readonly clockErrorMs?: number | undefined
  readonly zone: string
  readonly members: Members
  readonly liveness: ForwarderOptions['liveness']
  readonly placement: StoredPlacement
  /** Whether this node is on the side of a network partition that must not serve clients. */
  readonly isCutOff?: (() => boolean) | undefined
  /** True if the replica opens with its `WriteFence` closed. Default: false. */
  readonly isFrozen?: boolean
  /** Puts another store in front of those of a client. */
  readonly inFront?: (store: Store, executor: Executor) => Store
  /** The server that serves the data once it is open. */
  readonly server: RedisServer
  readonly time: Time
  readonly logger: Logger
  /** A number in [0, 1). */
  readonly random: () => number
}

/** The local replica of the Redis data, and its replication. */
export interface RedisData {
  readonly store: LocalStore
  readonly antiEntropy: AntiEntropy
  readonly paxos: PaxosNode
  readonly fence: WriteFence
  /** Whether this node is new and has not copied the data yet. Its clients get `LOADING`. */
  isLoading(): boolean
  /** Whether the removal of this node would lose acknowledged writes. */
  hasUnreplicatedWrites(): boolean
  /** Returns messages for operators, each with its remedy. */
  problems(): readonly string[]
  /** Returns messages for operators about what clients do. They say nothing about the health of the node. */
  warnings(): readonly string[]
  /** Handles an RPC of one of `redisRpcKinds`. Its errors are QuorateErrors. */
  handle(bytes: Uint8Array): Promise<Uint8Array>
  /**
   * Ends the replication for good and drops the data, after a conversion to the consistent mode. Resolves with whether this call
   * has dropped any.
   */
  retire(): Promise<boolean>
  stop(): void
}

export const redisRpcKinds: readonly RpcKind[] = [
  rpcKinds.sharedData,
  rpcKinds.paxos,
  rpcKinds.placement,
  rpcKinds.forwardedBatch,
  rpcKinds.redisBackup,
]

/** Errors: those of `LocalStore.open`. */
export async function openRedisData(options: RedisDataOptions): Promise<RedisData> {
  const { copies, members, server, clockErrorMs: errorMs = 0, inFront = (first) => first } = options
  const memberCount = (): number => members.list().ids.length
  const store = await LocalStore.open({
    ...options,
    hasOthers: memberCount() > 1,
    leadMsMax: errorMs > 0 ? leadMsMax(errorMs) : undefined,
  })
  const clock = new ClockFence({ ...options, store, errorMs })
  const clockRefusal = (): Reply | undefined => clock.refusal()
  const storage = errorMs > 0 ? withCommitWait(store, new CommitWait({ ...options, store, errorMs })) : store
  const settled = async (): Promise<void> => {
    if (!storage.isDurable) await new Promise<void>((resolve) => storage.whenDurable(resolve))
  }
  const antiEntropy = new AntiEntropy({
    ...options,
    own: store,
    published: ({ channel, text, isSharded }) => server.deliver(channel, text, isSharded),
  })
  store.share(antiEntropy)
  warnOfOldReads(options)
  const paxos = new PaxosNode({
    ...options,
    local: store,
    members: {
      ...members,
      cluster: () => ({ ids: members.list().ids, epoch: antiEntropy.epoch, replicas: antiEntropy.replicas }),
      hasData: (member) => antiEntropy.isReplicatedTo(member),
    },
    clockErrorMsMax,
    timeoutMs: paxosMsMax,
  })
  const fence = new WriteFence({ ...options, store, paxos })
  let isRetired = false
  const isLoading = (): boolean => !isRetired && !paxos.hasData
  const backups = new BackupSource({ ...options, self: members.self, store, antiEntropy, isLoading })
  const parts = { ...options, store, antiEntropy, paxos }
  const drain = new Drain(parts)
  const placer = new Placer({ ...parts, drain, stored: options.placement, wanted: copies.kept })
  const reachesMajority = (slot: number): boolean =>
    isMajority(antiEntropy.replicas.of(slot).sets, {
      has: (id) => id === members.self || options.liveness.isReachable(id) !== false,
    })
  const cas = new CasRequests({
    paxos: fence,
    data: store.data,
    acceptors: store.acceptors,
    memberCount,
    reachesMajority,
  })
  const inexactUses = new InexactUses(options.logger)
  const backend = backendOf({ store, antiEntropy, fence, isLoading }, { ...options, storage, clockRefusal })
  const replication = {
    database: backend.database,
    store,
    antiEntropy,
    cas,
    paxos,
    inexactUses,
    clockRefusal,
    quorums: copies,
    isLeaving: () => drain.isLeaving,
  }
  // The chain of stores is Router > Coordinator > Executor. A forwarded batch is not routed again.
  const coordinate: StoreFactory = (executor) => new Coordinator(replication, executor)
  const forwarder = new Forwarder({
    ...parts,
    settled,
    run: (batch) => server.runForwarded(batch, coordinate),
  })
  const routing = {
    forwarder,
    needsMajority: cas.isNeeded.bind(cas),
    time: options.time,
    random: options.random,
  }
  server.admin.measure('alwaysWritable', store.measured)
  server.open(backend, (executor) => inFront(new Router(routing, executor, coordinate(executor)), executor))
  const handlePlacement = async (bytes: Uint8Array): Promise<Uint8Array> => {
    const request = readRequest(bytes)
    if (request === 'status') return writeStatus(await placer.status())
    return writeDrainResponse(request === 'leave' && (isRetired || (await drain.run())))
  }
  // A member that has drained replicates each write before its reply.
  const hasUnreplicatedWrites = (): boolean =>
    !isRetired && !drain.isLeaving && antiEntropy.hasUnreplicatedWrites
  const stop = (): void => {
    if (hasUnreplicatedWrites())
      options.logger.log('warn', 'redis-writes-not-replicated', { cause: unreplicatedCause })
    for (const part of [backups, placer, antiEntropy, paxos, clock]) part.stop()
  }
  return {
    store,
    antiEntropy,
    paxos,
    fence,
    isLoading,
    hasUnreplicatedWrites,
    problems: () => (isRetired ? [] : [antiEntropy, paxos, placer, clock].flatMap((part) => part.problems)),
    warnings: () => inexactUses.warnings,
    handle: (bytes) => {
      const [, kind] = bytes
      if (isClockRequest(bytes)) return Promise.resolve(clock.handle())
      if (kind === rpcKinds.placement) return handlePlacement(bytes)
      if (isRetired) return Promise.reject(new QuorateError('conflict', 'Redis database 0 is consistent now'))
      if (kind === rpcKinds.forwardedBatch) return forwarder.handle(bytes)
      if (kind === rpcKinds.redisBackup) return backups.handle(bytes)
      return kind === rpcKinds.paxos ? paxos.handle(bytes) : antiEntropy.handle(bytes)
    },
    retire: async () => {
      if (isRetired) return false
      isRetired = true
      stop()
      return await fence.dropAll()
    },
    stop,
  }
}

function backendOf(
  { store, antiEntropy, fence, isLoading }: Pick<RedisData, 'store' | 'antiEntropy' | 'fence' | 'isLoading'>,
  {
    storage,
    clockRefusal,
    isCutOff = () => false,
  }: Pick<RedisDataOptions, 'isCutOff'> & {
    storage: Backend['storage']
    clockRefusal: () => Reply | undefined
  },
): Backend {
  return {
    storage,
    database: {
      start: (request) => {
        if (isLoading()) return loading
        if (isCutOff()) return cutOff
        const refusal =
          fence.refusalOf(request) ?? (request.command.access === 'write' ? clockRefusal() : undefined)
        return refusal ?? store.start(request)
      },
      atOnce: (run) => store.atOnce(run),
    },
    peers: {
      isAlone: () => antiEntropy.isAlone,
      usesPaxos: () => !store.acceptors.isEmpty,
      isSharded: () => antiEntropy.isSharded,
      isLoading,
      broadcast: (message) => antiEntropy.publish(message),
      waitForReplicas: async (count, timeoutMs) =>
        (await antiEntropy.waitForReplicas(count + 1, timeoutMs)) - 1,
    },
  }
}

/** Returns a view of the store whose changes count as durable only when the commit wait is over. */
function withCommitWait(store: LocalStore, wait: CommitWait): Backend['storage'] {
  return {
    hold: () => store.hold(),
    watch: () => store.watch(),
    followKeys: (changed) => store.followKeys(changed),
    followStalls: (stalled) => store.followStalls(stalled),
    prefetch: (requests) => store.prefetch(requests),
    whenDurable: (callback) => wait.whenOver(callback),
    get isDurable() {
      return wait.isOver
    },
    get isDiskBehind() {
      return store.isDiskBehind
    },
    get isStalled() {
      return store.isStalled
    },
  }
}

function warnOfOldReads({ copies, members, logger }: RedisDataOptions): void {
  const memberCount = members.list().ids.length
  const count = copies.kept === 'all' ? memberCount : Math.min(memberCount, copies.kept)
  if (copies.reads === 'one' || areReadsCurrent(copies, count)) return
  logger.log('warn', 'redis-reads-may-be-old', {
    cause: `with ${count} copies of each key, a read may miss the members that have the last write`,
  })
}
