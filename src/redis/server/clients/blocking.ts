import type { Time, Timer } from '../../../base/io/index.ts'
import { finish, type Steps, stepsOf, stringOf, type Text } from '../../../base/util/index.ts'
import type { Reply } from '../../codec/index.ts'
import type { BlockingOperation } from '../../commands/index.ts'
import type { Login } from '../access/index.ts'
import { type Database, holdsTooMuch, isError, type Replies, Request, type Turns } from '../requests/index.ts'
import { type Presence, type WaitingClient, WaitingClients } from './waiting-clients.ts'

/** A client while its request is blocked. */
export interface Waiter {
  /** Aborts when the client no longer waits. */
  readonly gone: AbortSignal
  /** Whether the client's node is out of reach, so that an element that it pops would be lost. */
  isCutOff?(): boolean
  /** Whether the client is still connected. It is called before the client takes anything. */
  presence?(): Presence
  /** Called when the client has got an element, in the task that has popped it. */
  served?(reply: Reply): void
}

/** The parts of a `Call` that blocking needs. */
interface BlockingCall extends Database {
  readonly databaseNumber: number
  readonly waiter: Waiter
  /** Only the leader of a Raft group has `announce`. */
  readonly engine: { readonly announce?: unknown; writtenBytes(): number }
  readonly client: {
    readonly server: {
      readonly turns: Turns
      readonly admin: { readonly pause: { readonly mode: string | undefined } }
      isTooMuch(bytes: number): boolean
    }
    readonly login: Login
    readonly link: { readonly id: number }
  }
}

/** For each blocked client's id, the function that ends its wait: with a reply, or with undefined as the timeout would. */
export type Waits = Map<number, (reply: Reply | undefined) => void>

/** The most keys on which all clients together can be blocked. */
const blockedKeyCountMax = 100_000
const pollMs = 250
const wrongType: Reply = { error: 'WRONGTYPE Operation against a key holding the wrong kind of value' }
const tooMany: Reply = { error: 'ERR too many clients wait for keys' }

/** Blocks clients on lists, sorted sets and streams, and serves them when their keys change. */
export class Blocking {
  readonly #time: Time
  readonly #databaseOf: (number: number) => Database
  readonly #waits: Waits
  /** The blocked clients of each database. */
  readonly #clients = new Map<number, WaitingClients>()
  /** The databases in which a key with blocked clients has changed. */
  readonly #changed = new Set<number>()
  /** The operations whose `poll` is due, with their databases. */
  readonly #polls = new Map<BlockingOperation, number>()
  /** The bytes that the clients have written in the current call of `serve`. */
  #writtenBytes = 0

  constructor(time: Time, databaseOf: (number: number) => Database, waits: Waits) {
    this.#waits = waits
    this.#time = time
    this.#databaseOf = databaseOf
  }

  /** Takes an element, or blocks if there is none. `sent` is undefined in a transaction or script, where nothing blocks. */
  *take(operation: BlockingOperation, call: BlockingCall, sent: Request | undefined): Steps<Replies> {
    const database: Database = call
    if (operation.probe !== undefined) {
      const found = yield* run(database, operation.probe)
      return isNullArray(found) ? this.#blockIfAllowed(operation, call, sent) : [found]
    }
    for (const key of operation.keys) {
      const type = typeOf(database, key)
      if (type !== undefined)
        return [type === operation.type ? yield* take(database, operation, key) : wrongType]
      yield
    }
    // All keys are missing. The pop runs anyway: if the store refuses it, as a cluster does for lists, blocking would be in vain.
    const tried = yield* run(database, operation.take(operation.keys[0] ?? ''))
    return isError(tried) ? [tried] : this.#blockIfAllowed(operation, call, sent)
  }

