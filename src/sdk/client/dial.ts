import { readFileSync } from 'node:fs'
import { connect, isIP, type Socket } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import type { Endpoint } from './endpoints.ts'

/**
 * Each certificate and key is a PEM string, or the path of a file. Files are read again for each connection, so that a new
 * certificate needs no restart.
 */
export interface ClientTlsOptions {
  /** The CAs for the certificates of the servers. Default: those that Node trusts. */
  readonly ca?: string | Uint8Array | URL | undefined
  /** The certificate of the client, if the servers ask for one. */
  readonly cert?: string | Uint8Array | URL | undefined
  readonly key?: string | Uint8Array | URL | undefined
  /** The name in the certificates of the servers. Default: the host in the address. */
  readonly serverName?: string | undefined
}

const keepAliveMs = 15_000

/** Resolves with a connected socket. `opened` gets the socket at once, so that the caller can abort the attempt. */
export function dial(
  { at, isSecure }: Endpoint,
  tls: ClientTlsOptions,
  timeoutMs: number,
  opened: (socket: Socket) => void,
  timeoutText = `no answer within ${timeoutMs} ms`,
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const common = { ...at, keepAlive: true, keepAliveInitialDelay: keepAliveMs }
    // node:tls is loaded lazily: it takes as long to load as the rest of the client, and many programs need no TLS.
    const socket = isSecure
      ? process.getBuiltinModule('node:tls').connect({
          ...common,
          ALPNProtocols: ['h2'],
          ...tlsOptionsOf(tls),
        })
      : connect(common)
    opened(socket.unref())
    const timer = setTimeout(() => fail(new Error(timeoutText)), timeoutMs).unref()
    const fail = (error: Error): void => {
      clearTimeout(timer)
      socket.destroy()
      reject(error)
    }
    socket.on('error', fail)
    socket.once('close', () => fail(new Error('closed')))
    socket.once(isSecure ? 'secureConnect' : 'connect', () => {
      clearTimeout(timer)
      resolve(socket.setNoDelay(true))
    })
  })
}

/** Returns the options for `tls.connect`. It reads the files at each call. */
export function tlsOptionsOf({ ca, cert, key, serverName }: ClientTlsOptions): ConnectionOptions {
  return {
    ...(ca !== undefined && { ca: pem(ca), allowPartialTrustChain: true }),
    ...(cert !== undefined && { cert: pem(cert) }),
    ...(key !== undefined && { key: pem(key) }),
    ...(serverName !== undefined && identityOptionsOf(serverName)),
  }
}

/** Returns the options that check the certificate against `serverName`. Node throws if SNI gets an IP address. */
function identityOptionsOf(serverName: string): ConnectionOptions {
  if (isIP(serverName) === 0) return { servername: serverName }
  const { checkServerIdentity } = process.getBuiltinModule('node:tls')
  return { checkServerIdentity: (_, certificate) => checkServerIdentity(serverName, certificate) }
}

function pem(given: string | Uint8Array | URL): string | Buffer {
  if (typeof given === 'string' && given.includes('-----BEGIN ')) return given
  return given instanceof Uint8Array ? Buffer.from(given) : readFileSync(given)
}
