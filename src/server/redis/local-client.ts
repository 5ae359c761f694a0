import type { Address, Connection, ConnectionHandlers, Listener, Network } from '../../base/io/index.ts'
import { bytesFromLatin1, latin1FromBytes, present, QuorateError } from '../../base/util/index.ts'
import { type Reply, ReplyReader } from '../../redis/codec/index.ts'
import type { RedisAccess } from '../../redis/server/index.ts'
import { RequestLimit, requestText } from './program-requests.ts'

/** The user of the embedding program. No UTF-8 decodes to half of a surrogate pair, so no login leads to this name. */
const programUser = 'program\ud800'
/** Each request has its own connection, so that a waiting one delays no other. These count as connections of clients. */
const connectionCountMax = 64

/** `access` with one more user, who may do everything: the program that embeds this node. */
export function withProgramUser({ control, ...others }: RedisAccess): RedisAccess {
  return { ...others, programUser, control: new ProgramControl(control) }
}

type Control = RedisAccess['control']

/** A class, because each request reads `isEnabled`, and V8 makes an object literal with getters a slow dictionary. */
class ProgramControl implements Control {
  readonly #control: Control
  readonly #program = { credentials: {}, roles: [] }

  constructor(control: Control) {
    this.#control = control
  }

  get isEnabled(): boolean {
    return this.#control.isEnabled
  }

  get changeCount(): number {
    return this.#control.changeCount
  }

  readonly user: Control['user'] = (name) => (name === programUser ? this.#program : this.#control.user(name))
  readonly userNames: Control['userNames'] = () => this.#control.userNames()
  readonly role: Control['role'] = (name) => this.#control.role(name)
  readonly isRoot: Control['isRoot'] = (name) => name === programUser || this.#control.isRoot(name)
  readonly checkInterval: Control['checkInterval'] = (user, kind, interval) =>
    this.#control.checkInterval(user, kind, interval)
}

/**
 * A Redis client inside the process of a node. The server sees it as a network with ordinary connections, so its requests take
 * the same path as all others.
 */
export class LocalClient implements Network {
  readonly #openData: () => Promise<unknown>
  readonly #limit = new RequestLimit(connectionCountMax)
  /** Undefined when the server has stopped. */
  #accept: ((connection: Connection) => void) | undefined

  /** `openData` resolves when the server has its data. */
  constructor(openData: () => Promise<unknown>) {
    this.#openData = openData
  }

  async listen(address: Address, accept: (connection: Connection) => void): Promise<Listener> {
    this.#accept = accept
    const close = async (): Promise<void> => {
      this.#accept = undefined
    }
    return { address, close }
  }

  connect(): Promise<Connection> {
    return Promise.reject(
      new QuorateError('connect-failed', 'this network has only one server and one client'),
    )
  }

  /**
   * The reply to a request that has exactly one. `signal` ends its connection, or keeps it from being sent. Errors: `stopped`,
   * `overloaded`, `connection-lost`, and those of `openData`.
   */
  async run(args: readonly string[], signal: AbortSignal): Promise<Reply> {
    this.#assertListens()
    await this.#openData()
    await this.#limit.acquire()
    const connection = new LocalConnection()
    const abort = (): void => connection.destroy()
    signal.addEventListener('abort', abort)
    try {
      this.#assertListens()
      if (signal.aborted) throw lost()
      this.#accept?.(connection)
      return await connection.call(args)
    } catch (error) {
      this.#assertListens()
      throw error
    } finally {
      signal.removeEventListener('abort', abort)
      connection.destroy()
      this.#limit.release()
    }
  }

  #assertListens(): void {
    if (this.#accept === undefined) throw new QuorateError('stopped', 'the node has stopped')
  }
}

/** The server's end of a connection for one request. */
class LocalConnection implements Connection {
  readonly remote = 'program'
  readonly clientName = programUser
  readonly bufferedBytes = 0
  readonly #reply = Promise.withResolvers<Reply | undefined>()
  readonly #reader = new ReplyReader()
  #handlers: ConnectionHandlers | undefined
  #isClosed = false

  async call(args: readonly string[]): Promise<Reply> {
    if (!this.#isClosed)
      present(this.#handlers, 'the server reads').onData(bytesFromLatin1(requestText(args)))
    const reply = await this.#reply.promise
    if (reply === undefined) throw lost()
    return reply
  }

  setHandlers(handlers: ConnectionHandlers): void {
    this.#handlers = handlers
  }

  write(bytes: Uint8Array): boolean {
    this.#reader.add(latin1FromBytes(bytes))
    const reply = this.#reader.next()
    if (reply !== undefined) this.#reply.resolve(reply)
    return true
  }

  pauseReading(): void {
    // No second request follows.
  }

  resumeReading(): void {
    // Nothing was paused.
  }

  end(): void {
    this.destroy()
  }

  destroy(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#reply.resolve(undefined)
    void Promise.resolve().then(() => this.#handlers?.onClose('the request has ended'))
  }
}

function lost(): QuorateError {
  return new QuorateError('connection-lost', 'the session of the request was ended before its reply')
}
