import { requestProblem } from '../redis/index.ts'
import type { Reply } from '../redis-codec/index.ts'
import type { Scripts } from '../redis-scripts/index.ts'
import type { WatchedKeys } from '../shared-store/index.ts'
import type { Blocking } from './blocking.ts'
import type { Channels, Subscriber } from './channels.ts'
import { type ConnectionCommand, connectionCommands } from './connection-commands.ts'
import { type Answers, isReady, type ServedStore } from './contract.ts'
import type { ServerFacts } from './information.ts'
import type { Login } from './login.ts'
import { type RoutedClient, type Routing, withSource } from './routing.ts'

export interface SessionOptions {
  readonly id: number
  /** Address of the client. */
  readonly remote: string
  readonly store: ServedStore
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
  /** Default: this member runs all requests. */
  readonly routingFor?: ((client: RoutedClient) => Routing) | undefined
}

interface Message {
  readonly channel: string
  readonly text: string
}

/** Commands that a subscriber may send with version 2 of the protocol: it could not tell other answers from messages. */
const subscriberCommands = /^(P?SUBSCRIBE|P?UNSUBSCRIBE|PING|QUIT|RESET)$/

const aborted: Answers = [{ error: 'EXECABORT Transaction discarded because of previous errors.' }]
const changed: Answers = [{ noList: true }]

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
  readonly channels: Set<string> = new Set()
  readonly patterns: Set<string> = new Set()
  /** The first word of the last request, and the same in capital letters. Clients often repeat a command. */
  #lastWord = ''
  #lastName = ''
  /** The requests since MULTI. */
  #queued: (readonly string[])[] | undefined
  #isAborted = false
  #watched: WatchedKeys | undefined
  /** Messages of the requests that run on trial, and of earlier trials by their answers: one of them may count. */
  #held: Message[] = []
  readonly #heldWith = new WeakMap<readonly Reply[], readonly Message[]>()
  readonly #gone = new AbortController()
  readonly #routing: Routing | undefined

  constructor(options: SessionOptions) {
    this.options = options
    this.connectedMs = options.nowMs()
    this.#routing = options.routingFor?.(this)
  }

  /**
   * Runs a request. Most have one answer; subscriptions have one for each channel. A promise may be rejected with a QuorateError.
   * No other request may run before it has settled.
   */
  run(words: readonly string[]): Answers {
    const word = words[0] ?? ''
    if (word !== this.#lastWord) this.#lastName = word.toUpperCase()
    this.#lastWord = word
    const name = this.#lastName
    const refusal = this.#refusalOf(words)
    if (refusal !== undefined) return [refusal]
    if (this.version === 2 && this.subscriptionCount > 0 && !subscriberCommands.test(name)) {
      const allowed = '(P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context'
      return [{ error: `ERR Can't execute '${name.toLowerCase()}': only ${allowed}` }]
    }
    if (this.#queued !== undefined && !/^(EXEC|DISCARD|MULTI|WATCH|QUIT|RESET)$/.test(name))
      return [this.#queue(words)]
    if (this.#queued !== undefined || name === 'EXEC') return this.#runNow(name, words)
    const routed = this.#routing?.run(words)
    if (routed !== undefined) return routed
    const { store, blocking } = this.options
    if (store.isLocal?.(words) !== true) return this.#withCopies([words], () => this.#runNow(name, words))
    const answers = this.#runNow(name, words)
    blocking.serve()
    return answers
  }

  get lastCommand(): string {
    return this.#lastName.toLowerCase()
  }

  #withCopies(requests: readonly (readonly string[])[], run: () => Answers): Answers {
    const { store, blocking } = this.options
    const runAndServe = (): Answers => {
      this.#held = []
      const answers = run()
      if (store.isInTrial !== true) blocking.serve()
      else if (isReady(answers)) this.#heldWith.set(answers, this.#held)
      return answers
    }
    const answers = store.withCopies?.(requests, runAndServe) ?? runAndServe()
    if (isReady(answers)) return answers
    return answers.then((decided) => {
      for (const message of this.#heldWith.get(decided) ?? []) this.#publishNow(message)
      return decided
    })
  }

  /**
   * Returns how many subscriptions of this member got the message, as nodes of Redis Cluster do. On trial that is none: a change
   * must be there when somebody hears of it.
   */
  publish(message: Message): number {
    if (this.options.store.isInTrial !== true) return this.#publishNow(message)
    this.#held.push(message)
    return 0
  }

  #publishNow({ channel, text }: Message): number {
    const { store, channels } = this.options
    store.publish?.(channel, text)
    return channels.publish(channel, text)
  }

  /** A client whose login has ended must connect again, because most libraries log in only then. */
  #refusalOf(words: readonly string[]): Reply | undefined {
    const { login } = this.options
    const refusal = login.refusalOf(words)
    if (refusal === undefined) return undefined
    this.isEnding = login.hasEnded
    this.#isAborted = true
    return refusal
  }

  /** `name` is the first word in capital letters. */
  #runNow(name: string, words: readonly string[]): Answers {
    const own = connectionCommands.get(name)
    if (own !== undefined) return requestProblem(words, own.arity) ?? own.run(this, words.slice(1))
    const reply = this.options.store.execute(words)
    return reply instanceof Promise ? reply.then((ready) => [ready]) : [reply]
  }

  /** The command about the connection or the server with this name. */
  ownCommand(name: string): ConnectionCommand | undefined {
    return connectionCommands.get(name.toUpperCase())
  }

  #queue(words: readonly string[]): Reply {
    const own = connectionCommands.get((words[0] ?? '').toUpperCase())
    const problem = requestProblem(words, own?.arity)
    if (problem === undefined) {
      this.#queued?.push(words)
      return { status: 'QUEUED' }
    }
    this.#isAborted = true
    return problem[0] as Reply
  }

  begin(): Reply {
    if (this.#queued !== undefined) return { error: 'ERR MULTI calls can not be nested' }
    this.#queued = []
    this.#isAborted = false
    return { status: 'OK' }
  }

  discard(): Reply {
    if (this.#queued === undefined) return { error: 'ERR DISCARD without MULTI' }
    this.#queued = undefined
    this.unwatch()
    return { status: 'OK' }
  }

  execute(): Answers {
    const queued = this.#queued
    if (queued === undefined) return [{ error: 'ERR EXEC without MULTI' }]
    const refusal = this.#isAborted ? aborted : this.#watched?.isChanged === true ? changed : undefined
    const routed = refusal ?? this.#routing?.execute(queued, this.#watched !== undefined)
    this.#queued = undefined
    this.unwatch()
    return routed ?? this.#withCopies(queued, () => this.#executeAll(queued))
  }

  #executeAll(queued: readonly (readonly string[])[]): Answers {
    const all = this.#withoutWaits(() =>
      queued.map((words) => {
        const refusal = this.options.login.refusalOf(words)
        return refusal === undefined ? this.#runNow((words[0] ?? '').toUpperCase(), words) : [refusal]
      }),
    )
    if (all.every(isReady)) return [all.flat()]
    return Promise.all(all).then((answers) => [answers.flat()])
  }

  #withoutWaits<Result>(run: () => Result): Result {
    this.isExecuting = true
    try {
      return this.options.store.atOnce(run)
    } finally {
      this.isExecuting = false
    }
  }

  watch(keys: readonly string[]): Reply {
    if (this.#queued !== undefined) return { error: 'ERR WATCH inside MULTI is not allowed' }
    this.#watched = this.options.store.watch(keys, this.#watched)
    return { status: 'OK' }
  }

  unwatch(): void {
    this.#watched?.end()
    this.#watched = undefined
    this.#routing?.unwatch()
  }

  get user(): string | undefined {
    return this.options.login.user
  }

  get isGone(): boolean {
    return this.gone.aborted
  }

  withSource(words: readonly string[]): readonly string[] {
    return withSource(this.options.scripts, words)
  }

  /** Aborts when the client has gone: nobody reads the answer that is being made. */
  get gone(): AbortSignal {
    return this.#gone.signal
  }

  /** The client gets no more answers. What it waits for is for others at once, before the connection has closed. */
  leave(): void {
    this.#gone.abort()
  }

  /** The connection has closed. */
  end(): void {
    this.reset()
    this.leave()
  }

  get isInTransaction(): boolean {
    return this.#queued !== undefined
  }

  get subscriptionCount(): number {
    return this.channels.size + this.patterns.size
  }

  deliver(channel: string, message: string, pattern: string | undefined): void {
    const { login, close, push } = this.options
    const asked = pattern === undefined ? ['SUBSCRIBE', channel] : ['PSUBSCRIBE', pattern]
    if (login.refusalOf(asked) !== undefined) {
      close()
      return
    }
    const parts =
      pattern === undefined ? ['message', channel, message] : ['pmessage', pattern, channel, message]
    push({ push: parts })
  }

  /** As after the connection was opened. */
  reset(): void {
    this.#queued = undefined
    this.unwatch()
    for (const name of this.channels) this.options.channels.unsubscribe(this, name, false)
    for (const name of this.patterns) this.options.channels.unsubscribe(this, name, true)
    this.channels.clear()
    this.patterns.clear()
    this.version = 2
    this.name = ''
    this.options.login.end()
  }
}
