import type { Socket } from 'node:net'
import { flushSoon } from '../../src/base/platform/index.ts'
import type { Leadership } from './leadership.ts'
import type { Log } from './log.ts'
import { readBorrowed } from './sockets.ts'

/** Each request of redis-benchmark begins with this byte, and has it nowhere else. */
const star = 0x2a
const getPrefix = Buffer.from('*2\r\n$3\r\nGET')

/** Replies to each request with OK: to GET when `leadership` is confirmed, and to the others when they are in the log. */
export function serveRedis(accepted: Socket, log?: Log, leadership?: Leadership): void {
  let isReader: boolean | undefined
  const socket = readBorrowed(accepted, (bytes) => {
    isReader ??= getPrefix.equals(bytes.subarray(0, getPrefix.length))
    let count = 0
    for (let i = 0; i < bytes.length; i++) if (bytes[i] === star) count++
    const reply = (): void => void socket.write('+OK\r\n'.repeat(count), 'latin1')
    if (log !== undefined && !isReader) log.add(Buffer.from(bytes), count, reply)
    else if (leadership === undefined) flushSoon({ flush: reply })
    else leadership.confirm(reply)
  })
}
