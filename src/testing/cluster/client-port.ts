import { createServer, type Server, type Socket } from 'node:net'
import { type ListenAt, listenAt } from '../../base/platform/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { Life } from './life.ts'

/**
 * A port for clients of one node. It belongs to the node as long as the cluster exists, also while the node is down: then each
 * connection is reset at once. Neither the port nor its connections keep the program alive.
 */
export class ClientPort {
  readonly #sockets = new Set<Socket>()
  #server: Server | undefined
  #port = 0
  #run: { readonly life: Life; readonly server: Server } | undefined

  get address(): string {
    return `127.0.0.1:${this.#port}`
  }

  /** Returns the `listenAt` for one run of the node. All runs share the same port. */
  listenFor(life: Life): ListenAt {
    life.onEnd(() => {
      this.#run = undefined
      for (const socket of this.#sockets) {
        // The reset of a socket that is ending fails in Node. The socket then never closes, and the process never exits.
        if (socket.writableEnded) socket.destroy()
        else socket.resetAndDestroy()
      }
    })
    return async (server, address, socketOptions) => {
      if (this.#server === undefined) {
        this.#server = createServer(socketOptions, (socket) => this.#accept(socket)).unref()
        this.#port = (await listenAt(this.#server, address, socketOptions)).port
      }
      if (life.isOver) throw new QuorateError('cancelled', 'this node has crashed')
      const run = { life, server }
      this.#run = run
      const close = (): void => {
        if (this.#run === run) this.#run = undefined
      }
      return { port: this.#port, close }
    }
  }

  close(): void {
    this.#server?.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  #accept(socket: Socket): void {
    const run = this.#run
    if (run === undefined) {
      socket.on('error', () => undefined)
      socket.resetAndDestroy()
      return
    }
    this.#sockets.add(socket.unref())
    socket.on('close', () => this.#sockets.delete(socket))
    const { life, server } = run
    passThrough(life, socket)
    life.deliver(() => server.emit('connection', socket))
  }
}

/** Holds back the events of a socket while the node is paused. What clients send then stays in the kernel's buffers. */
function passThrough(life: Life, socket: Socket): void {
  const emit = socket.emit.bind(socket)
  let isHeld = false
  socket.emit = (event: string | symbol, ...args: unknown[]): boolean => {
    if (!life.isPaused) return emit(event, ...args)
    if (!isHeld && event === 'data') {
      isHeld = true
      socket.pause()
      life.deliver(() => {
        isHeld = false
        socket.resume()
      })
    }
    life.deliver(() => emit(event, ...args))
    return true
  }
}
