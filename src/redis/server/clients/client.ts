import type { NodeBudget } from '../../../base/io/index.ts'
import type { WriteGuard } from '../../../base/outages/index.ts'
import type { Text } from '../../../base/util/index.ts'
import type { Administration, MemoryLimit, ModeName } from '../../admin-state/index.ts'
import type { Reply, ReplyWriter, RequestReader } from '../../codec/index.ts'
import { mayGrow, type Watch } from '../../commands/index.ts'
import type { FrozenDataset } from '../../dataset/index.ts'
import { systemDatabase } from '../../dataset/index.ts'
import type { Scripts, SystemKeys } from '../../scripting/index.ts'
import type { SentinelView } from '../../sentinel/index.ts'
import type { Endpoint } from '../../slots/index.ts'
import type { Login } from '../access/index.ts'
import {
  type Channels,
  type CommandInfo,
  type ConsistentBackend,
  type ConsistentStore,
  type Database,
  type Message,
  type Peers,
  type RedisCounts,
  Request,
  type Route,
  type Sharding,
  type SideSession,
  type SlotKeys,
  type Subscriber,
  Subscriptions,
  type Turns,
} from '../requests/index.ts'
import type { Blocking } from './blocking.ts'
import { ClientStatus, type LinkDescription } from './client-status.ts'
import type { TargetOptions } from './migrate-target.ts'
import type { Publisher } from './publisher.ts'
import type { SearchBackend } from './search-backend.ts'
import type { Tracking } from './tracking.ts'

/** What depends on how a database is replicated. The consistent mode lacks the optional methods, so it never pays for a call. */
export interface Mode {
  readonly name: ModeName
  /** Whether a leader runs all requests with a majority. It also keeps the scripts, and checks the memory. */
  readonly hasLeader: boolean
  /** Whether clients see the cluster as one Redis: administration covers all nodes, and messages have one order. */
  readonly isClusterWide: boolean
  /** Whether a script may call commands that would wait. They reply at once. */
  readonly allowsWaitsInScripts: boolean
  /** Whether a string can have concurrent versions. */
  readonly hasVersions: boolean
  routeFor(client: Client): Route
  /** Whether this node has a replica of all keys. */
  hasAllKeys(): boolean
  /** False if this node would hear too late of a change of the key, although it has a replica. */
  mayCache?(key: string): boolean
  /** Whether a watch can overlook a write. */
  mayMissWrites?(): boolean
  /** Returns an OOM error with advice, if there is any. */
  memoryAdvice?(): { readonly error: string } | undefined
  prefetch?(reader: RequestReader<Text>): void
  /** Resolves when the replies so far may leave. */
  settled?(): Promise<void>
}

/** The consistent databases and the code of their function libraries, at one moment. */
export interface Frozen {
  readonly keys: FrozenDataset
  readonly libraries: readonly string[]
}

/** The consistent databases of a node. */
export interface ConsistentDatabases {
  /** Set only for the server of the sharded database. */
  readonly sharding?: Sharding
  /**
   * Whether the leader refuses writes for `maxmemory`. `seemsFull` is the last report, which only a node without a replica gets.
   * `isFull` asks the leader again.
   */
  readonly leaderMemory?: { readonly seemsFull: boolean; isFull(): Promise<boolean> }
  storeFor(client: Client): ConsistentStore
  /**
   * Resolves with a frozen view of the databases, or undefined if no client has used them. The caller closes its `keys`. It may
   * reject with a QuorateError.
   */
  freeze(): Promise<Frozen | undefined>
  /** Runs requests for this node itself, with all permissions. With `isTransaction`, there is one reply, a list. */
  run?(
    databaseNumber: number,
    requests: readonly (readonly string[])[],
    isTransaction?: boolean,
  ): Promise<readonly Reply[]>
}

/** This node's knowledge of the master. */
export interface Sentinel {
  readonly view: SentinelView
  /** Returns the current view. During an election, it waits and resolves with the view after it. */
  settled(): SentinelView | Promise<SentinelView>
}

/** The databases of one replication mode, as this node runs commands on them. A leader has one for each of its terms. */
export interface Engine {
  databaseOf(number: number): Database
  watch(): Watch
  readonly peers: Peers
  /** Call it for each change of a key. Without a key, the whole database has changed. */
  changed(database: number, key: Text | undefined): void
  /** Only a leader of consistent databases has these three. */
  readonly system: SystemKeys | undefined
  readonly announce: ConsistentBackend['announce'] | undefined
  readonly slotKeys: SlotKeys | undefined
  /** Undefined for the always-writable database. */
  readonly search: SearchBackend | undefined
  /** Returns the bytes that wait for the log of the consistent databases. Within a task, the number never falls. */
  writtenBytes(): number
  readonly publisher: Publisher
  readonly blocking: Blocking
}

