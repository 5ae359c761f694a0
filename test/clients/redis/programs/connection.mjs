// The server of the programs here, and a way to it that can be cut.
import { once } from 'node:events'
import { connect, createServer } from 'node:net'

/** REDIS_URL may name several nodes of one cluster, with commas between them. */
const urls = (process.env.REDIS_URL ?? 'redis://127.0.0.1:6379').split(',')
export const [url] = urls

let names = 0
let clients = 0

/** The nodes in turn, so that each client uses another one. */
export function nextUrl() {
  return urls[clients++ % urls.length]
}

/** A name that no other program and no other run uses. */
export function newName(label) {
  return `${label}-${Date.now().toString(36)}-${process.pid}-${names++}`
}

/** Passes everything on to the server. `cut` ends all connections, as a network does that fails for a moment. */
export async function openLine() {
  const { hostname, port } = new URL(url)
  const sockets = new Set()
  const server = createServer((client) => {
    const target = connect(Number(port), hostname)
    for (const socket of [client, target]) {
      sockets.add(socket)
      socket.on('error', () => undefined)
      socket.on('close', () => sockets.delete(socket))
    }
    client.pipe(target).pipe(client)
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const cut = () => {
    for (const socket of sockets) socket.destroy()
  }
  const close = () => {
    server.close()
    cut()
  }
  return { url: `redis://127.0.0.1:${server.address().port}`, cut, close }
}

/**
 * Publishes until a message has come. Nobody tells when a client has subscribed again, and the server may still count its old
 * connection.
 */
export async function publishUntil(received, publish) {
  let isReceived = false
  const waiting = received.then(() => {
    isReceived = true
  })
  while (!isReceived) {
    await publish()
    await Promise.race([waiting, new Promise((resolve) => setTimeout(resolve, 20))])
  }
}
