/**
 * Byte streams between nodes with the guarantees of TCP: bytes arrive in order within a connection. There is no order
 * between connections.
 * Handlers are never called from inside the call that triggers them, and must not throw.
 */
export interface Network {
  /**
   * Listens at every address that the host name resolves to on this machine; for `localhost` these are both loopback
   * addresses. Port 0 selects one free port for all of them. Errors: `address-in-use`, `address-invalid`.
   */
  listen(address: Address, onConnection: (connection: Connection) => void): Promise<Listener>
  /**
   * Resolves once connected. Error: `connect-failed` when the peer refuses, is unreachable or does not respond within
   * `timeoutMs`.
   */
  connect(address: Address, timeoutMs: number): Promise<Connection>
}

export type Address = {
  host: string
  port: number
  /** A Unix socket. Then the host is empty and the port is 0. */
  readonly socketPath?: string
  /** The connection uses TLS. The simulated network has none and ignores this. */
  readonly isSecure?: true
  /** A listener at this address accepts connections with and without TLS. */
  readonly isTlsOptional?: true
  /** With TLS: the host that the certificate of the other side must be valid for. Default: `host`. */
  readonly certificateHost?: string
}

export interface Listener {
  /** The address in use, with the selected port when 0 was requested. */
  readonly address: Address
  /** Stops accepting. Existing connections stay open. */
  close(): Promise<void>
}

export interface Connection {
  /** Address of the peer, for logs. */
  readonly remote: string
  /** The user name in the client's verified certificate (--client-cert-auth). */
  readonly clientName?: string | undefined
  /** Must be called once, right after the connection is received. Incoming data waits until then. */
  setHandlers(handlers: ConnectionHandlers): void
  /**
   * Queues bytes, which must not change afterwards. Returns false if the buffer is over its limit: wait for `onDrain` then. The
   * connection takes ownership of the buffers in `unused`, and frees them when these bytes and all before them are sent.
   */
  write(bytes: Uint8Array, unused?: readonly Uint8Array[]): boolean
  /** Like `write`, for a Latin-1 string. A short string needs no buffer of its own, and may be held until the end of the turn. */
  writeLatin1?(text: string): boolean
  /** Like `write`, but the caller may change the bytes as soon as it returns. */
  writeBorrowed?(bytes: Uint8Array): boolean
  /** Bytes queued and not yet accepted by the network. */
  readonly bufferedBytes: number
  /** Pauses and resumes `onData`, to apply back-pressure to the sender. */
  pauseReading(): void
  resumeReading(): void
  /** Frees bytes from `onData` that have no references left, so that the garbage collector runs less often. */
  free?(bytes: Uint8Array): void
  /** Sends the queued bytes, then closes. */
  end(): void
  /** Closes at once. Queued bytes are lost. */
  destroy(): void
}

export interface ConnectionHandlers {
  /** The receiver owns the bytes and may keep them, unless it `borrowsData`. */
  onData(bytes: Uint8Array): void
  /**
   * Promises that `onData` neither keeps nor frees its bytes, so the next read may overwrite them. That saves an allocation for
   * each read.
   */
  readonly borrowsData?: true
  /**
   * With `borrowsData`: allows `onData` to be delayed until the other ready sockets are read, so it may still be called after
   * `pauseReading` or `destroy`. It comes before the next turn, and before the end or close of any connection.
   */
  readonly gathersReads?: true
  onDrain(): void
  /**
   * Called when the other side sends nothing more, and may still read. Call `end` when everything is sent; after a few seconds
   * the connection closes anyway. Without this handler, it ends at once.
   */
  onEnd?(): void
  /** Called exactly once, as the last event. `reason` is for logs. */
  onClose(reason: string): void
}
