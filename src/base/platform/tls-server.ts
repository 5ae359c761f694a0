import type { X509Certificate } from 'node:crypto'
import { isIP, type Socket, type TcpNetConnectOpts } from 'node:net'
import type { SecureContext, SecureContextOptions, Server, TLSSocket } from 'node:tls'
import type { Logger } from '../io/index.ts'
import { within } from '../queues/index.ts'
import { isValidFor } from './certificate.ts'
import { distrustOf, trustIntermediates } from './certificate-trust.ts'
import { createNodeTime } from './time.ts'

/** Failed handshakes are logged at most this often. Those in between have the level `debug`. */
const logEveryMs = 1_000
/** New connections use renewed files after this time. */
const renewEveryMs = 1_000
/** A disk that hangs can occupy the thread pool, so that no file is read. After this time, handshakes use the old settings. */
const renewMsMax = 2_000
const handshakeMs = 10_000
/**
 * The first protocol that the client also knows is chosen. gRPC clients offer only h2. Browsers, curl and Prometheus offer both,
 * and get HTTP/1, because only that serves probes and metrics.
 */
const protocols = ['http/1.1', 'h2']
/** The first byte of a connection with TLS. */
const handshakeType = 22

export interface TlsSettings {
  /** The certificate of this server, followed by those of intermediate CAs. All certificates and keys here are in PEM. */
  readonly certificate: Buffer
  readonly key: Buffer
  /** Clients must have a certificate from one of these CAs. Undefined: they need none. */
  readonly clientAuthorities: Buffer | undefined
  /** Returns the reason to refuse a certificate although a trusted CA signed it, or undefined. */
  readonly refusalOf: (certificate: X509Certificate) => string | undefined
  /** Whether the common name of a client's certificate is the name of a user. */
  readonly usesClientNames: boolean
  /** Returns the reason to refuse this certificate from this IP address. Never rejects. Default: all are accepted. */
  readonly addressRefusalOf?: (certificate: X509Certificate, address: string) => Promise<string | undefined>
  /** The client certificate for `connect`. Default: `certificate` and `key`. */
  readonly clientPair?: { readonly certificate: Buffer; readonly key: Buffer } | undefined
  /** How `connect` verifies servers. Default: it does not. */
  readonly servers?: ServerCheck | undefined
  /** The allowed ciphers, as OpenSSL's names separated by colons. Undefined: Node's default. */
  readonly ciphers: string | undefined
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3'
  readonly maxVersion: 'TLSv1.2' | 'TLSv1.3'
}

export interface ServerCheck {
  /** The CAs that a server's certificate must come from. Undefined: the CAs that the system trusts. */
  readonly authorities: Buffer | undefined
  /** Returns the reason to refuse a server's certificate although a trusted CA signed it, or undefined. */
  readonly refusalOf: TlsSettings['refusalOf']
}

export interface TlsServerOptions {
  readonly settings: TlsSettings
  /** Returns new settings, which `checkTlsSettings` has accepted, when the files have changed. Never throws. */
  readonly renew: () => Promise<TlsSettings | undefined>
  readonly logger: Logger
}

/**
 * Makes TLS handshakes on sockets that a listener has accepted.
 *
 * Node's TLS server does the work without listening. It does not tell which accepted socket a secure one belongs to, so both are
 * matched by their addresses.
 */
export class TlsServer {
  readonly #server: Server
  readonly #options: TlsServerOptions
  readonly #time = createNodeTime()
  #settings: TlsSettings
  /** The TLS context for `connect`, made from `#settings` at its first use. */
  #clientContext: SecureContext | undefined
  /** The callbacks of pending handshakes, by the addresses of the socket. */
  readonly #handshakes = new Map<string, (secure: Socket) => void>()
  /**
   * The latest check for renewed files. A handshake waits for it, so that it never uses an old certificate after a long pause.
   */
  #renewal: Promise<void> = Promise.resolve()
  #renewalMs: number
  #isRenewing = false
  #lastLogMs = Number.NEGATIVE_INFINITY

