import type { Socket } from 'node:dgram'
import { once } from 'node:events'
import type { Datagrams } from '../io/index.ts'
import { messageOf, QuorateError } from '../util/index.ts'

/** The receive buffer to ask for. The system may grant less. */
const receiveBufferBytes = 4 * 1024 * 1024
/** The most datagrams that may wait for a busy interface. Further ones are dropped. */
const queuedMax = 4_096
/** The port to which `sourceFor` connects. Any would do, because routes do not depend on the port. */
const anyPort = 9

/** UDP. An open socket keeps the process alive. Node's modules are loaded with the first use. */
export function createNodeDatagrams(): Datagrams {
  return {
    sourceFor: (host) =>
      withSocket(host, async (socket, ip) => {
        socket.bind(0, ip.includes(':') ? '::' : '0.0.0.0')
        await new Promise((resolve, reject) => {
          socket.once('error', reject)
          socket.connect(anyPort, ip, (error?: Error) => (error ? reject(error) : resolve(undefined)))
        })
        const { address } = socket.address()
        socket.close()
        // Programs on one machine must get the same address family, whether they name it `::1` or `127.0.0.1`.
        return address === '::1' ? '127.0.0.1' : address
      }),
    open: (host, onDatagram) =>
      withSocket(host, async (socket, ip) => {
        if (ip === '0.0.0.0' || /^[0:]+$/.test(ip)) throw new Error('others cannot send to it')
        const listening = once(socket, 'listening')
        socket.on('message', onDatagram).bind({ address: ip, port: 0, exclusive: true })
        await listening
        try {
          socket.setRecvBufferSize(receiveBufferBytes)
        } catch {
          // Some systems refuse a size above their limit instead of granting less. The default size stays then.
        }
        let isOpen = true
        return {
          address: { host: ip, port: socket.address().port },
          send(bytes, to) {
            if (isOpen && socket.getSendQueueCount() < queuedMax) socket.send(bytes, to.port, to.host)
          },
          close() {
            if (isOpen) socket.close()
            isOpen = false
          },
        }
      }),
  }
}

/**
 * Resolves `host`, preferring IPv4, and calls `use` with a socket of that family. The socket looks up no names, so it sends at
 * once.
 */
async function withSocket<T>(host: string, use: (socket: Socket, ip: string) => Promise<T>): Promise<T> {
  let socket: Socket | undefined
  try {
    const found = await process.getBuiltinModule('node:dns').promises.lookup(host, { all: true })
    const { address, family } = found.find((each) => each.family === 4) ??
      found[0] ?? { address: host, family: 4 }
    socket = process.getBuiltinModule('node:dgram').createSocket({
      type: family === 4 ? 'udp4' : 'udp6',
      lookup: (ip, _, done) => done(null, ip, family),
    })
    socket.on('error', () => undefined)
    return await use(socket, address)
  } catch (cause) {
    socket?.close()
    throw new QuorateError('address-invalid', `${host} is no address for datagrams: ${messageOf(cause)}`, {
      cause,
    })
  }
}
