// A server that shows how many requests redis-benchmark can send, and what the sockets of Node cost.
import { createServer } from 'node:net'

/** Each request of the benchmark begins with this byte, and has it nowhere else. */
const star = 0x2a

/** Answers each request with OK. */
export function serveWithoutWork(host: string, port: number): void {
  const server = createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => undefined)
    socket.on('data', (bytes: Buffer) => {
      let count = 0
      for (let i = 0; i < bytes.length; i++) if (bytes[i] === star) count++
      socket.write('+OK\r\n'.repeat(count), 'latin1')
    })
  })
  server.listen(port, host)
}