/** The state that all clients of a node share. */
export interface ServerState {
  /** The engine of what needs no leader: the always-writable database 0, and the commands about a connection. */
  readonly local: Engine
  /** Whether this many bytes are more than one transaction may write. */
  isTooMuch(bytes: number): boolean
  /** The consistent databases. Undefined if there is only the always-writable database 0. */
  readonly consistent: ConsistentDatabases | undefined
  /** The lowest number of a consistent database. It falls from 1 to 0 with a conversion, and never rises. */
  readonly firstConsistent: number
  readonly modes: Readonly<Record<ModeName, Mode>>
  /** Set only for the server of the Sentinel port. */
  readonly sentinel: Sentinel | undefined
  /** Returns the master if this node should present itself as a replica. The node accepts writes all the same. */
  followed(): Endpoint | undefined
  readonly admin: Administration
  readonly turns: Turns
  /** The writer that all pipelines share. Only the pipeline that has its turn uses it. */
  readonly replyWriter: ReplyWriter
  readonly budget: NodeBudget
  readonly channels: Channels
  readonly tracking: Tracking
  readonly scripts: Scripts
  readonly clients: ReadonlySet<Client>
  readonly counts: RedisCounts
  readonly startedMs: number
  /** How MIGRATE connects to its targets. */
  readonly targets: TargetOptions
  openSideSession(client: Client): SideSession
  nowMs(): number
  /** The version that this node reports to its clients. */
  redisVersion(): string
  /** The first port at which clients connect, or 0. */
  port(): number
  /** Ends the wait of the client with this id, by default as its timeout would. Returns false if it is not blocked here. */
  unblock(id: number, reply: Reply | undefined): boolean
  /** The memory of the whole process. */
  memory(): { readonly usedBytes: number; readonly residentBytes: number }
}

/** Answers requests before their turn, while a script runs. `replyTo` returns undefined if the request must wait. */
export interface EarlyReplier {
  replyTo(client: Client, request: Request): Reply | undefined
}

/** The connection of a client, as commands see it. */
export interface Link {
  readonly id: number
  readonly remote: string
  /** Sends a message that answers no request. Unless it is urgent, it follows the replies that are being computed. */
  push(reply: Reply, isUrgent?: boolean): void
  close(): void
  /** Accounts for the memory of the client now. Returns false if the connection is closed, perhaps for this reason. */
  measure(): boolean
  /** Returns the state of the connection. A proxy client lacks this method and the next two. */
  describe?(): LinkDescription
  /** Sends bytes as fast as the client reads them. If `chunks` fails, the connection closes. */
  stream?(chunks: AsyncIterable<string>): Promise<void>
  /** Replies to the requests that wait for their turn, as far as the script allows it. */
  replyDuring?(script: EarlyReplier): void
}

const shortages = {
  memory: { error: "OOM command not allowed when used memory > 'maxmemory'." },
  disk: {
    error: 'MISCONF The disk is nearly full. Commands that add data are refused; reads and deletes work.',
  },
}

/** The state of one client that commands read and change. */
export class Client implements Subscriber {
  readonly server: ServerState
  readonly link: Link
  readonly login: Login
  /** The routing of the sharded database. Undefined for a client of any other database. */
  readonly sharding: Sharding | undefined
  readonly connectedMs: number
  readonly subscriptions: Subscriptions
  readonly status: ClientStatus
  version: 2 | 3 = 2
  databaseNumber = 0
  /** After READONLY, reads of a consistent database may run on this node's replica. */
  isReadOnly = false
  /** Whether the client tracks keys with NOLOOP, and so wants no invalidations for its own writes. */
  isNoLoop = false
  /** Whether the client tracks the keys that its scripts read. */
  tracksScripts = false
  /** Whether code in this process reads the client's replies, so that they must not be `encoded`. */
  isSideSession = false
  /** Whether the client is the node itself, which needs no permission. */
  isInternal = false
  /** If true, the client gets no redirects in the sharded database, and its commands without keys cover all slots. */
  reachesAllSlots = false
  name = ''
  library = { name: '', version: '' }
  lastCommand: CommandInfo | undefined
  /** If true, the connection closes after the reply. */
  isEnding = false
  hasLeft = false
  /** Decides whether a delayed write may still start. Only a client with a connection has one. */
  guard: WriteGuard | undefined
  /** The source of `gone`. It is created on first use, because most clients never block. */
  #gone: AbortController | undefined
  #taskWithRoom = -1

