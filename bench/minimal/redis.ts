import type { Socket } from 'node:net'
import type { Log } from './log.ts'
import { readBorrowed } from './sockets.ts'

/** Each request of redis-benchmark begins with this byte, and has it nowhere else. */
const star = 0x2a
const getPrefix = Buffer.from('*2\r\n$3\r\nGET')

/** Replies to each request with OK: to GET at once, and to the others when they are in the log. */
export function serveRedis(accepted: Socket, log: Log | undefined): void {
  let isReader: boolean | undefined
  const socket = readBorrowed(accepted, (bytes) => {
    isReader ??= getPrefix.equals(bytes.subarray(0, getPrefix.length))
    let count = 0
    for (let i = 0; i < bytes.length; i++) if (bytes[i] === star) count++
    const reply = (): void => void socket.write('+OK\r\n'.repeat(count), 'latin1')
    if (log === undefined || isReader) reply()
    else log.add(Buffer.from(bytes), count, reply)
  })
}
