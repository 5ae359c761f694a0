import {
  type Address,
  type Connection,
  type Listener,
  type Logger,
  type Network,
  type NodeBudget,
  silentLogger,
  unlimitedBudget,
} from '../../base/io/index.ts'
import {
  bytesFromLatin1,
  present,
  SeededRandom,
  type Steps,
  stepsOf,
  type Text,
} from '../../base/util/index.ts'
import { ClientListener } from '../../net/listener/index.ts'
import { Administration, type AdministrationOptions } from '../admin-state/index.ts'
import { type Reply, ReplyWriter, writeReply } from '../codec/index.ts'
import { isTooMuchWritten, redisVersions } from '../commands/index.ts'
import { systemDatabase } from '../dataset/index.ts'
import { type MemoryUse, Scripts } from '../scripting/index.ts'
import { Login, type RedisAccess } from './access/index.ts'
import { alwaysWritableMode, ReplicaRoute } from './always-writable-mode.ts'
import { Upkeep } from './always-writable-upkeep.ts'
import {
  Blocking,
  Client,
  type ConsistentDatabases,
  closeForbiddenListeners,
  type Engine,
  modeAt,
  Publisher,
  type ServerState,
  type SharedChannels,
  type TargetRule,
  Tracking,
  type Waits,
} from './clients/index.ts'
import { ClientConnection } from './connection.ts'
import { consistentMode } from './consistent-mode.ts'
import { emptyBackend } from './empty-backend.ts'
import { Executor, type StoreFactory } from './executor.ts'
import { endMovedSubscriptions, respondToNode, restoreScriptOrigin, systemKeysOn } from './handlers/index.ts'
import {
  type Backend,
  Channels,
  type ConsistentBackend,
  createCounts,
  type Database,
  isReady,
  KeyCount,
  type RedisCounts,
  type Replies,
  Request,
  type SideSession,
  type Storage,
  Turns,
  watchBroken,
} from './requests/index.ts'
import { Session } from './session.ts'
import { Visit } from './visit.ts'

export interface RedisServerOptions extends AdministrationOptions {
  readonly network: Network
  readonly logger?: Logger
  /** The SHA-1 of a byte string, in lowercase hexadecimal. */
  readonly sha1: (bytes: string) => string
  /** The users and their permissions. Without them, all requests are allowed. */
  readonly access?: RedisAccess
  /** Returns a quick reading of the process's memory, by which a script that takes too much is ended. */
  readonly memoryUse?: () => MemoryUse
  /** Returns the CPU time of the process, by which a script is ended whose work is not counted in steps. */
  readonly cpuMs?: () => number
  /** The election timeout of the cluster. A script is ended before it has run that long. */
  readonly electionMs?: number
  /** The memory of the whole process, for INFO. */
  readonly memory?: ServerState['memory']
  /** The limit for the buffers of all clients together. The budget can lower it. */
  readonly heldBytesMax?: number
  /** Where MIGRATE may connect. Default: nowhere. */
  readonly targetRule?: TargetRule
  /** If set, this is the server of the Sentinel port. */
  readonly sentinel?: ServerState['sentinel']
  /** See `ServerState.followed`. By default, the server always calls itself a master. */
  readonly followed?: ServerState['followed']
}

/** A batch that a node has forwarded for one of its clients. That node has checked the login. */
export interface ForwardedRequests {
  readonly requests: readonly Request[]
  readonly isTransaction: boolean
  readonly user: string | undefined
  readonly watchedKeys?: readonly string[]
  /** Whether a watched key has changed since the client's WATCH. Then nothing runs. */
  readonly isWatchBroken?: () => boolean
}

const heldBytesMaxDefault = 256 * 1024 * 1024
/** How long `keyCount` counts at once. A longer count is finished in later turns. */
const countMsMax = 5
const stepsPerClockRead = 64
const nothing = (): void => undefined
const noStores: StoreFactory = (executor) => executor
const noTargets: TargetRule = async () => ({ problem: 'this server connects to no other' })
const unmeasured: MemoryUse = { usedBytes: 0, freeHeapBytes: Number.POSITIVE_INFINITY }
const noMemory = { usedBytes: 0, residentBytes: 0 }

