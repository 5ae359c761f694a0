import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2'
import { type ErrorCode, isQuorateError, QuorateError } from '../base/util/index.ts'
import { decodeAuthenticateResponse, encodeAuthenticateRequest } from '../etcd/codec/index.ts'
import type { ClientArguments, Flags } from './client-arguments.ts'
import { readPassword } from './root-password.ts'

const defaultEndpoint = 'http://127.0.0.1:2379'
const defaultTimeoutSeconds = 30
const authenticatePath = '/etcdserverpb.Auth/Authenticate'
/** A message has a head of five bytes: u8 compressed | u32 size, big-endian. */
const messageHeadBytes = 5
const messageBytesMax = 512 * 1024 * 1024
const pingsPerTimeout = 3
/** What the server may send ahead. With the 64 KiB of HTTP/2, it would wait for the client most of the time. */
const windowBytes = 4 * 1024 * 1024

/** The flags of commands that connect to a server of etcd's API. */
export const etcdClientFlags: Flags = {
  endpoints: { type: 'string' },
  timeout: { type: 'string' },
  user: { type: 'string' },
  'password-file': { type: 'string' },
  'ca-file': { type: 'string' },
  'cert-file': { type: 'string' },
  'key-file': { type: 'string' },
}

/** A connection to one member of a cluster, of Quorate or etcd. */
export class EtcdClient {
  readonly #host: string
  readonly #session: ClientHttp2Session
  readonly #pings: NodeJS.Timeout
  readonly #login: { readonly name: string; readonly password: string } | undefined
  #token: string | undefined
  /** Why the connection has ended. The error of a stream says less. */
  #failure: Error | undefined

  /**
   * Connects to `address`, by default to the server that the flag `server` names. The flags for TLS and the user begin with
   * `prefix`. Errors: `flag-invalid`, `address-invalid`.
   */
  constructor(
    args: ClientArguments,
    server = 'endpoints',
    prefix = '',
    address: string = args.text(server) ?? defaultEndpoint,
  ) {
    const timeoutMs = (args.count('timeout', 1) ?? defaultTimeoutSeconds) * 1_000
    const tls = args.tlsFiles(prefix)
    this.#login = loginOf(args, prefix)
    const url = endpointOf(server, address, tls === undefined ? 'http' : 'https')
    this.#host = url.host
    this.#session = connect(url.origin, {
      ...tls,
      allowPartialTrustChain: true,
      settings: { initialWindowSize: windowBytes },
    })
    this.#session.once('connect', (session) => session.setLocalWindowSize(windowBytes))
    this.#session.on('error', (error) => {
      this.#failure = error
    })
    this.#pings = pingRegularly(this.#session, timeoutMs)
  }

  /**
   * Sends one request, and returns the responses as they arrive. An endless call goes on until the caller stops reading. Errors:
   * `connection-lost`; `frame-malformed`; `unimplemented`; `invalid-argument` with the text of the server, if it refuses the
   * request.
   */
  async *responses(
    path: string,
    request: Uint8Array,
    isEndless = false,
  ): AsyncGenerator<Uint8Array, void, void> {
    if (this.#login !== undefined && path !== authenticatePath)
      this.#token ??= await this.#authenticate(this.#login)
    const stream = this.#session.request({
      [constants.HTTP2_HEADER_METHOD]: 'POST',
      [constants.HTTP2_HEADER_PATH]: path,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...(this.#token !== undefined && { token: this.#token }),
    })
    const status = statusOf(stream)
    const head = Buffer.alloc(messageHeadBytes)
    head.writeUInt32BE(request.length, 1)
    stream.write(Buffer.concat([head, request]))
    if (!isEndless) stream.end()
    try {
      yield* messagesOf(stream)
    } catch (error) {
      if (isQuorateError(error)) throw error
      const cause = this.#failure?.message ?? (error instanceof Error ? error.message : String(error))
      throw new QuorateError('connection-lost', `${this.#host}: ${cause}`, { cause: error })
    } finally {
      stream.destroy()
    }
    const { code, text } = status()
    if (code !== '0')
      throw new QuorateError(errorCodeOf(code), `${this.#host}: ${text || `status ${code ?? 'missing'}`}`)
  }

  /** Returns the only response. Errors: as `responses`. */
  async call(path: string, request: Uint8Array): Promise<Uint8Array> {
    let answer: Uint8Array | undefined
    for await (const response of this.responses(path, request)) answer ??= response
    if (answer === undefined) throw new QuorateError('frame-malformed', `${this.#host} has sent no response`)
    return answer
  }

  async #authenticate(login: { readonly name: string; readonly password: string }): Promise<string> {
    return decodeAuthenticateResponse(await this.call(authenticatePath, encodeAuthenticateRequest(login)))
      .token
  }

  close(): void {
    clearInterval(this.#pings)
    this.#session.destroy()
  }
}