  /** The number of keys on which clients are blocked. A key counts once for each client. */
  get keyCount(): number {
    let sum = 0
    for (const { keyCount } of this.#clients.values()) sum += keyCount
    return sum
  }

  /** Whether a client is blocked on the key. */
  awaits(databaseNumber: number, key: string): boolean {
    return this.#clients.size > 0 && this.#clients.get(databaseNumber)?.has(key) === true
  }

  /** Notes a change of a key, or of all keys of the database. */
  changed(databaseNumber: number, key: Text | undefined): void {
    if (this.#clients.size === 0) return
    const clients = this.#clients.get(databaseNumber)
    if (key === undefined) clients?.changedAll()
    else clients?.changed(stringOf(key))
    if (clients?.isDue === true) this.#changed.add(databaseNumber)
  }

  /** Makes `serve` look again at the keys at which a client was not `here`. */
  resume(): void {
    for (const [number, clients] of this.#clients) {
      clients.resume()
      if (clients.isDue) this.#changed.add(number)
    }
  }

  /** Whether `serve` has work. */
  get isDue(): boolean {
    return this.#changed.size > 0
  }

  /** Serves the clients whose keys have changed. */
  *serve(): Steps<void> {
    this.#writtenBytes = 0
    if (this.#polls.size > 0) yield* this.#runPolls()
    for (const number of this.#changed) {
      yield* this.#clients.get(number)?.serve((key) => typeOf(this.#databaseOf(number), key)) ?? []
      this.#changed.delete(number)
    }
  }

  /**
   * Runs the polls that are due. Serving a client can cost a roll call, in which the leader asks other nodes whether their
   * clients still wait, and holds back writes. So a read first finds out whether there is anything to take.
   */
  *#runPolls(): Steps<void> {
    for (const [operation, number] of this.#polls) {
      this.#polls.delete(operation)
      for (const key of operation.keys) {
        const read = Request.probe(operation.poll?.(key) ?? [])
        const found = yield* stepsOf(this.#databaseOf(number).start(read))
        if (Array.isArray(found) && found.length > 0) this.changed(number, key)
        yield
      }
    }
  }

  /** Starts to poll for a blocked operation. Returns the function that stops the polling. */
  #startPolling(
    operation: BlockingOperation,
    { client: { server, login }, engine, databaseNumber }: BlockingCall,
  ): () => void {
    const poll = (): void => {
      timer = this.#time.startTimer(pollMs, poll)
      if (server.admin.pause.mode !== undefined) return
      // A leader calls `serve` at each tick, and replicates the effects.
      const isLeader = engine.announce !== undefined
      if (!isLeader && !login.hasLease()) {
        // The lease is requested now, so that the next poll has it.
        void login.awaitLease()
        return
      }
      this.#polls.set(operation, databaseNumber)
      if (!isLeader) void server.turns.run(() => this.serve())
    }
    let timer: Timer = this.#time.startTimer(pollMs, poll)
    return () => {
      timer.cancel()
      this.#polls.delete(operation)
    }
  }

  #blockIfAllowed(operation: BlockingOperation, call: BlockingCall, sent: Request | undefined): Replies {
    if (sent === undefined && operation.isMove === true) return [null]
    if (sent === undefined || call.waiter.gone.aborted) return [operation.timeoutReply]
    if (this.keyCount + operation.keys.length > blockedKeyCountMax) return [tooMany]
    return this.#block(operation, call, sent)
  }

  #block(operation: BlockingOperation, call: BlockingCall, sent: Request): Promise<readonly Reply[]> {
    const { engine, waiter, databaseNumber } = call
    const { server, login, link } = call.client
    const { gone } = waiter
    const clients = this.#clients.get(databaseNumber) ?? new WaitingClients()
    this.#clients.set(databaseNumber, clients)
    const { promise, resolve } = Promise.withResolvers<readonly Reply[]>()
    const end = (reply: Reply): void => {
      clients.remove(client)
      if (this.#waits.get(link.id) === unblock) this.#waits.delete(link.id)
      timer?.cancel()
      stopPolling?.()
      gone.removeEventListener('abort', leave)
      resolve([reply])
    }
    let [isTaking, hasLeft] = [false, false]
    // The timeout can fire while a pop has paused. The popped element must still reach the client.
    const leave = (): void => {
      hasLeft = true
      if (!isTaking) end(operation.timeoutReply)
    }
    const unblock = (reply: Reply | undefined): void => end(reply ?? operation.timeoutReply)
    const database = this.#databaseOf(databaseNumber)
    // Moves are limited like a transaction, because a chain of blocked moves can write one large element again and again.
    const isFull = ({ command }: Request): boolean =>
      command.name === 'LMOVE' && server.isTooMuch(this.#writtenBytes)
    const wrote = (bytes: number): void => {
      this.#writtenBytes += bytes
    }
    const client: WaitingClient = {
      ...operation,
      presence: () => waiter.presence?.() ?? 'here',
      *serve(key) {
        if (waiter.isCutOff?.() === true) {
          leave()
          return true
        }
        // The permission may have been revoked while the client was blocked.
        const request = Request.derived(operation.take(key), sent)
        const refusal = login.refusalOf(request) ?? (isFull(request) ? holdsTooMuch : undefined)
        const before = engine.writtenBytes()
        isTaking = true
        const reply = refusal ?? (yield* take(database, operation, key))
        isTaking = false
        wrote(engine.writtenBytes() - before)
        const isEmpty = operation.probe !== undefined && isNullArray(reply)
        if (!isEmpty) waiter.served?.(reply)
        if (!isEmpty || hasLeft) end(reply)
        return !isEmpty
      },
    }
    const { deletedReply, timeoutMs } = operation
    if (deletedReply !== undefined)
      client.lose = (key, type) => end(type === undefined ? deletedReply(key) : wrongType)
    const timer = timeoutMs > 0 ? this.#time.startTimer(timeoutMs, leave) : undefined
    const stopPolling = operation.poll && this.#startPolling(operation, call)
    gone.addEventListener('abort', leave)
    clients.add(client)
    // The requests that an always-writable node forwards have no id.
    if (link.id !== 0) this.#waits.set(link.id, unblock)
    return promise
  }
}

function run(database: Database, args: readonly string[]): Steps<Reply> {
  return stepsOf(database.start(new Request(args)))
}

function* take(database: Database, operation: BlockingOperation, key: string): Steps<Reply> {
  const taken = yield* run(database, operation.take(key))
  return operation.toReply === undefined || isError(taken) ? taken : operation.toReply(key, taken)
}

function typeOf(database: Database, key: string): string | undefined {
  const reply = finish(database.start(Request.probe(['TYPE', key])))
  const type = typeof reply === 'object' && reply !== null && 'status' in reply ? reply.status : 'none'
  return type === 'none' ? undefined : type
}

function isNullArray(reply: Reply): boolean {
  return typeof reply === 'object' && reply !== null && 'noList' in reply
}
