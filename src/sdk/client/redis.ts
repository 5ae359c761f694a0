import type { Socket } from 'node:net'
import { isQuorateError, messageOf, QuorateError } from '../../base/util/index.ts'
import { type RedisReply, ReplyReader, RequestLimit, requestText } from '../../server/main/index.ts'
import { type Login, passwordOf } from './credentials.ts'
import { type ClientTlsOptions, dial } from './dial.ts'
import { type Discovery, findAddresses, type ServedAddress } from './discovery.ts'

/** The limit of concurrent requests. Each has its own connection, so that a slow request delays no other. */
const connectionCountMax = 16
const connectMsMax = 2_000

export interface RemoteRedisOptions extends Discovery {
  readonly tls: ClientTlsOptions
  readonly login: Login | undefined
}

/** The Redis addresses of a cluster, and single requests to them. It stays with one node until that fails. */
export class RemoteRedis {
  readonly #options: RemoteRedisOptions
  readonly #sockets = new Set<Socket>()
  readonly #idle = new Set<Socket>()
  readonly #limit = new RequestLimit(connectionCountMax)
  /** The known Redis addresses. New connections try the first one first. */
  #addresses: readonly ServedAddress[] = []
  #isClosed = false

  constructor(options: RemoteRedisOptions) {
    this.#options = options
  }

  /** Returns a Redis URL that includes the user and the password. Errors: those of `findAddresses`. */
  async url(): Promise<string> {
    const { login } = this.#options
    const [{ url } = { url: '' }] = await this.#find()
    if (login === undefined) return url
    const user = `${encodeURIComponent(login.name)}:${encodeURIComponent(await passwordOf(login))}@`
    return url.replace('://', (separator) => separator + user)
  }

  /** A read is retried at other nodes. `signal` ends the request. Errors: `connection-lost`, `connect-failed`, `overloaded`. */
  async run(words: readonly string[], signal: AbortSignal): Promise<RedisReply> {
    await this.#limit.acquire()
    try {
      for (let retries = words[0] === 'VGET' ? 2 : 0; ; retries--) {
        if (signal.aborted) throw new QuorateError('timeout', 'the request has waited for too long')
        const [idle] = this.#idle
        if (idle !== undefined) this.#idle.delete(idle)
        const socket = idle ?? (await this.#connect(signal))
        try {
          const reply = await exchange(socket, words, signal)
          // The login of an idle connection may have expired. Then the request has not run.
          if (idle !== undefined && isLoginMissing(reply)) {
            socket.destroy()
            retries++
            continue
          }
          if (!socket.destroyed) this.#idle.add(socket)
          return reply
        } catch (error) {
          for (const other of this.#idle) other.destroy()
          this.#idle.clear()
          this.#skip(addressOf.get(socket))
          if (retries === 0 || signal.aborted) throw error
        }
      }
    } finally {
      this.#limit.release()
    }
  }

  close(): void {
    this.#isClosed = true
    for (const socket of this.#sockets) socket.destroy()
  }

  /** Returns the Redis addresses. A client with TLS and a password gets only those with TLS, to protect the password. */
  async #find(): Promise<readonly ServedAddress[]> {
    const { login, endpoints } = this.#options
    const found = await findAddresses('redis', this.#options)
    if (login === undefined || !endpoints.some(({ isSecure }) => isSecure)) return found
    const secure = found.filter(({ isSecure }) => isSecure)
    if (secure.length > 0) return secure
    const text = `this client uses TLS, but ${found[0]?.url} would get its password without: see --listen-redis-urls`
    throw new QuorateError('connect-failed', text)
  }

  #skip(address: ServedAddress | undefined): void {
    if (address === undefined || !this.#addresses.includes(address)) return
    this.#addresses = [...this.#addresses.filter((other) => other !== address), address]
  }

  /** Tries the known addresses, and then those that the cluster advertises now. */
  async #connect(signal: AbortSignal): Promise<Socket> {
    const problems = new Map<string, string>()
    for (const isKnown of [true, false]) {
      if (!isKnown) this.#addresses = await this.#find()
      for (const address of this.#addresses) {
        if (this.#isClosed) throw new QuorateError('stopped', 'this client is closed')
        if (signal.aborted)
          throw new QuorateError('timeout', 'no Redis port has accepted a connection in time')
        if (problems.has(address.url)) continue
        try {
          return await this.#open(address, signal)
        } catch (error) {
          problems.set(
            address.url,
            isQuorateError(error) ? error.message : `${address.url}: ${messageOf(error)}`,
          )
          this.#skip(address)
        }
      }
    }
    throw new QuorateError(
      'connect-failed',
      `no Redis port can be reached: ${[...problems.values()].join('; ')}`,
    )
  }

  async #open(address: ServedAddress, signal: AbortSignal): Promise<Socket> {
    const { tls, login } = this.#options
    const { host, port, url: text, isSecure = false } = address
    const account = login && [login.name, await passwordOf(login)]
    const socket = await dial({ at: { host, port }, isSecure, text }, tls, connectMsMax, (opened) => {
      this.#sockets.add(opened)
      opened.once('close', () => {
        this.#sockets.delete(opened)
        this.#idle.delete(opened)
      })
    })
    addressOf.set(socket.setEncoding('latin1').resume(), address)
    if (account === undefined) return socket
    // The reply to AUTH is ignored. After a refusal, a cluster without access control serves the request, and any other refuses
    // it.
    const words = account.map((word) => Buffer.from(word).toString('latin1'))
    await exchange(socket, ['AUTH', ...words], signal)
    return socket
  }
}

function isLoginMissing(reply: RedisReply): boolean {
  return typeof reply === 'object' && reply !== null && 'error' in reply && reply.error.startsWith('NOAUTH')
}

const addressOf = new WeakMap<Socket, ServedAddress>()

/** Sends one request and returns its reply. After the error `connection-lost`, the socket is destroyed. */
function exchange(socket: Socket, words: readonly string[], signal: AbortSignal): Promise<RedisReply> {
  const { promise, resolve, reject } = Promise.withResolvers<RedisReply>()
  const reader = new ReplyReader()
  const fail = (problem: string): void => {
    socket.destroy()
    reject(new QuorateError('connection-lost', `${addressOf.get(socket)?.url}: ${problem}`))
  }
  const end = (): void => fail('the connection ended before the reply')
  const receive = (text: string): void => {
    try {
      reader.add(text)
      const reply = reader.next()
      if (reply !== undefined) resolve(reply)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      fail(error.message)
    }
  }
  socket.on('data', receive).on('close', end)
  signal.addEventListener('abort', end)
  if (signal.aborted || socket.destroyed) end()
  else socket.write(requestText(words), 'latin1')
  return promise.finally(() => {
    socket.off('data', receive).off('close', end)
    signal.removeEventListener('abort', end)
  })
}
