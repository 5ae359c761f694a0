import { emptyBytes, QuorateError } from '../../base/util/index.ts'
import { type Endpoint, MemberClient } from '../../sdk/client/index.ts'
import { type ClientArguments, connectionFlags, type Flags } from './client-arguments.ts'
import { readPassword } from './passwords.ts'

const defaultEndpoint = 'http://127.0.0.1:2379'
const defaultTimeoutSeconds = 30

/** The flags of commands that connect to a server of etcd's API. */
export const etcdClientFlags: Flags = { endpoints: { type: 'string' }, ...connectionFlags }

interface MemberFlags {
  readonly server?: string
  readonly prefix?: string
  readonly address?: string | undefined
}

/**
 * Returns a client for `address`, by default for the member that the flag `server` names. The flags for TLS and the user begin
 * with `prefix`. Errors: `flag-invalid`, `address-invalid`.
 */
export function connectMember(
  args: ClientArguments,
  { server = 'endpoints', prefix = '', address = args.text(server) ?? defaultEndpoint }: MemberFlags = {},
): MemberClient {
  const timeoutSeconds = args.count('timeout', 1) ?? defaultTimeoutSeconds
  const tls = args.tlsFiles(prefix)
  return new MemberClient({
    tls,
    login: loginOf(args, prefix),
    endpoint: endpointOf(server, address, tls === undefined ? 'http' : 'https'),
    timeoutMs: timeoutSeconds * 1_000,
    timeoutText: `no answer for ${timeoutSeconds} s (--timeout)`,
  })
}

/** Makes one call on a connection of its own. */
export function callMember(
  args: ClientArguments,
  address: string | undefined,
  path: string,
  request: Uint8Array = emptyBytes,
): Promise<Uint8Array> {
  const member = connectMember(args, { address })
  return member.call(path, request).finally(() => member.close())
}

/** The members from --endpoints or the environment. etcdctl's variable counts, too. */
export function endpointsOf(args: ClientArguments, fallback: string = defaultEndpoint): readonly string[] {
  const { QUORATE_ENDPOINTS, ETCDCTL_ENDPOINTS } = process.env
  const text = args.text('endpoints') ?? (QUORATE_ENDPOINTS || ETCDCTL_ENDPOINTS || fallback)
  return text.split(',').map((part) => part.trim())
}

/** Returns the credentials from the flags or, without a prefix, from the environment. Error: `flag-invalid`. */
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

function endpointOf(flag: string, text: string, defaultScheme: string): Endpoint {
  if (text.includes(',')) throw new QuorateError('flag-invalid', `--${flag} must name one member`)
  const url = URL.parse(text.includes('://') ? text : `${defaultScheme}://${text}`)
  if (url === null || !['http:', 'https:'].includes(url.protocol) || url.pathname.length > 1)
    throw new QuorateError('address-invalid', `"${text}" in --${flag} is not of the form http://HOST:PORT`)
  const isSecure = url.protocol === 'https:'
  const port = Number(url.port || (isSecure ? 443 : 80))
  return { text: url.host, isSecure, at: { host: url.hostname.replace(/^\[|\]$/g, ''), port } }
}
