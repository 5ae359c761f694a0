import type { Socket } from 'node:net'

/** HTTP/2 on one connection: the project's own implementation (own-session.ts) or Node's (node-session.ts). */
export interface Session {
  /** The client's first SETTINGS have arrived. */
  readonly isEstablished: boolean
  readonly openCallCount: number
  /** Unread responses, unparsed input and incomplete requests. Node's library does not report them. */
  readonly bufferedBytes?: number
  /** The client has made no call yet, or broke the protocol. At the connection limit, a new client may take its place. */
  readonly isReplaceable: boolean
  /** Sends a PING, so that a live client sends something. */
  ping(): void
  /** Sends GOAWAY. The connection closes when its open calls have ended. */
  close(): void
  destroy(): void
}

/** Returns host:port of the client while its socket is open. Call it only when needed: it costs a system call. */
export function peerOf(socket: Socket): string {
  return `${socket.remoteAddress ?? 'unknown'}:${socket.remotePort ?? 0}`
}
