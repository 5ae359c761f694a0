import { lstatSync, unlinkSync } from 'node:fs'
import { connect, createServer, isIP, type Server, type ServerOpts } from 'node:net'
import type { Address } from '../io/index.ts'
import { isQuorateError, messageOf, QuorateError, systemCodeOf } from '../util/index.ts'

/** With port 0, this many free ports are tried until one is free at every address of the name. */
const freePortAttempts = 20

export interface Listening {
  readonly port: number
  close(): void
}

/** Makes a server listen at an address. The default, `listenAt`, binds the port through the operating system. */
export type ListenAt = (server: Server, address: Address, socketOptions: ServerOpts) => Promise<Listening>

/**
 * Makes `server` listen at `address`. A name is bound at all its addresses on this machine, `localhost` at both loopback
 * addresses whatever the resolver returns. All have the same port, also if port 0 asks for a free one. `server` receives the
 * connections, drops and errors of all addresses. `socketOptions` must be those of `server`. Errors: `address-in-use`,
 * `address-invalid`.
 */
export async function listenAt(
  server: Server,
  address: Address,
  socketOptions: ServerOpts,
): Promise<Listening> {
  if (address.socketPath !== undefined) return listenAtPath(server, address.socketPath)
  const hosts = await hostsOf(address)
  for (let attempt = 1; ; attempt++) {
    try {
      return await listenAtAll(server, address, hosts, socketOptions)
    } catch (error) {
      // The port was free at one address and in use at another.
      const mayHelp =
        address.port === 0 && attempt < freePortAttempts && isQuorateError(error, 'address-in-use')
      if (!mayHelp) throw error
    }
  }
}

/** Listens at a Unix socket. Replaces a socket file that a killed process has left. */
async function listenAtPath(server: Server, path: string): Promise<Listening> {
  const close = (): void => void server.close()
  try {
    return { port: await listen(server, { path }), close }
  } catch (cause) {
    const isSocket = systemCodeOf(cause) === 'EADDRINUSE' && lstatSync(path).isSocket()
    const isLeftOver = isSocket && !(await isServed(path))
    if (!isLeftOver) throw pathError(path, cause)
  }
  try {
    unlinkSync(path)
    return { port: await listen(server, { path }), close }
  } catch (cause) {
    throw pathError(path, cause)
  }
}

/** Whether a process may listen at the Unix socket. Only a refused connection shows that none does. */
function isServed(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ path })
    socket.on('connect', () => {
      socket.destroy()
      resolve(true)
    })
    socket.on('error', (error) => resolve(systemCodeOf(error) !== 'ECONNREFUSED'))
  })
}

function pathError(path: string, cause: unknown): QuorateError {
  const isUsed = systemCodeOf(cause) === 'EADDRINUSE'
  const reason = isUsed ? 'another process uses it, or it is no socket' : messageOf(cause)
  const code = isUsed ? 'address-in-use' : 'address-invalid'
  return new QuorateError(code, `cannot listen on the Unix socket ${path}: ${reason}`, { cause })
}

async function listenAtAll(
  server: Server,
  address: Address,
  hosts: readonly string[],
  socketOptions: ServerOpts,
): Promise<Listening> {
  const open: Server[] = []
  const close = (): void => {
    for (const one of open) one.close()
  }
  let { port } = address
  let refusal: unknown
  for (const host of hosts) {
    const one = open.length === 0 ? server : forwardingServer(server, socketOptions)
    try {
      port = await listen(one, { host, port })
      if (one !== server) one.on('error', (error) => server.emit('error', error))
      open.push(one)
    } catch (cause) {
      refusal = listenError({ host, port }, address.host, cause)
      if (hosts.length > 1 && isAbsent(cause)) continue
      close()
      throw refusal
    }
  }
  if (open.length === 0) throw refusal
  return { port, close }
}

async function hostsOf(address: Address): Promise<readonly string[]> {
  const { host } = address
  if (isIP(host) !== 0) return [host]
  if (/^localhost\.?$/i.test(host)) return ['127.0.0.1', '::1']
  const { lookup } = process.getBuiltinModule('node:dns/promises')
  try {
    const found = await lookup(host, { all: true })
    const hosts = [...new Set(found.map((each) => each.address))]
    // Link-local addresses need the name of an interface.
    const usable = hosts.filter((each) => !/^fe[89ab]/i.test(each))
    return usable.length > 0 ? usable : hosts
  } catch (cause) {
    throw listenError(address, host, cause)
  }
}

/** A server listens at one address only. This one listens at another and forwards its events to `server`. */
function forwardingServer(server: Server, socketOptions: ServerOpts): Server {
  const further = createServer(socketOptions, (socket) => server.emit('connection', socket))
  further.maxConnections = server.maxConnections
  further.on('drop', (drop) => server.emit('drop', drop))
  return further
}

function listen(server: Server, address: Address | { readonly path: string }): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen(address, () => {
      server.off('error', reject)
      const bound = server.address()
      resolve(typeof bound === 'object' && bound !== null ? bound.port : 0)
    })
  })
}

/** Whether the machine lacks the address or its protocol. */
function isAbsent(cause: unknown): boolean {
  return ['EADDRNOTAVAIL', 'EAFNOSUPPORT', 'EINVAL'].includes(systemCodeOf(cause))
}

function listenError(address: Address, name: string, cause: unknown): QuorateError {
  const host = address.host.includes(':') ? `[${address.host}]` : address.host
  const where = `${host}:${address.port}${name === address.host ? '' : ` (${name})`}`
  const code = systemCodeOf(cause) === 'EADDRINUSE' ? 'address-in-use' : 'address-invalid'
  return new QuorateError(code, `cannot listen on ${where}: ${reasonOf(cause)}`, { cause })
}

function reasonOf(cause: unknown): string {
  switch (systemCodeOf(cause)) {
    case 'EADDRINUSE':
      return 'the address is already in use; end what listens there, or take another port'
    case 'EADDRNOTAVAIL':
    case 'EAFNOSUPPORT':
      return 'this machine has no such address'
    case 'EACCES':
      return 'no permission; ports below 1024 are for privileged users'
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return 'no address is known for this name'
    default:
      return messageOf(cause)
  }
}
