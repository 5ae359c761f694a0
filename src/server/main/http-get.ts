import { get } from 'node:http'
import { connect } from 'node:net'
import type { TlsServer } from '../../base/platform/index.ts'
import { parseClientUrl } from '../config/index.ts'

const bodyLengthMax = 4_096

/** See `NodePlatform.httpGet`. With TLS, this node shows its certificate for clients, as it does for webhooks. */
export function httpGet(
  tls: TlsServer | undefined,
  clientUrl: string,
  path: string,
  timeoutMs: number,
): Promise<string | undefined> {
  return new Promise<string | undefined>((resolve, reject) => {
    const { host, port, isSecure, socketPath } = parseClientUrl(clientUrl)
    if (socketPath !== undefined || (isSecure && tls === undefined)) return resolve(undefined)
    const createConnection = () => (isSecure ? tls?.connect({ host, port }, host) : connect({ host, port }))
    const request = get({ host, port, path, createConnection, signal: AbortSignal.timeout(timeoutMs) })
    request.on('error', reject).on('response', (response) => {
      let body = ''
      response.setEncoding('utf8').on('data', (text: string) => {
        body += text
        if (body.length > bodyLengthMax) request.destroy()
      })
      response.on('error', reject)
      response.on('close', () => resolve(response.complete && response.statusCode === 200 ? body : undefined))
    })
  }).catch(() => undefined)
}
