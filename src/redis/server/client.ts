import type { NodeBudget } from '../../base/io/index.ts'
import type { Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { mayGrow } from '../commands/index.ts'
import type { Scripts } from '../scripting/index.ts'
import type { Blocking } from './blocking.ts'
import { type Channels, type Message, type Subscriber, Subscriptions } from './channels.ts'
import type { CommandInfo } from './command-table.ts'
import type { RedisCounts } from './counts.ts'
import type { Login } from './login.ts'
import { Request } from './request.ts'
import type { Backend, Database } from './store.ts'
import type { Turns } from './turns.ts'

/** The state that all clients of a node share. */
export interface ServerState extends Backend {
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
  name = ''
  library = { name: '', version: '' }
  lastCommand: CommandInfo | undefined
  /** The connection closes after the reply. */
  isEnding = false
  readonly #gone = new AbortController()

  constructor(server: ServerState, link: Link, login: Login) {
    this.server = server
    this.link = link
    this.login = login
    this.connectedMs = server.nowMs()
    this.subscriptions = new Subscriptions(server.channels, this)
  }

  /** Aborts when the client will read no further reply. */
  get gone(): AbortSignal {
    return this.#gone.signal
  }

  /** Unblocks the client before its connection has closed, so that it pops nothing that another client could get. */
  leave(): void {
    this.#gone.abort()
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