  constructor(server: ServerState, link: Link, login: Login) {
    this.server = server
    this.link = link
    this.login = login
    this.sharding = server.consistent?.sharding
    this.status = new ClientStatus(server.admin.options.time.monotonicMs())
    this.connectedMs = server.nowMs()
    this.subscriptions = new Subscriptions(server.channels, this)
  }

  /** The mode of the selected database. It can change during any wait. */
  get mode(): Mode {
    return modeAt(this.server, this.databaseNumber)
  }

  /** Aborts when the client will read no further reply. */
  get gone(): AbortSignal {
    this.#gone ??= new AbortController()
    if (this.hasLeft) this.#gone.abort()
    return this.#gone.signal
  }

  /** Unblocks the client before its connection has closed, so that it pops nothing that another client could get. */
  leave(): void {
    this.hasLeft = true
    this.#gone?.abort()
  }

  /** The limit of the selected database. The system database has none. */
  get memoryLimit(): MemoryLimit | undefined {
    return this.databaseNumber === systemDatabase ? undefined : this.server.admin.limits[this.mode.name]
  }

  /** Returns the memory limit if keys must be evicted before these requests run. Scripts count, as they cannot evict later. */
  evictionBefore(requests: readonly Request[]): MemoryLimit | undefined {
    const limit = requests.some(needsRoom) ? this.memoryLimit : undefined
    limit?.measure(this.server.turns.taskCount)
    return limit?.isDue() ? limit : undefined
  }

  /** True only if `evictionBefore` and `shortageFor` would find nothing. */
  hasRoom(): boolean {
    const limit = this.memoryLimit
    limit?.measure(this.server.turns.taskCount)
    return this.#nodeShortage() === undefined && limit?.hasRoom() !== false
  }

  /**
   * Returns the node's shortage of memory or disk space, if any. Asking the budget reads the clock, so a result of none is cached
   * for the rest of the task.
   */
  #nodeShortage(): ReturnType<NodeBudget['shortage']> {
    const { budget, turns } = this.server
    const shortage = turns.taskCount === this.#taskWithRoom ? undefined : budget.shortage('redis')
    if (shortage === undefined) this.#taskWithRoom = turns.taskCount
    return shortage
  }

  /** Returns the error for a request that can add data, if disk space is short, or memory is short and nothing can be evicted. */
  shortageFor(args: readonly string[]): { readonly error: string } | undefined {
    const shortage = this.#nodeShortage()
    const limit = this.memoryLimit
    const resource = shortage?.isRefused === true ? shortage.resource : undefined
    if ((resource === undefined && limit?.isExceeded() !== true) || !mayGrow(args)) return undefined
    if (resource === 'disk') return shortages.disk
    return limit?.canEvict() === true ? undefined : (this.mode.memoryAdvice?.() ?? shortages.memory)
  }

  /** Whether the request can add data, and this node has heard that its leader has no room. */
  mayLackRoomAtLeader(args: readonly string[]): boolean {
    return this.server.consistent?.leaderMemory?.seemsFull === true && this.mode.hasLeader && mayGrow(args)
  }

  /** Asks the leader, and resolves with the OOM error if it has no room now. */
  async shortageAtLeader(): Promise<Reply | undefined> {
    return (await this.server.consistent?.leaderMemory?.isFull()) === true ? shortages.memory : undefined
  }

  /** Whether its user may still get the messages of a subscription. */
  mayHear(command: 'SUBSCRIBE' | 'PSUBSCRIBE', name: string): boolean {
    return this.login.refusalOf(Request.derived([command, name])) === undefined
  }

  deliver({ channel, text, isSharded }: Message, pattern: string | undefined): void {
    const isAllowed = this.mayHear(pattern === undefined ? 'SUBSCRIBE' : 'PSUBSCRIBE', pattern ?? channel)
    const type = isSharded ? 'smessage' : 'message'
    const push = pattern === undefined ? [type, channel, text] : ['pmessage', pattern, channel, text]
    if (isAllowed) this.link.push({ push })
    else this.link.close()
  }
}

export function modeAt({ modes, firstConsistent }: ServerState, databaseNumber: number): Mode {
  return databaseNumber < firstConsistent ? modes.alwaysWritable : modes.consistent
}

function needsRoom({ command: { access, kind } }: Request): boolean {
  return access === 'write' || (kind === 'script' && access !== 'read')
}