  constructor(options: TlsServerOptions) {
    const { settings } = options
    this.#options = options
    this.#settings = settings
    this.#renewalMs = performance.now()
    this.#server = this.#createServer((secure) => {
      const addresses = addressesOf(secure)
      const onSecure = this.#handshakes.get(addresses)
      this.#handshakes.delete(addresses)
      return secure.remoteAddress === undefined ? undefined : onSecure
    })
  }

  /** `takeCallback` returns the callback for the handshake of this socket, or undefined if it has closed. */
  #createServer(takeCallback: (secure: TLSSocket) => ((secure: Socket) => void) | undefined): Server {
    // Load it only when used: most servers have no TLS.
    const server = process.getBuiltinModule('node:tls').createServer({
      ...contextOf(this.#settings),
      handshakeTimeout: handshakeMs,
      ALPNProtocols: protocols,
      requestCert: this.#settings.clientAuthorities !== undefined,
      // Node only reports whether it trusts the client, so that the cause can be logged.
      rejectUnauthorized: false,
    })
    trustIntermediates(server, this.#options.logger)
    server.on('secureConnection', (secure) => {
      // This comes first, because an error without a listener would end the process.
      secure.on('error', () => undefined)
      this.#checkClient(secure, takeCallback(secure))
    })
    server.on('tlsClientError', (error: NodeJS.ErrnoException & { reason?: string }, secure) => {
      // A client that disconnects is not worth a line.
      if (error.code === 'ECONNRESET') secure.destroy()
      else this.#refuse(secure, notTls(error.reason) ?? error.message)
    })
    return server
  }

  /**
   * Starts a handshake, and takes ownership of `socket`. Bytes that were read from it must have been put back. The socket closes
   * if the handshake fails or takes more than ten seconds.
   */
  accept(socket: Socket, onSecure: (secure: Socket) => void): void {
    this.#renewWhenDue()
    void this.#renewal.then(() => {
      if (!socket.destroyed) this.#begin(socket, onSecure)
    })
  }

  /** Like `accept`, but a client may also begin without TLS. Then `onReady` gets the socket itself. */
  acceptWithOrWithoutTls(socket: Socket, onReady: (socket: Socket) => void): void {
    const giveUp = (): void => void socket.destroy()
    socket.setTimeout(handshakeMs, giveUp)
    socket.once('data', (chunk: Buffer) => {
      socket.setTimeout(0, giveUp)
      socket.pause()
      socket.unshift(chunk)
      if (chunk[0] === handshakeType) this.accept(socket, onReady)
      else onReady(socket)
    })
    socket.resume()
  }

  /**
   * Connects to another server as a client. The socket emits `secureConnect` after the handshake. It is destroyed by then, with
   * an error that names the cause, if the certificate of the server is not accepted. `host` is what it must be valid for.
   */
  connect(options: TcpNetConnectOpts, host: string): TLSSocket {
    // Renewed files count from the next connection on.
    this.#renewWhenDue()
    const { servers } = this.#settings
    this.#clientContext ??= clientContextOf(this.#settings)
    const secure = process.getBuiltinModule('node:tls').connect({
      ...options,
      secureContext: this.#clientContext,
      // An IP address cannot be the name of a server (RFC 6066, section 3).
      ...(isIP(host) === 0 && { servername: host }),
      // The certificate is checked below, so that the error names the cause.
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    })
    secure.once('secureConnect', () => {
      const refusal = servers === undefined ? undefined : refusalOfServer(secure, host, servers)
      if (refusal !== undefined) secure.destroy(new Error(`the certificate of the server ${refusal}`))
    })
    return secure
  }

  /** The settings that a new connection would get. */
  async currentSettings(): Promise<TlsSettings> {
    this.#renewWhenDue()
    await this.#renewal
    return this.#settings
  }

  #renewWhenDue(): void {
    const nowMs = performance.now()
    if (this.#isRenewing || nowMs - this.#renewalMs < renewEveryMs) return
    this.#renewalMs = nowMs
    this.#isRenewing = true
    const renewed = this.#renew()
      .catch((error: unknown) => {
        this.#options.logger.log('error', 'tls-files-not-renewed', { error: String(error) })
      })
      .finally(() => {
        this.#isRenewing = false
      })
    this.#renewal = within(this.#time, renewMsMax, renewed)
  }

  async #renew(): Promise<void> {
    const settings = await this.#options.renew()
    if (settings === undefined) return
    this.#server.setSecureContext(contextOf(settings))
    trustIntermediates(this.#server, this.#options.logger)
    this.#settings = settings
    this.#clientContext = undefined
  }

  #begin(socket: Socket, onSecure: (secure: Socket) => void): void {
    if (socket.remoteAddress === undefined) {
      // Unix sockets have no addresses. So each handshake has a server of its own, which costs a millisecond.
      this.#createServer(() => onSecure).emit('connection', socket)
      return
    }
    const addresses = addressesOf(socket)
    this.#handshakes.set(addresses, onSecure)
    socket.once('close', () => {
      if (this.#handshakes.get(addresses) === onSecure) this.#handshakes.delete(addresses)
    })
    this.#server.emit('connection', socket)
  }

  #checkClient(secure: TLSSocket, onSecure: ((secure: Socket) => void) | undefined): void {
    const { addressRefusalOf, clientAuthorities, usesClientNames } = this.#settings
    const finish = (refusal: string | undefined): void => {
      if (refusal !== undefined) this.#refuse(secure, `client certificate: ${refusal}`)
      else if (onSecure === undefined || secure.destroyed) secure.destroy()
      else {
        if (usesClientNames && clientAuthorities !== undefined) noteClientName(secure)
        onSecure(secure)
      }
    }
    const refusal = this.#refusalOf(secure)
    const certificate = secure.getPeerX509Certificate()
    if (refusal !== undefined || certificate === undefined || addressRefusalOf === undefined) finish(refusal)
    else void addressRefusalOf(certificate, secure.remoteAddress ?? '').then(finish)
  }

  /** Returns the reason to refuse the client, or undefined. */
  #refusalOf(secure: TLSSocket): string | undefined {
    const { clientAuthorities, refusalOf } = this.#settings
    if (clientAuthorities === undefined) return undefined
    const certificate = secure.getPeerX509Certificate()
    if (certificate === undefined) return 'MISSING'
    return distrustOf(secure, certificate, 'client', clientAuthorities) ?? refusalOf(certificate)
  }

  #refuse(secure: TLSSocket, cause: string): void {
    const nowMs = performance.now()
    const isRecent = nowMs - this.#lastLogMs < logEveryMs
    if (!isRecent) this.#lastLogMs = nowMs
    const peer = `${secure.remoteAddress ?? 'unknown'}:${secure.remotePort ?? 0}`
    this.#options.logger.log(isRecent ? 'debug' : 'info', 'tls-handshake-failed', { peer, cause })
    secure.destroy()
  }
}

