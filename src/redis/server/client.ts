import type { NodeBudget } from '../../base/io/index.ts'
import type { NodeId, Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { mayGrow, type Watch } from '../commands/index.ts'
import type { Scripts } from '../scripting/index.ts'
import type { Blocking } from './blocking.ts'
import { type Channels, type Message, type Subscriber, Subscriptions } from './channels.ts'
import type { CommandInfo } from './command-table.ts'
import type { RedisCounts } from './counts.ts'
import type { Login } from './login.ts'
import { Request } from './request.ts'
import type { ConsistentBackend, ConsistentStore, Database, Peers } from './store.ts'
import type { Turns } from './turns.ts'

/** The consistent databases of a node. */
export interface ConsistentDatabases {
  isConsistent(databaseNumber: number): boolean
  storeFor(client: Client): ConsistentStore
}

/** The state that all clients of a node share. Connections have one on database 0, stand-ins one on the consistent databases. */
export interface ServerState {
  databaseOf(number: number): Database
  watch(): Watch
  readonly peers: Peers
  /** Undefined unless commands run on the consistent databases here. */
  readonly announce: ConsistentBackend['announce'] | undefined
  /** Undefined: there is only the always-writable database 0. */
  readonly consistent: ConsistentDatabases | undefined
  readonly turns: Turns
  readonly budget: NodeBudget
  readonly channels: Channels
  readonly scripts: Scripts
  readonly blocking: Blocking
  readonly clients: ReadonlySet<Client>
  readonly counts: RedisCounts
  readonly startedMs: number
  nowMs(): number
  keyCount(): Steps<number>
  /** The memory of the whole process. */
  memory(): { readonly usedBytes: number; readonly residentBytes: number }
}

/** The connection of a client, as commands see it. */
export interface Link {
  readonly id: number
  readonly remote: string
  /** Sends a message that answers no request. */
  push(reply: Reply): void
  close(): void
  /** Accounts for the memory of the client now. Returns false if the connection is closed, perhaps for this reason. */
  measure(): boolean
  /** The node of a stand-in's client. */
  readonly node?: NodeId
  /** That node is out of reach, so an element that it pops would be lost. */
  isCutOff?(): boolean
  /** A blocked client has got an element. It is called in the task that has popped it. */
  served?(reply: Reply): void
}

/** The context of one execution of a command. */
export interface Call {
  readonly client: Client
  readonly database: Database
  /** Nothing blocks in a transaction. */
  readonly isInTransaction: boolean
  /** The effects may be discarded. */
  readonly isDryRun: boolean
  /** Collects published messages until their script or dry run commits. Undefined: they are delivered at once. */
  readonly outbox: Message[] | undefined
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
  readonly connectedMs: number
  readonly subscriptions: Subscriptions
  version: 2 | 3 = 2
  databaseNumber = 0
  /** After READONLY, reads of a consistent database may run on this node's replica. */
  isReadOnly = false
  name = ''
  library = { name: '', version: '' }
  lastCommand: CommandInfo | undefined
  /** The connection closes after the reply. */
  isEnding = false
  hasLeft = false
  /** Made on first use: most stand-ins never block. */
  #gone: AbortController | undefined

  constructor(server: ServerState, link: Link, login: Login) {
    this.server = server
    this.link = link
    this.login = login
    this.connectedMs = server.nowMs()
    this.subscriptions = new Subscriptions(server.channels, this)
  }

  /** The selected database is a consistent one. */
  get isConsistent(): boolean {
    return this.server.consistent?.isConsistent(this.databaseNumber) === true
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

  /** The error for a request that can add data while the node is short of memory or disk space. */
  shortageFor(args: readonly string[]): { readonly error: string } | undefined {
    const shortage = this.server.budget.shortage('redis')
    return shortage?.isRefused === true && mayGrow(args) ? shortages[shortage.resource] : undefined
  }

  deliver({ channel, text }: Message, pattern: string | undefined): void {
    const subscription = pattern === undefined ? ['SUBSCRIBE', channel] : ['PSUBSCRIBE', pattern]
    const push = pattern === undefined ? ['message', channel, text] : ['pmessage', pattern, channel, text]
    if (this.login.refusalOf(new Request(subscription)) === undefined) this.link.push({ push })
    else this.link.close()
  }
}