/** `status` is that of gRPC: 12 for an unknown method, 14 for a server that ends. One that was killed sends none. */
function errorCodeOf(status: string | undefined): ErrorCode {
  if (status === '12') return 'unimplemented'
  return status === undefined || status === '14' ? 'connection-lost' : 'invalid-argument'
}

/** The user and the password that the flags name, or the environment for those without a prefix. Error: `flag-invalid`. */
export function loginOf(
  args: ClientArguments,
  prefix: string,
): { name: string; password: string } | undefined {
  const { QUORATE_USER, QUORATE_PASSWORD } = prefix === '' ? process.env : {}
  const file = args.text(`${prefix}password-file`)
  const name = args.text(`${prefix}user`) ?? (QUORATE_USER || undefined)
  const password = file === undefined ? QUORATE_PASSWORD || undefined : readPassword(file)
  if ((name === undefined) !== (password === undefined)) {
    throw new QuorateError('flag-invalid', `--${prefix}user and --${prefix}password-file are needed together`)
  }
  return name === undefined || password === undefined ? undefined : { name, password }
}

function endpointOf(flag: string, text: string, defaultScheme: string): URL {
  if (text.includes(',')) throw new QuorateError('flag-invalid', `--${flag} must name one member`)
  const url = URL.parse(text.includes('://') ? text : `${defaultScheme}://${text}`)
  if (url !== null && ['http:', 'https:'].includes(url.protocol) && url.pathname.length <= 1) return url
  throw new QuorateError('address-invalid', `"${text}" in --${flag} is not of the form http://HOST:PORT`)
}

/** A server may work for long before it answers. So a wait ends only if the server does not answer pings either. */
function pingRegularly(session: ClientHttp2Session, timeoutMs: number): NodeJS.Timeout {
  let answeredMs = performance.now()
  return setInterval(() => {
    if (performance.now() - answeredMs > timeoutMs) {
      session.destroy(new Error(`no answer for ${timeoutMs / 1_000} s (--timeout)`))
    } else if (!session.destroyed && !session.connecting) {
      session.ping((error) => {
        if (error === null) answeredMs = performance.now()
      })
    }
  }, timeoutMs / pingsPerTimeout)
}

/** The status comes in the trailers, or in the headers of a response without messages. */
function statusOf(stream: ClientHttp2Stream): () => { code: string | undefined; text: string } {
  let code: string | undefined
  let text = ''
  const read = (headers: Readonly<Record<string, unknown>>): void => {
    if (headers['grpc-status'] === undefined) return
    code = String(headers['grpc-status'])
    const detail = headers['quorate-detail']
    text =
      decodeURIComponent(String(headers['grpc-message'] ?? '')) + (detail === undefined ? '' : `: ${detail}`)
  }
  stream.on('response', read)
  stream.on('trailers', read)
  return () => ({ code, text })
}

async function* messagesOf(stream: ClientHttp2Stream): AsyncGenerator<Uint8Array, void, void> {
  let parts: Buffer[] = []
  let size = 0
  let wanted = messageHeadBytes
  for await (const data of stream as AsyncIterable<Buffer>) {
    parts.push(data)
    size += data.length
    if (size < wanted) continue
    let rest = Buffer.concat(parts)
    for (;;) {
      wanted = rest.length < messageHeadBytes ? messageHeadBytes : messageHeadBytes + rest.readUInt32BE(1)
      if (wanted > messageBytesMax || (rest[0] ?? 0) !== 0) {
        throw new QuorateError('frame-malformed', 'the server does not speak gRPC without compression')
      }
      if (rest.length < wanted) break
      yield rest.subarray(messageHeadBytes, wanted)
      rest = rest.subarray(wanted)
    }
    parts = [rest]
    size = rest.length
  }
}
