// The `CallHistory` of each socket, which the write guards of its calls share.
import type { Socket } from 'node:net'
import type { Caller, CallHistory } from '../outages/index.ts'

const histories = new WeakMap<Socket, CallHistory>()

/** Records when the socket was accepted, on the monotonic clock. Nothing on it can have been sent during an earlier partition. */
export function noteAccepted(socket: Socket, atMs: number): void {
  historyOf(socket).calledMs = atMs
}

export function callerOf(socket: Socket): Caller {
  // The end of the input is known some turns before the socket closes.
  return { hasLeft: () => socket.readableEnded || socket.destroyed, history: historyOf(socket) }
}

function historyOf(socket: Socket): CallHistory {
  let history = histories.get(socket)
  if (history === undefined) {
    history = { calledMs: Number.NEGATIVE_INFINITY, retransmittedByMs: Number.NEGATIVE_INFINITY }
    histories.set(socket, history)
  }
  return history
}
