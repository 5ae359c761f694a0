import { latin1FromBytes, utf8Encode } from '../../../base/util/index.ts'

/** Methods of HTTP/1, and the first word of HTTP/2. None of them begins like the length of a request of an allowed size. */
const httpStart = /^(GET|HEAD|POST|PUT|DELETE|CONNECT|OPTIONS|TRACE|PATCH|PRI) /

/**
 * Recognises clients that speak another protocol by their first bytes. Returns the cause for the log and the response for the
 * client; undefined if it may be a Kafka client.
 */
export function foreignProtocol(
  start: Uint8Array,
): { cause: string; response: Uint8Array | undefined } | undefined {
  // A TLS handshake record of TLS 1.0 to 1.3.
  if (start[0] === 0x16 && start[1] === 0x03) {
    const cause =
      'the client speaks TLS, but this port has no TLS; set security.protocol=PLAINTEXT in the client'
    return { cause, response: undefined }
  }
  if (!httpStart.test(latin1FromBytes(start.subarray(0, 8)))) return undefined
  return { cause: 'the client speaks HTTP, but this port serves the Kafka protocol', response: httpResponse }
}

const httpText = `This port serves the Kafka protocol, not HTTP.
Kafka clients connect here (bootstrap.servers). The etcd API, health checks and metrics have their own port: the one in
--listen-client-urls, which is 2379 by default.
`
const httpResponse = utf8Encode(
  [
    'HTTP/1.1 400 Bad Request',
    'content-type: text/plain; charset=utf-8',
    `content-length: ${httpText.length}`,
    'connection: close',
    '',
    httpText,
  ].join('\r\n'),
)
