// Greets an advertised address in its protocol, without credentials. A proxy may accept a connection that leads nowhere.
import { isIP, type Socket } from 'node:net'
import { messageOf } from '../../base/util/index.ts'
import { type ClientTlsOptions, dial } from '../../sdk/client/index.ts'
import type { Advertised } from '../../server/checkup/index.ts'

interface Greeting {
  readonly request: Buffer
  /** Matches the first bytes of the response, as Latin-1. */
  readonly response: RegExp
  readonly responseBytes: number
}

const redis: Greeting = { request: Buffer.from('PING\r\n'), response: /^[+-]/, responseBytes: 1 }
const greetings: Readonly<Record<Advertised['protocol'], Greeting>> = {
  // The preface of HTTP/2 with empty settings. The server begins with its own settings, a frame of type 4.
  etcd: {
    request: Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0', 'latin1'),
    response: new RegExp(`^.{3}${String.fromCharCode(4)}`, 's'),
    responseBytes: 4,
  },
  // Size 10, ApiVersions in version 0, a correlation id and no client id. The response has its size and that id.
  Kafka: {
    request: Buffer.from('\0\0\0\x0a\0\x12\0\0ping\xff\xff', 'latin1'),
    response: /^.{4}ping/s,
    responseBytes: 8,
  },
  Redis: redis,
  'Redis Cluster': redis,
  'Redis Sentinel': redis,
  // Any status will do: the registry may want a login.
  'Schema registry': {
    request: Buffer.from('OPTIONS / HTTP/1.0\r\n\r\n'),
    response: /^HTTP\//,
    responseBytes: 5,
  },
}

/** Resolves with the reason why clients fail at this address, or with undefined if it works. */
export async function probeAddress(
  { protocol, host, port, isSecure }: Advertised,
  tls: ClientTlsOptions | undefined,
  timeoutMs: number,
): Promise<string | undefined> {
  const { request, response, responseBytes } = greetings[protocol]
  const serverName = isIP(host) === 0 ? host : undefined
  let socket: Socket | undefined
  try {
    const endpoint = { text: host, isSecure, at: { host, port } }
    socket = await dial(endpoint, { serverName, ...tls }, timeoutMs, (opened) => opened.ref())
    socket.setTimeout(timeoutMs, () => socket?.destroy(new Error(`no answer within ${timeoutMs} ms`)))
    socket.write(request)
    let received = ''
    for await (const chunk of socket) {
      received += (chunk as Buffer).toString('latin1')
      if (received.length >= responseBytes)
        return response.test(received) ? undefined : `what answers there does not speak ${protocol}`
    }
    return 'the connection was closed without an answer'
  } catch (error) {
    // Node reports each address of a name separately.
    return messageOf(error instanceof AggregateError ? error.errors[0] : error).trim()
  } finally {
    socket?.destroy()
  }
}
