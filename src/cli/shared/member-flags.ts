import { readPassword } from '../../base/platform/index.ts'
import { printMessage } from '../../base/terminal/index.ts'
import { emptyBytes, isQuorateError, present, QuorateError } from '../../base/util/index.ts'
import { decodeMembersResponse, encodeMemberListRequest, type Member } from '../../etcd/codec/index.ts'
import { type Endpoint, MemberClient, readEndpoints } from '../../sdk/client/index.ts'
import type { ClientArguments } from './client-arguments.ts'

const defaultEndpoint = '127.0.0.1:2379'
const timeoutMsDefault = 30_000

interface MemberFlags {
  readonly server?: string
  readonly prefix?: string
  readonly address?: string | undefined
}

/**
 * Returns a client for `address`, by default for the member that the flag `server` names. The flags for TLS and the user begin
 * with `prefix`. Errors: `flag-invalid`, `address-invalid`.
 */
export function connectMember(args: ClientArguments, flags: MemberFlags = {}): MemberClient {
  const { server = 'endpoints', prefix = '', address = args.text(server) ?? defaultEndpoint } = flags
  const timeoutMs = args.timeoutOr(timeoutMsDefault)
  return new MemberClient({
    tls: args.tlsFiles(prefix),
    login: loginOf(args, prefix),
    endpoint: endpointOf(args, address, flags),
    timeoutMs,
    timeoutText: `no answer for ${timeoutMs / 1_000} s (--timeout)`,
    warn: (text) => printMessage(`quorate: warning: ${text}\n`),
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

/** Reads from all endpoints at once, so that one which hangs costs no time, and resolves with the first result. */
export async function atFirstMember<Result>(
  args: ClientArguments,
  read: (member: MemberClient, address: string) => Promise<Result>,
): Promise<Result> {
  const members = endpointsOf(args).map((address) => [connectMember(args, { address }), address] as const)
  try {
    return await Promise.any(members.map(([member, address]) => read(member, address)))
  } catch (error) {
    const errors: Error[] = error instanceof AggregateError ? error.errors : []
    // A member's own error tells the user more than a failed connection does.
    const refusal = errors.find((each) => !isQuorateError(each, 'connection-lost'))
    throw refusal ?? new QuorateError('connection-lost', errors.map(({ message }) => message).join('; '))
  } finally {
    for (const [member] of members) member.close()
  }
}

/** The only endpoint, or one of a voter that has a majority. */
export async function findEndpoint(args: ClientArguments): Promise<string> {
  const [first, other] = endpointsOf(args)
  return first !== undefined && other === undefined ? first : (await findVoter(args)).address
}

/** Like `findEndpoint`, but returns the member `id` only if no other responds: a removed member may stop before it replies. */
export async function findEndpointBeside(args: ClientArguments, id: bigint): Promise<string> {
  if (endpointsOf(args).length === 1) return findEndpoint(args)
  let own: string | undefined
  try {
    return await atFirstMember(args, async (member, address) => {
      if ((await listMembers(member, true)).header?.memberId !== id) return address
      own = address
      throw new QuorateError('connection-lost', `${address} is the member itself`)
    })
  } catch (error) {
    if (own === undefined) throw error
    return own
  }
}

/** Runs `work` once, at a voter that has a majority. */
export async function withMember<Result>(
  args: ClientArguments,
  work: (member: MemberClient, members: readonly Member[]) => Promise<Result>,
): Promise<Result> {
  const { address, members } = await findVoter(args)
  const member = connectMember(args, { address })
  return await work(member, members).finally(() => member.close())
}

function findVoter(args: ClientArguments): Promise<{ address: string; members: readonly Member[] }> {
  return atFirstMember(args, async (member, address) => ({
    address,
    members: await memberList(member, true),
  }))
}

export async function memberList(member: MemberClient, linearizable: boolean): Promise<readonly Member[]> {
  return (await listMembers(member, linearizable)).members
}

export async function listMembers(
  member: MemberClient,
  linearizable: boolean,
): Promise<ReturnType<typeof decodeMembersResponse>> {
  const request = encodeMemberListRequest({ linearizable })
  return decodeMembersResponse(await member.call('/etcdserverpb.Cluster/MemberList', request))
}

/** Returns a client URL of the member, preferably with TLS if the endpoints have it, so that the login stays protected. */
export function clientUrlOf(args: ClientArguments, { clientUrls }: Member): string | undefined {
  const isSecure = endpointsOf(args).some((text) => endpointOf(args, text).isSecure)
  return clientUrls.find((url) => /^(?:https|unixs):/.test(url) === isSecure) ?? clientUrls[0]
}

/** The members from --endpoints, the environment or the context. */
export function endpointsOf(args: ClientArguments): readonly string[] {
  return (args.servers?.text ?? defaultEndpoint).split(',').map((part) => part.trim())
}

/** Returns the credentials from the flags or, without a prefix, from the environment or the context. Error: `flag-invalid`. */
export function loginOf(
  args: ClientArguments,
  prefix: string,
): { name: string; password: string } | undefined {
  const { QUORATE_USER, QUORATE_PASSWORD } = prefix === '' ? process.env : {}
  const file = args.text(`${prefix}password-file`)
  // Kafka's OAUTHBEARER needs no name. The other protocols take a provider's token as the password of `oidc`.
  const hasToken = prefix === '' && args.text('sasl-mechanism')?.toUpperCase() === 'OAUTHBEARER'
  const name = args.text(`${prefix}user`) ?? (QUORATE_USER || (hasToken ? 'oidc' : undefined))
  const password = file === undefined ? QUORATE_PASSWORD || undefined : readPassword(file)
  if ((name === undefined) !== (password === undefined)) {
    const variables = prefix === '' ? ' (or QUORATE_USER and QUORATE_PASSWORD)' : ''
    const text = `--${prefix}user and --${prefix}password-file are needed together${variables}`
    throw new QuorateError('flag-invalid', text)
  }
  return name === undefined || password === undefined ? undefined : { name, password }
}

/** Parses one endpoint. A URL defaults to its scheme's port, a bare host to etcd's. Errors: `flag-invalid`, `address-invalid`. */
export function endpointOf(
  args: ClientArguments,
  text: string,
  { server = 'endpoints', prefix = '' }: MemberFlags = {},
): Endpoint {
  if (text.includes(',')) throw new QuorateError('flag-invalid', `--${server} must name one member`)
  if (!text.includes('://') || /^unixs?:/.test(text))
    return present(readEndpoints(text, args.tlsFiles(prefix) !== undefined)[0], 'a text has an address')
  const url = URL.parse(text)
  if (url === null || !['http:', 'https:'].includes(url.protocol) || url.pathname.length > 1)
    throw new QuorateError('address-invalid', `"${text}" in --${server} is not of the form http://HOST:PORT`)
  const isSecure = url.protocol === 'https:'
  const port = Number(url.port || (isSecure ? 443 : 80))
  return { text: url.host, isSecure, at: { host: url.hostname.replace(/^\[|\]$/g, ''), port } }
}
