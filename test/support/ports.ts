// Reserves ports for the servers of tests and benchmarks, so that two processes on this machine never get the same one.
import { createSocket, type Socket } from 'node:dgram'
import { createServer } from 'node:net'

/** Above the ports of the data nodes of `quorate cluster`, and below those that the kernel uses for outgoing connections. */
export const portRange: { first: number; count: number } = { first: 24_000, count: 8_000 }
/** `quorate cluster` takes these if they are free, without a reservation. */
const defaultPorts = [26_379, 26_380, 26_381, 26_382, 27_379, 28_081, 29_092]
const attemptsMax = 1_000
/** Further ports must stay below those for outgoing connections. */
const stepMax = 100

/** Keeps the sockets referenced. A garbage-collected socket would release its port. */
const reservations: Socket[] = []

/**
 * Returns free TCP ports of 127.0.0.1. They belong to this process until it ends, even while its servers are down. To reserve a
 * TCP port, the process binds the UDP port with the same number. The kernel allows this for only one process and releases the
 * port when that process ends. Throws if no port is free.
 */
export async function freePorts(count: number, range: typeof portRange = portRange): Promise<number[]> {
  const ports: number[] = []
  for (let attempt = 0; ports.length < count; attempt++) {
    if (attempt === attemptsMax) throw new Error(`no ${count} ports are free from ${range.first} on`)
    const port = range.first + Math.floor(Math.random() * range.count)
    if (defaultPorts.includes(port)) continue
    if ((await reserve(port)) && (await isFree(port))) ports.push(port)
  }
  return ports
}

function reserve(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4')
    socket.on('error', () => resolve(false))
    socket.bind(port, '127.0.0.1', () => {
      socket.unref()
      reservations.push(socket)
      resolve(true)
    })
  })
}

/** Tries to listen on a port. Reserve it first: otherwise this could disturb another test that is starting a server there. */
function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer()
    server.on('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}

/** Returns a value for `--process-port-step`, and reserves the first `count` further ports after each of `ports`. */
export async function freeStep(ports: readonly number[], count: number): Promise<number> {
  for (let step = 1; step <= stepMax; step++) {
    const further = ports.flatMap((port) => Array.from({ length: count }, (_, at) => port + step * (at + 1)))
    let isUsable = true
    for (const port of further)
      isUsable &&= !defaultPorts.includes(port) && (await reserve(port)) && (await isFree(port))
    if (isUsable) return step
  }
  throw new Error(`no step gives free ports after ${ports.join(', ')}`)
}
