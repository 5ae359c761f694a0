import type { Time } from '../../base/io/index.ts'
import { type Steps, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { isReady, type Replies, type ServedStore, startOn } from './contract.ts'
import type { Login } from './login.ts'
import type { Turns } from './turns.ts'
import { type WaitingClient, WaitingClients } from './waiting-clients.ts'

/** What a client wants, and how to take it without waiting. */
export interface Wish {
  readonly keys: readonly string[]
  /** The type that a key must have, as TYPE names it. */
  readonly type: 'list' | 'zset' | 'stream'
  /** The group of consumers. Only one of them is asked if there is nothing new. */
  readonly group?: string
  /** 0 for ever. */
  readonly timeoutMs: number
  /** The answer when the time is over. */
  readonly nothing: Reply
  /** A request that looks at all keys first. Without it, each key that exists has something. */
  readonly first?: readonly string[]
  /** The answer when a key has gone. Without it, the client waits for a new one. */
  readonly lost?: Reply
  /** The request that takes from a key. */
  readonly take: (key: string) => readonly string[]
  /** The answer for what was taken. Default: the same. */
  readonly answer?: (key: string, taken: Reply) => Reply
}

/** Who has a wish. */
export interface Wisher {
  /** Aborts when the client has gone. */
  readonly gone: AbortSignal
  /** In a transaction, nothing waits. */
  readonly isExecuting: boolean
  readonly options: { readonly login: Pick<Login, 'refusalOf'> }
}

/** Ten for each connection. */
const waitedKeyCountMax = 100_000
const wrongType: Reply = { error: 'WRONGTYPE Operation against a key holding the wrong kind of value' }
const tooMany: Reply = { error: 'ERR too many clients wait for keys' }

/** Serves clients that wait for lists, sorted sets and streams. */
export class Blocking {
  readonly #time: Time
  readonly #store: ServedStore
  readonly #turns: Turns
  readonly #clients = new WaitingClients()
  #isScheduled = false

  constructor(time: Time, store: ServedStore, turns: Turns) {
    this.#time = time
    this.#store = store
    this.#turns = turns
    store.followKeys((key) => this.#changed(key))
  }

  /** Takes what is there, or waits. */
  *take(wish: Wish, wisher: Wisher): Steps<Replies> {
    if (wish.first !== undefined) {
      const found = yield* stepsOf(startOn(this.#store, wish.first))
      return isReady(found) && found.every(isNothing) ? this.#waitIfAllowed(wish, wisher) : found
    }
    for (const key of wish.keys) {
      const type = this.#typeOf(key)
      if (type !== undefined) return type === wish.type ? yield* this.#taken(wish, key) : [wrongType]
      yield
    }
    // There is nothing to take yet. But in a cluster no list can change, and the client would wait in vain.
    const tried = yield* stepsOf(startOn(this.#store, wish.take(wish.keys[0] ?? '')))
    return isReady(tried) && tried.some(isError) ? tried : this.#waitIfAllowed(wish, wisher)
  }

  #waitIfAllowed(wish: Wish, wisher: Wisher): Replies {
    if (wisher.isExecuting || wisher.gone.aborted) return [wish.nothing]
    if (this.#clients.keyCount + wish.keys.length > waitedKeyCountMax) return [tooMany]
    return this.#wait(wish, wisher)
  }

  /** Whether `serve` has something to do. */
  get isDue(): boolean {
    return this.#clients.isDue
  }

  /** Run it after each request: what that has added belongs to those who wait, and not to the next request. */
  serve(): Steps<void> {
    return this.#clients.serve((key) => this.#typeOf(key))
  }

  #wait(wish: Wish, { gone, options }: Wisher): Promise<readonly Reply[]> {
    const { promise, resolve } = Promise.withResolvers<readonly Reply[]>()
    const end = (answers: Replies): void => {
      this.#clients.remove(client)
      timer?.cancel()
      gone.removeEventListener('abort', leave)
      resolve(answers)
    }
    let [isTaking, hasLeft] = [false, false]
    // The time can be over while the taking has paused. What is taken must reach the client.
    const leave = (): void => {
      hasLeft = true
      if (!isTaking) end([wish.nothing])
    }
    const take = (key: string): Steps<Replies> => this.#taken(wish, key)
    const client: WaitingClient = {
      ...wish,
      *serve(key) {
        // The permissions may have ended during the wait.
        const refusal = options.login.refusalOf(wish.take(key))
        isTaking = true
        const answers = refusal === undefined ? yield* take(key) : [refusal]
        isTaking = false
        const isEmpty = wish.first !== undefined && isReady(answers) && answers.every(isNothing)
        if (!isEmpty || hasLeft) end(answers)
        return !isEmpty
      },
    }
    const { lost } = wish
    if (lost !== undefined) client.lose = () => end([lost])
    const timer = wish.timeoutMs > 0 ? this.#time.startTimer(wish.timeoutMs, leave) : undefined
    gone.addEventListener('abort', leave)
    this.#clients.add(client)
    return promise
  }

  *#taken({ take, answer = (_, taken) => taken }: Wish, key: string): Steps<Replies> {
    const shown = (replies: readonly Reply[]): readonly Reply[] =>
      replies.map((reply) => (isError(reply) ? reply : answer(key, reply)))
    const taken = yield* stepsOf(startOn(this.#store, take(key)))
    return isReady(taken) ? shown(taken) : taken.then(shown)
  }

  #typeOf(key: string): string | undefined {
    const reply = this.#store.execute(['TYPE', key])
    const type = typeof reply === 'object' && reply !== null && 'status' in reply ? reply.status : 'none'
    return type === 'none' ? undefined : type
  }

  /** Other members change keys, too, and no request follows then. */
  #changed(key: string): void {
    if (!this.#clients.changed(key) || this.#isScheduled) return
    this.#isScheduled = true
    void Promise.resolve().then(() => {
      this.#isScheduled = false
      if (this.isDue) void this.#turns.run(() => this.serve())
    })
  }
}

function isNothing(reply: Reply): boolean {
  return typeof reply === 'object' && reply !== null && 'noList' in reply
}

function isError(reply: Reply): reply is { readonly error: string } {
  return typeof reply === 'object' && reply !== null && 'error' in reply
}
