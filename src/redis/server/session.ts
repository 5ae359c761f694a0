import type { Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { Client } from './client.ts'
import type { Request } from './request.ts'
import { runSessionCommand } from './session-commands.ts'
import { isReady, ok, type Replies, type Store, type Work } from './store.ts'

/** The requests since MULTI. */
interface Transaction {
  readonly requests: Request[]
  /** A request was refused, so none runs. */
  isAborted: boolean
  heldBytes: number
}

/** The permissions of a request with more arguments are checked in steps. */
const checkedAtOnceMax = 256

/** Admits the requests of one client, queues its transactions, and passes everything that needs data to the store. */
export class Session {
  readonly client: Client
  readonly #store: Store
  #transaction: Transaction | undefined
  /** The last task in which the budget had room for a quick write. */
  #taskWithRoom = -1

  constructor(client: Client, store: Store) {
    this.client = client
    this.#store = store
  }

  /** An estimate of the memory that the client makes the session hold. */
  get heldBytes(): number {
    const { name, library, subscriptions } = this.client
    const names = name.length + library.name.length + library.version.length
    return names + subscriptions.heldBytes + this.#store.heldBytes + (this.#transaction?.heldBytes ?? 0)
  }

  /** Call it in a task of `Turns`, and only after the previous request has settled. It may reject with a QuorateError. */
  run(request: Request): Replies {
    const { login, server } = this.client
    if (request.args.length <= checkedAtOnceMax) return this.#admit(request, login.refusalOf(request))
    const refusal = server.turns.run(() => login.check(request))
    if (!(refusal instanceof Promise)) return this.#admit(request, refusal)
    return refusal.then((found) => server.turns.run(() => this.#admit(request, found)))
  }

  /** The connection has closed. A transaction that has begun runs to its end, with the permissions of its user. */
  end(): void {
    const { subscriptions, server } = this.client
    this.client.leave()
    if (subscriptions.count > 0) void server.turns.run(() => subscriptions.clear())
    this.#store.unwatch()
  }

  #admit(request: Request, refusal: Reply | undefined): Replies {
    const { client } = this
    const { command } = request
    if (refusal !== undefined) {
      // Most libraries log in only when they connect, so an expired login closes the connection.
      client.isEnding = client.login.hasExpired
      return this.#refuse(refusal)
    }
    const shortage = command.access === 'write' ? this.#shortageFor(request) : undefined
    if (shortage !== undefined) {
      // Each transaction first deletes expired keys, and nothing else may free memory now.
      client.server.database.atOnce(() => undefined)
      return this.#refuse(shortage)
    }
    if (client.version === 2 && client.subscriptions.count > 0 && !command.flags.has('subscribed')) {
      const allowed = '(P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context'
      return [{ error: `ERR Can't execute '${command.name.toLowerCase()}': only ${allowed}` }]
    }
    if (this.#transaction !== undefined && !command.flags.has('unqueued'))
      return this.#queue(this.#transaction, request)
    if (command.kind !== 'session') return this.#store.execute({ requests: [request], isTransaction: false })
    const { problem } = request
    return problem === undefined ? client.server.turns.run(() => this.#runSessionCommand(request)) : [problem]
  }

  /** The budget reads the clock, so the quick writes of a pipeline ask it once for each task. */
  #shortageFor({ command, args }: Request): Reply | undefined {
    const { taskCount } = this.client.server.turns
    if (command.isQuick && taskCount === this.#taskWithRoom) return undefined
    const shortage = this.client.shortageFor(args)
    if (command.isQuick && shortage === undefined) this.#taskWithRoom = taskCount
    return shortage
  }

  #refuse(refusal: Reply): Replies {
    if (this.#transaction !== undefined) this.#transaction.isAborted = true
    return [refusal]
  }

  #queue(transaction: Transaction, request: Request): Replies {
    const { problem } = request
    if (problem !== undefined) return this.#refuse(problem)
    if (!transaction.isAborted) {
      transaction.requests.push(request)
      transaction.heldBytes += request.heldBytes
    }
    return [{ status: 'QUEUED' }]
  }

  #runSessionCommand(request: Request): Work {
    const transaction = this.#transaction
    switch (request.command.name) {
      case 'MULTI':
        if (transaction !== undefined) return [{ error: 'ERR MULTI calls can not be nested' }]
        this.#transaction = { requests: [], isAborted: false, heldBytes: 0 }
        return [ok]
      case 'EXEC':
        return transaction === undefined ? [{ error: 'ERR EXEC without MULTI' }] : this.#commit(transaction)
      case 'DISCARD':
        if (transaction === undefined) return [{ error: 'ERR DISCARD without MULTI' }]
        this.#discard()
        return [ok]
      case 'WATCH':
        if (transaction !== undefined) return [{ error: 'ERR WATCH inside MULTI is not allowed' }]
        return this.#store.watch(request.args.slice(1))
      case 'UNWATCH':
        this.#store.unwatch()
        return [ok]
      case 'RESET':
        return this.#reset()
      default:
        return runSessionCommand(this.client, request)
    }
  }

  #commit(transaction: Transaction): Replies {
    const { requests } = transaction
    const replies = this.#refusalOf(transaction) ?? this.#store.execute({ requests, isTransaction: true })
    // The keys stay watched and the memory stays accounted for until the transaction has settled.
    if (!isReady(replies)) return replies.finally(() => this.#discard())
    this.#discard()
    return replies
  }

  #refusalOf({ isAborted, requests }: Transaction): Replies | undefined {
    if (isAborted) return [{ error: 'EXECABORT Transaction discarded because of previous errors.' }]
    for (const { args } of requests) {
      const shortage = this.client.shortageFor(args)
      if (shortage !== undefined)
        return [{ error: `EXECABORT Transaction discarded because of: ${shortage.error}` }]
    }
    return undefined
  }

  #discard(): void {
    this.#transaction = undefined
    this.#store.unwatch()
  }

  *#reset(): Steps<Replies> {
    const { client } = this
    this.#discard()
    yield* client.subscriptions.clear()
    client.version = 2
    client.name = ''
    client.login.end()
    return [{ status: 'RESET' }]
  }
}
