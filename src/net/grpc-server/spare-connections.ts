import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import { ClientConnection, type ConnectionContext } from './client-connection.ts'

/** The most spare connections. A further one replaces the oldest. */
const spareCountMax = 128

/**
 * The connections that a full port still accepts, each for one HTTP/1 request within `handshakeMs`. So probes such as /readyz get
 * an answer, and a supervisor does not restart a node because it has many clients.
 */
export class SpareConnections {
  readonly #context: ConnectionContext
  readonly #connections = new Set<ClientConnection>()

  /** `refused` is called for each client of HTTP/2, whose connection is closed. */
  constructor(server: Server, context: ConnectionContext, refused: () => void) {
    const sockets = new WeakSet<Socket>()
    this.#context = {
      ...context,
      refuseHttp2: refused,
      onOtherProtocol: (socket) => {
        sockets.add(socket)
        context.onOtherProtocol(socket)
      },
    }
    server.prependListener('request', ({ socket }, response) => {
      if (sockets.has(socket)) response.setHeader('connection', 'close')
    })
  }

  accept(socket: Socket): void {
    const { time, limits } = this.#context
    const [oldest] = this.#connections
    if (oldest !== undefined && this.#connections.size >= spareCountMax) this.#close(oldest)
    const connection = new ClientConnection(socket, this.#context)
    const timer = time.startTimer(limits.handshakeMs, () => this.#close(connection))
    this.#connections.add(connection)
    socket.on('close', () => {
      timer.cancel()
      this.#connections.delete(connection)
    })
  }

  closeAll(): void {
    for (const connection of this.#connections) this.#close(connection)
  }

  #close(connection: ClientConnection): void {
    this.#connections.delete(connection)
    connection.destroy()
  }
}