const clientNames = new WeakMap<Socket, string>()

/** Returns the user name in a client's verified certificate. Undefined if it has none, or the server does not use these names. */
export function clientNameOf(socket: Socket): string | undefined {
  return clientNames.get(socket)
}

/** Remembers the user name in the client's certificate. As in Go, the last common name counts. A user name has no zero byte. */
function noteClientName(secure: TLSSocket): void {
  const names: string | readonly string[] | undefined = secure.getPeerCertificate().subject?.CN
  const name = typeof names === 'string' ? names : names?.at(-1)
  if (name !== undefined && name !== '' && !name.includes('\0')) clientNames.set(secure, name)
}

function notTls(reason: string | undefined): string | undefined {
  return reason === 'wrong version number' ? `${reason}: the client uses no TLS` : reason
}

/** Returns the reason to refuse this certificate, as the end of a sentence. */
function refusalOfServer(secure: TLSSocket, host: string, servers: ServerCheck): string | undefined {
  const certificate = secure.getPeerX509Certificate()
  if (certificate === undefined) return 'is missing'
  const code = distrustOf(secure, certificate, 'server', servers.authorities)
  if (code !== undefined) {
    return `${reasons[code] ?? (/SELF_SIGNED|ISSUER|LEAF/.test(code) ? fromStranger : 'is not accepted')} (${code})`
  }
  if (!isValidFor(certificate, host)) {
    return `is not valid for ${host}, but for ${certificate.subjectAltName ?? 'no host'}`
  }
  const refusal = servers.refusalOf(certificate)
  return refusal === undefined ? undefined : `is not accepted: ${refusal}`
}

const fromStranger = 'comes from an unknown authority'
const reasons: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'has expired',
  CERT_NOT_YET_VALID: 'is not valid yet',
}

/** Throws OpenSSL's error if it cannot use the settings. */
export function checkTlsSettings(settings: TlsSettings): void {
  process.getBuiltinModule('node:tls').createSecureContext(contextOf(settings))
  clientContextOf(settings)
}

function clientContextOf(settings: TlsSettings): SecureContext {
  const { clientPair, servers } = settings
  const tls = process.getBuiltinModule('node:tls')
  const ca = servers && (servers.authorities ?? tls.getCACertificates('system'))
  return tls.createSecureContext({
    ...contextOf({ ...settings, ...clientPair }),
    ...(ca && { ca }),
    allowPartialTrustChain: true,
  })
}

function contextOf(settings: TlsSettings): SecureContextOptions {
  const { certificate, key, clientAuthorities, ciphers, minVersion, maxVersion } = settings
  return {
    cert: certificate,
    key,
    minVersion,
    maxVersion,
    ...(ciphers === undefined ? {} : { ciphers }),
    ...(clientAuthorities === undefined ? {} : { ca: clientAuthorities }),
  }
}

function addressesOf(socket: Socket): string {
  const { remoteAddress, remotePort, localAddress, localPort } = socket
  return `${remoteAddress}:${remotePort}-${localAddress}:${localPort}`
}
