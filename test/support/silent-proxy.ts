// A TCP proxy whose connections can fall silent, as after a pulled cable: they stay open, and nothing arrives any more.
import { connect, createServer, type Server, type Socket } from 'node:net'

export class SilentProxy {
  /** "host:port" of this proxy. */
  readonly endpoint: string
  /** A connection is cut when it has brought the client this many bytes. */
  cutsAfterBytes: number = Number.POSITIVE_INFINITY
  readonly #sockets: Set<Socket>
  readonly #server: Server

  private constructor(endpoint: string, server: Server, sockets: Set<Socket>) {
    this.endpoint = endpoint
    this.#server = server
    this.#sockets = sockets
  }

  /** `target` is host:port. */
  static async open(target: string): Promise<SilentProxy> {
    const [host = '', port = ''] = target.split(':')
    const sockets = new Set<Socket>()
    const server = createServer((client) => {
      const pair = [client, connect({ host, port: Number(port), noDelay: true })] as const
      for (const socket of pair) {
        sockets.add(socket)
        socket.on('error', () => undefined)
        socket.on('close', () => {
          sockets.delete(socket)
          for (const other of pair) other.destroy()
        })
      }
      pair[0].pipe(pair[1]).pipe(pair[0])
      pair[1].on('data', () => {
        if (pair[1].bytesRead >= proxy.cutsAfterBytes) client.destroy()
      })
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    const address = server.address()
    if (typeof address !== 'object' || address === null) throw new Error('the proxy has no port')
    const proxy = new SilentProxy(`127.0.0.1:${address.port}`, server, sockets)
    return proxy
  }

  get isUsed(): boolean {
    return this.#sockets.size > 0
  }

  /** Also refuses new connections. */
  fallSilent(): void {
    this.#server.close()
    for (const socket of this.#sockets) socket.unpipe().pause()
  }

  /** Cuts all connections. New ones work. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  close(): void {
    this.#server.close()
    this.cut()
  }
}
