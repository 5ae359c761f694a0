import type { NodeBudget } from '../../base/io/index.ts'
import { eachInSteps, finish, isSteps, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { findCommand, mayGrow, requestProblem, type Watch } from '../commands/index.ts'
import type { Scripts } from '../scripting/index.ts'
import type { Blocking } from './blocking.ts'
import { type Channels, type Message, type Subscriber, Subscriptions } from './channels.ts'
import { type ConnectionCommand, ok } from './command.ts'
import { connectionCommands } from './connection-commands.ts'
import { isReady, type Replies, type ServedStore, startOn, type Work } from './contract.ts'
import type { ServerFacts } from './information.ts'
import type { Login } from './login.ts'
import { type RoutedClient, type Routing, withSource } from './routing.ts'
import { Transaction } from './transaction.ts'
import type { Turns } from './turns.ts'

export interface SessionOptions {
  readonly id: number
  /** Address of the client. */
  readonly remote: string
  readonly store: ServedStore
  readonly turns: Turns
  readonly budget: NodeBudget
  readonly channels: Channels
  readonly scripts: Scripts
  readonly blocking: Blocking
  /** All sessions, for lists of clients. */
  readonly sessions: ReadonlySet<Session>
  readonly nowMs: () => number
  readonly facts: ServerFacts
  /** Sends something that no request has asked for. */
  readonly push: (reply: Reply) => void
  readonly login: Login
  /** Closes the connection at once. */
  readonly close: () => void
  /** Counts the memory of the client now. Returns false if its connection is closed, perhaps for this reason. */
  readonly measure: () => boolean
  /** Default: this member runs all requests. */
  readonly routingFor?: ((client: RoutedClient) => Routing) | undefined
}

/** Commands that a subscriber may send with version 2 of the protocol: it could not tell other answers from messages. */
const subscriberCommands = /^(P?SUBSCRIBE|P?UNSUBSCRIBE|PING|QUIT|RESET)$/

/** The permissions for more words are checked in steps. */
const checkedAtOnceMax = 256

const aborted: Replies = [{ error: 'EXECABORT Transaction discarded because of previous errors.' }]
const changed: Replies = [{ noList: true }]
const shortages = {
  memory: { error: "OOM command not allowed when used memory > 'maxmemory'." },
  disk: {
    error: 'MISCONF The disk is nearly full. Commands that add data are refused; reads and deletes work.',
  },
}

/** The requests of one connection, and what it remembers between them. */
export class Session implements Subscriber, RoutedClient {
  readonly options: SessionOptions
  readonly connectedMs: number
  version: 2 | 3 = 2
  name = ''
  library = { name: '', version: '' }
  /** The connection closes after the answer. */
  isEnding = false
  /** The commands of a transaction run, with nothing between them. One that would wait for a change answers at once instead. */
  isExecuting = false
  readonly subscriptions: Subscriptions
  /** The first word of the last request, and the same in capital letters. Clients often repeat a command. */
  #lastWord = ''
  #lastName = ''
  #transaction: Transaction | undefined
  #watch: Watch | undefined
  /** Messages that wait until their script has ended, or until a majority has decided about their request. */
  #held: Message[] | undefined
  readonly #gone = new AbortController()
  readonly #routing: Routing | undefined

  constructor(options: SessionOptions) {
    this.options = options
    this.connectedMs = options.nowMs()
    this.subscriptions = new Subscriptions(options.channels, this)
    this.#routing = options.routingFor?.(this)
  }

  /** About how much memory the client makes the session hold. */
  get heldBytes(): number {
    const names = this.name.length + this.library.name.length + this.library.version.length
    const watched = (this.#watch?.heldBytes ?? 0) + (this.#routing?.heldBytes ?? 0)
    return names + watched + this.subscriptions.heldBytes + (this.#transaction?.heldBytes ?? 0)
  }

  /**
   * Runs a request, in a task of `turns`. Most have one answer; subscriptions have one for each channel. A promise may be
   * rejected with a QuorateError. No other request may run before it has settled.
   */
  run(args: readonly string[]): Replies {
    const { login, turns } = this.options
    if (args.length <= checkedAtOnceMax) return this.#runChecked(args, login.refusalOf(args))
    const refusal = turns.run(() => login.check(args))
    if (!(refusal instanceof Promise)) return this.#runChecked(args, refusal)
    return refusal.then((found) => turns.run(() => this.#runChecked(args, found)))
  }

  #runChecked(args: readonly string[], refusal: Reply | undefined): Replies {
    const { store, blocking, turns, login } = this.options
    const arg = args[0] ?? ''
    if (arg !== this.#lastWord) {
      // No command is longer, and the session must not hold megabytes.
      this.#lastWord = arg.length > 32 ? '' : arg
      this.#lastName = this.#lastWord.toUpperCase()
    }
    const name = this.#lastName
    if (refusal !== undefined) {
      // A client whose login has ended must connect again, because most libraries log in only then.
      this.isEnding = login.hasExpired
      return this.#refuse(refusal)
    }
    const shortage = this.shortageFor(args)
    if (shortage !== undefined) {
      // A transaction begins by removing expired keys, and only that may make room.
      store.atOnce(() => undefined)
      return this.#refuse(shortage)
    }
    if (this.version === 2 && this.subscriptions.count > 0 && !subscriberCommands.test(name)) {
      const allowed = '(P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context'
      return [{ error: `ERR Can't execute '${name.toLowerCase()}': only ${allowed}` }]
    }
    if (name === 'EXEC') return requestProblem(args, 1) ?? this.execute()
    if (this.#transaction !== undefined) {
      const runsNow = /^(DISCARD|MULTI|WATCH|QUIT|RESET)$/.test(name)
      return runsNow ? turns.run(() => this.#start(name, args)) : this.#queue(name, args)
    }
    const routed = this.#routing?.run(args)
    if (routed !== undefined) return routed
    if (store.isLocal?.(args) !== true) return this.#withCopies([args], () => this.#start(name, args))
    const work = this.#start(name, args)
    return isSteps(work) || blocking.isDue ? turns.run(() => this.#thenServe(work)) : work
  }

  /** The error for a request that can add data while the node is short of memory or disk space. */
  shortageFor(args: readonly string[]): { readonly error: string } | undefined {
    const shortage = this.options.budget.shortage('redis')
    return shortage?.isRefused === true && mayGrow(args) ? shortages[shortage.resource] : undefined
  }

  #refuse(refusal: Reply): Replies {
    if (this.#transaction !== undefined) this.#transaction.isAborted = true
    return [refusal]
  }

  /** The last request was one of those that are most frequent, and quick. */
  get wasPlain(): boolean {
    return this.#lastName === 'GET' || this.#lastName === 'SET'
  }

  /** In small letters. Undefined unless it is a command: the client can send anything. */
  get lastCommand(): string | undefined {
    const name = this.#lastName
    return connectionCommands.has(name) || findCommand(name) !== undefined ? name.toLowerCase() : undefined
  }

  /** `name` is the first word in capital letters. */
  #start(name: string, args: readonly string[]): Work {
    const own = connectionCommands.get(name)
    if (own === undefined) return startOn(this.options.store, args)
    return requestProblem(args, own.arity) ?? own.run(this, args.slice(1))
  }

  *#thenServe(work: Work): Steps<Replies> {
    const { blocking } = this.options
    const answers = isSteps(work) ? yield* work : work
    if (blocking.isDue) yield* blocking.serve()
    return answers
  }

  #withCopies(requests: readonly (readonly string[])[], start: () => Work): Replies {
    const { store, turns, scripts } = this.options
    /** A request can be tried several times, and the messages of one trial count. */
    const messages = new Map<readonly Reply[], readonly Message[]>()
    const run = (): Work => {
      if (store.isSpeculating !== true) return this.#thenServe(start())
      const [answers, held] = this.#collect(() => scripts.together(() => finish(start())))
      if (isReady(answers)) messages.set(answers, held)
      return answers
    }
    const answers = store.withCopies?.(requests, run, (work) => turns.run(work)) ?? turns.run(run)
    if (isReady(answers)) return answers
    return answers.then(async (decided) => {
      for (const message of messages.get(decided) ?? []) await turns.run(() => this.#publishNow(message))
      return decided
    })
  }

  /**
   * Returns how many subscriptions of this member get the message, as nodes of Redis Cluster do. On trial that is none: a change
   * must be there when somebody hears of it.
   */
  *publish(message: Message): Steps<number> {
    const { store, channels } = this.options
    if (this.#held === undefined) return yield* this.#publishNow(message)
    this.#held.push(message)
    return store.isSpeculating === true ? 0 : yield* channels.reach(message.channel)
  }

  /** Messages that `run` publishes leave when it returns, and not at all if it throws. */
  holdMessages<Result>(run: () => Result): Result {
    const [result, held] = this.#collect(run)
    for (const message of held) finish(this.publish(message))
    return result
  }

  #collect<Result>(run: () => Result): [Result, readonly Message[]] {
    const [outer, held] = [this.#held, []]
    this.#held = held
    try {
      return [run(), held]
    } finally {
      this.#held = outer
    }
  }

  #publishNow(message: Message): Steps<number> {
    const { store, channels } = this.options
    store.publish?.(message.channel, message.text)
    return channels.publish(message)
  }

  /** The command about the connection or the server with this name. */
  ownCommand(name: string): ConnectionCommand | undefined {
    return connectionCommands.get(name.toUpperCase())
  }

  #queue(name: string, args: readonly string[]): Replies {
    const problem = requestProblem(args, connectionCommands.get(name)?.arity)
    if (problem !== undefined) return this.#refuse(problem[0])
    this.#transaction?.add(args)
    return [{ status: 'QUEUED' }]
  }

  begin(): Reply {
    if (this.#transaction !== undefined) return { error: 'ERR MULTI calls can not be nested' }
    this.#transaction = new Transaction()
    return ok
  }

  discard(): Reply {
    if (this.#transaction === undefined) return { error: 'ERR DISCARD without MULTI' }
    this.#transaction = undefined
    this.unwatch()
    return ok
  }

  execute(): Replies {
    const [transaction, watch] = [this.#transaction, this.#watch]
    if (transaction === undefined) return [{ error: 'ERR EXEC without MULTI' }]
    const { requests } = transaction
    const answers =
      this.#refusalOfTransaction(transaction) ??
      this.#routing?.execute(requests, watch !== undefined) ??
      this.#withCopies(requests, () => this.#executeAll(transaction, watch))
    // Until then, the keys are watched and the memory counts.
    if (!isReady(answers)) return answers.finally(() => this.discard())
    this.discard()
    return answers
  }

  #refusalOfTransaction({ isAborted, requests }: Transaction): Replies | undefined {
    if (isAborted) return aborted
    for (const args of requests) {
      const shortage = this.shortageFor(args)
      if (shortage !== undefined)
        return [{ error: `EXECABORT Transaction discarded because of: ${shortage.error}` }]
    }
    return this.#watch?.isBroken === true ? changed : undefined
  }

  /** As in Redis, each command needs its permissions again: they may have ended since it was queued. */
  *#executeAll(transaction: Transaction, watch: Watch | undefined): Steps<Replies> {
    const { store, login } = this.options
    // Other clients may have run while this one waited for other members. A second trial could see its own first one.
    if (watch?.isBroken === true && store.isSpeculating !== true) return changed
    this.isExecuting = true
    try {
      return yield* transaction.execute((args) => {
        const refusal = login.refusalOf(args)
        return refusal === undefined ? this.#start((args[0] ?? '').toUpperCase(), args) : [refusal]
      })
    } finally {
      this.isExecuting = false
    }
  }

  *watch(keys: readonly string[]): Steps<Reply> {
    if (this.#transaction !== undefined) return { error: 'ERR WATCH inside MULTI is not allowed' }
    this.#watch ??= this.options.store.watch()
    yield* eachInSteps(keys, (key) => this.#watch?.add(key))
    return ok
  }

  unwatch(): void {
    const steps = this.#watch?.end()
    if (steps !== undefined) void this.options.turns.run(() => steps)
    this.#watch = undefined
    this.#routing?.unwatch()
  }

  get user(): string | undefined {
    return this.options.login.user
  }

  get isGone(): boolean {
    return this.gone.aborted
  }

  withSource(args: readonly string[]): readonly string[] {
    return withSource(this.options.scripts, args)
  }

  /** Aborts when the client has gone: nobody reads the answer that is being made. */
  get gone(): AbortSignal {
    return this.#gone.signal
  }

  /** The client gets no more answers. What it waits for is for others at once, before the connection has closed. */
  leave(): void {
    this.#gone.abort()
  }

  /** The connection has closed. A transaction that has begun runs to its end, with the permissions of its user. */
  end(): void {
    this.leave()
    if (this.subscriptions.count > 0) void this.options.turns.run(() => this.subscriptions.clear())
    this.unwatch()
  }

  deliver({ channel, text }: Message, pattern: string | undefined): void {
    const { login, close, push } = this.options
    const asked = pattern === undefined ? ['SUBSCRIBE', channel] : ['PSUBSCRIBE', pattern]
    if (login.refusalOf(asked) !== undefined) {
      close()
      return
    }
    push({ push: pattern === undefined ? ['message', channel, text] : ['pmessage', pattern, channel, text] })
  }

  /** As after the connection was opened. */
  *reset(): Steps<Reply> {
    this.#transaction = undefined
    this.unwatch()
    yield* this.subscriptions.clear()
    this.version = 2
    this.name = ''
    this.options.login.end()
    return { status: 'RESET' }
  }
}