/** Accepts the connections of clients, and holds the state that they share. */
export class RedisServer {
  readonly counts: RedisCounts = createCounts()
  readonly admin: Administration
  readonly #options: RedisServerOptions
  readonly channels: Channels = new Channels()
  readonly tracking: Tracking
  readonly scripts: Scripts
  readonly #clients = new Set<Client>()
  readonly #listener: ClientListener<ClientConnection>
  /** The state that all clients share. It exists before `open`, because this node may lead for other nodes' clients by then. */
  readonly #server: { -readonly [Name in keyof ServerState]: ServerState[Name] }
  /** The storage of the always-writable database. Undefined until `open`. */
  #storage: Storage | undefined
  #shared: SharedChannels | undefined
  /** The publisher of each mode. The consistent one belongs to the last term in which this node was the leader. */
  readonly #publishers: { alwaysWritable?: Publisher; consistent?: Publisher } = {}
  readonly #upkeep: Upkeep
  readonly #budget: NodeBudget
  readonly #turns: Turns
  readonly #keys: KeyCount
  readonly #stopListening: (() => void) | undefined
  readonly #waits: Waits = new Map()
  #lastId = 0
  #port = 0

  constructor(options: RedisServerOptions) {
    this.#options = options
    const { time, memoryUse = () => unmeasured } = options
    this.#budget = options.budget ?? unlimitedBudget
    const clientCountMax = (): number => this.admin.settings.current.clientCountMax
    this.#listener = new ClientListener(time, this.#budget, {
      get connectionCountMax() {
        return clientCountMax()
      },
      bufferedBytesMax: options.heldBytesMax ?? heldBytesMaxDefault,
      stopGraceMs: 0,
      bufferedBytes: (client) => client.measure(),
      evict: (client) => {
        this.counts.connectionsOverfull++
        client.close()
      },
      close: (client) => client.close(),
    })
    this.#turns = new Turns(time, () => this.#beginSteps())
    this.admin = new Administration(options, this.counts, (request) =>
      this.#storage === undefined ? [] : this.#turns.run(() => respondToNode(this.#server, request)),
    )
    this.admin.settings.onChange(() => void this.#upkeep.evict())
    const keyCountMax = (): number => this.admin.settings.current.trackingKeysMax
    this.tracking = new Tracking({
      budget: this.#budget,
      turns: this.#turns,
      keyCountMax,
      begun: () => this.#upkeep.expireSoon(),
    })
    this.admin.settings.onChange(() => {
      this.#upkeep.expireSoon()
      if (this.tracking.table.keyCount > 0) void this.#turns.run(() => this.tracking.evict())
    })
    this.#stopListening = options.access?.onChange?.(() => {
      if (this.#clients.size > 0) void this.#turns.run(() => closeForbiddenListeners(this.#clients))
    })
    this.admin.removed = (mode, database, key, why, fields) => {
      this.tracking.writer?.removed.push(key)
      this.#publishers[mode]?.removed(database, key, why, fields)
    }
    this.#keys = new KeyCount(
      () => this.#countKeys(),
      () => time.monotonicMs(),
    )
    const random = new SeededRandom(Math.floor(time.wallMs()))
    this.scripts = new Scripts({
      random: () => random.unit(),
      monotonicMs: () => time.monotonicMs(),
      memoryUse,
      version: () => this.#version(),
      sha1: options.sha1,
      budget: this.#budget,
      cpuMs: options.cpuMs ?? (() => 0),
      electionMs: options.electionMs,
      log: () => undefined,
    })
    this.#server = this.#sharedState()
    this.#upkeep = new Upkeep(this.#server)
  }

  #sharedState(): ServerState {
    const { time, network, targetRule = noTargets, memory = () => noMemory } = this.#options
    return {
      ...this.#partsOn(emptyBackend(), noStores),
      isTooMuch: (bytes) => this.#isTooMuch(bytes),
      consistent: undefined,
      firstConsistent: 1,
      sentinel: this.#options.sentinel,
      followed: () => this.#options.followed?.(),
      turns: this.#turns,
      replyWriter: new ReplyWriter(),
      budget: this.#budget,
      channels: this.channels,
      tracking: this.tracking,
      scripts: this.scripts,
      clients: this.#clients,
      counts: this.counts,
      startedMs: time.wallMs(),
      targets: { network, time, rule: targetRule },
      openSideSession: (client) => this.#openSideSession(client),
      nowMs: () => time.wallMs(),
      admin: this.admin,
      port: () => this.#port,
      redisVersion: () => this.#version(),
      unblock: (id, reply) => {
        const end = this.#waits.get(id)
        end?.(reply)
        return end !== undefined
      },
      memory,
    }
  }

  get state(): ServerState {
    return this.#server
  }

  #isTooMuch(bytes: number): boolean {
    return isTooMuchWritten(bytes, (usual) => this.#budget.bufferBytesMax(usual))
  }

  #version(): string {
    // The Sentinel port reports the version of the consistent databases, because it sends clients to their leader.
    return redisVersions[this.#options.sentinel === undefined ? modeAt(this.#server, 0).name : 'consistent']
  }

  /** The current number of keys, or the previous one if the count takes long. */
  keyCount(): number {
    const { time } = this.#options
    const [steps, endMs] = [this.#keys.read(), time.monotonicMs() + countMsMax]
    for (let count = 1; steps.next().done !== true; count++) {
      if (count % stepsPerClockRead !== 0 || time.monotonicMs() < endMs) continue
      void this.#turns.run(() => steps)
      break
    }
    return this.#keys.latest
  }

  *#countKeys(): Steps<number> {
    const count = yield* stepsOf(this.#server.local.databaseOf(0).start(new Request(['DBSIZE'])))
    return typeof count === 'number' ? count : 0
  }

  /**
   * Called when work with steps begins: opens a storage transaction, and tells the budget. Returns the function that ends both.
   */
  #beginSteps(): () => void {
    const release = this.#storage?.hold() ?? nothing
    const watch = this.#budget.watchWork?.()
    return () => {
      release()
      watch?.end()
    }
  }

  /** Serves these databases too. Call it before `open`. */
  attach(consistent: ConsistentDatabases): void {
    this.#server.consistent = consistent
  }

  /** Serves database 0 from the attached databases too, from now on. */
  convert(): void {
    this.#server.firstConsistent = 0
  }

  /** Counts and orders subscriptions across nodes. Call it before `open`, and before the consistent databases start. */
  shareChannels(shared: SharedChannels): void {
    this.#shared = shared
  }

  /** Serves this data from now on. Until then, clients get `LOADING`. */
  open(backend: Backend, storeFor: StoreFactory = noStores): void {
    const { storage } = backend
    const { local } = Object.assign(this.#server, this.#partsOn(backend, storeFor))
    this.#publishers.alwaysWritable = local.publisher
    storage.followStalls(() => {
      for (const client of this.#listener.clients()) client.giveUpWaiting()
    })
    this.#upkeep.start(storage, this.#options.access?.lease)
    this.#storage = storage
  }

  #partsOn(
    { database, storage, peers }: Backend,
    storeFor: StoreFactory,
  ): Pick<ServerState, 'local' | 'modes'> {
    const databaseOf = (): Database => this.tracking.noticingFlushes(database)
    const local = this.engineOn({ databaseOf, watch: () => storage.watch(), peers })
    const consistent = consistentMode(() => this.#shared?.hasReplica === true)
    const alwaysWritable = alwaysWritableMode(local, storage, storeFor, this.admin)
    return { local, modes: { consistent, alwaysWritable } }
  }

  /**
   * Returns a proxy client: a client without a connection here. It acts for a client of another node, which has checked the
   * login, or for this node itself.
   */
  proxyClient(id: number, remote: string, login: Login): Client {
    return new Client(this.#server, { id, remote, push: nothing, close: nothing, measure: () => true }, login)
  }

  /** Returns the identity of a client of another node, which has checked the login. With `isInternal`, everything is allowed. */
  loginOf(user: string | undefined, isInternal = false): Login {
    return Login.forwarded(isInternal ? undefined : this.#options.access, user)
  }

  /** Returns an engine on these databases. The caller must report changed keys to the engine's `changed`. */
  engineOn(
    backend: Omit<ConsistentBackend, 'announce'> &
      Partial<ConsistentBackend & Pick<Engine, 'writtenBytes' | 'slotKeys' | 'search'>>,
  ): Engine {
    const { watch, peers, announce, slotKeys, search, writtenBytes = () => 0 } = backend
    const { channels } = this
    const eventSetting = (): string => this.admin.settings.current.keyspaceEvents
    const isTooMuch = (bytes: number): boolean => this.#isTooMuch(bytes)
    const publisher = new Publisher({
      channels,
      peers,
      announce,
      shared: this.#shared,
      eventSetting,
      isTooMuch,
    })
    if (announce !== undefined) this.#publishers.consistent = publisher
    const databases: Database[] = []
    const databaseOf = (number: number): Database => {
      databases[number] ??= publisher.observe(backend.databaseOf(number), number, backend.databaseOf)
      return databases[number]
    }
    const blocking = new Blocking(this.#options.time, databaseOf, this.#waits)
    const system = announce && systemKeysOn(databaseOf(systemDatabase))
    const changed = (database: number, key: Text | undefined): void => {
      if (database === systemDatabase) system?.storedHashes.clear()
      else blocking.changed(database, key)
    }
    return {
      databaseOf,
      watch,
      peers,
      changed,
      system,
      announce,
      slotKeys,
      search,
      writtenBytes,
      publisher,
      blocking,
    }
  }

  /** Opens a further session for a client. It has an id of its own, because the leader keeps watches by client id. */
  #openSideSession({ link: { remote }, login, databaseNumber, name }: Client): SideSession {
    const client = this.proxyClient(this.admin.uniqueId(++this.#lastId), remote, login)
    client.databaseNumber = databaseNumber
    client.name = name
    client.isSideSession = true
    return new Session(client)
  }

  /** Opens a session for the web console, which has authenticated `user`. The data must be open. */
  visit(user: string | undefined): Visit {
    const client = this.proxyClient(this.admin.uniqueId(++this.#lastId), '', this.loginOf(user))
    return new Visit(new Session(client))
  }

  /**
   * Runs a forwarded batch in a session of its own, with the permissions of its user.
   * Send the reply only when the data is durable.
   */
  async runForwarded(forwarded: ForwardedRequests, storeFor: StoreFactory): Promise<Reply> {
    const { user, requests, isTransaction, watchedKeys = [], isWatchBroken } = forwarded
    const client = this.proxyClient(0, '', this.loginOf(user))
    const store = storeFor(new Executor(client))
    const session = new Session(client, { alwaysWritable: new ReplicaRoute(client, store) })
    for (const request of requests) restoreScriptOrigin(client.login, request)
    const all = isTransaction
      ? [Request.derived(['MULTI']), ...requests, Request.derived(['EXEC'])]
      : requests
    try {
      // EXEC may still wait after `isWatchBroken` was asked, so this session needs a watch of its own to see later changes.
      if (watchedKeys.length > 0) await this.#turns.run(() => store.watch(watchedKeys))
      let replies: Replies = []
      for (const [at, request] of all.entries()) {
        const isLast = at === all.length - 1
        replies = this.#turns.run<Replies>(() =>
          isLast && isWatchBroken?.() ? [watchBroken] : session.run(request),
        )
        if (!isReady(replies)) replies = await replies
      }
      return replies[0] ?? null
    } finally {
      session.end()
      store.unwatch()
    }
  }

  /** Delivers a message from another node to the subscribers here. */
  deliver(channel: string, text: string, isSharded = false): void {
    if (this.channels.hasSubscribers)
      void this.#turns.run(() => this.channels.publish({ channel, text, isSharded }))
  }

  /** Ends the subscriptions to shard channels whose messages no longer come to this node. Clients then look for their slots. */
  endShardSubscriptions(hasMoved: (channel: string) => boolean): void {
    if (this.channels.nameCount('shardChannels') === 0) return
    void this.#turns.run(() => endMovedSubscriptions(this.#clients, hasMoved))
  }

  /**
   * Closes the subscribers of the consistent databases after this node has missed messages. Redis clients learn of a gap only by
   * losing their connection.
   */
  dropConsistentSubscribers(): void {
    for (const client of [...this.#clients])
      if (client.mode.isClusterWide && client.subscriptions.count > 0) client.link.close()
  }

  /** Accepts clients at an address, which may have a `network` of its own. Errors: `address-in-use`, `address-invalid`. */
  async listen(address: Address, network: Network = this.#options.network): Promise<Listener> {
    let local = ''
    const listener = await this.#listener.listen<Connection>({
      bind: (accept) =>
        network.listen(address, (connection) => {
          if (this.#storage === undefined)
            this.#refuse(connection, 'LOADING Redis is loading the dataset in memory')
          else accept(connection)
        }),
      open: (connection, onClosed) => this.#accept(connection, local, onClosed),
      refuse: (connection) => this.#refuse(connection, 'ERR max number of clients reached'),
    })
    local = `${listener.address.host}:${listener.address.port}`
    this.#port ||= listener.address.port
    return listener
  }

  stop(): Promise<void> {
    this.admin.stop()
    this.#stopListening?.()
    this.#upkeep.stop()
    return this.#listener.stop()
  }

  #accept(connection: Connection, local: string, onClosed: () => void): ClientConnection {
    const { access, logger = silentLogger } = this.#options
    const accepted: ClientConnection = new ClientConnection({
      server: this.#server,
      storage: present(this.#storage, 'the data is open'),
      connection,
      access,
      logger,
      grown: () => {
        this.#listener.noteBuffered(accepted)
        if (this.counts.heldBytes > this.#listener.bufferedBytesMax) this.#listener.enforceBudget()
      },
      hasSpareMemory: () => this.counts.heldBytes < this.#listener.bufferedBytesMax / 4,
      id: this.admin.uniqueId(++this.#lastId),
      local,
      closed: () => {
        this.counts.connections--
        this.#clients.delete(accepted.client)
        onClosed()
      },
    })
    this.counts.connections++
    this.counts.connectionsAccepted++
    this.#clients.add(accepted.client)
    return accepted
  }

  #refuse(connection: Connection, error: string): void {
    this.counts.connectionsRefused++
    connection.setHandlers({ onData: nothing, onDrain: nothing, onClose: nothing })
    connection.write(bytesFromLatin1(writeReply({ error }, 2)))
    connection.end()
  }
}
