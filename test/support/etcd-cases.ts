// Runs the case files of src/etcd/server/testdata: each command is a request, and its output is the response. The same files run
// against Quorate's services (npm test) and against a real etcd (tools/compare-with-etcd.ts).
//
//   Put {key: a, value: 1}              unary call; messages are in the notation of etcd-text.ts
//   Put raw 0aff                        the bytes of the request in hex
//   Watch w {createRequest: {key: a}}   sends a message on the stream "w", which it opens if necessary
//   Lock l {name: a, lease: 7}          unary call whose response may come later; it is printed like those of a stream
//   Range {key: a} @hasleader=true      call with metadata
//   Range {key: a} @user=alice          call with the token that alice got last; a token is printed as T
//   halfclose w / cancel w              ends a stream
//
// The output of each command ends with the messages that have arrived on the open streams.
import { decodeAuthenticateRequest, decodeAuthenticateResponse } from '../../src/etcd/codec/index.ts'
import { type GrpcError, grpcStatus, type Metadata } from '../../src/net/grpc/index.ts'
import { decodeToText, encodeText } from './etcd-text.ts'
import type { CaseCommand, CaseHandler } from './testdata.ts'

export interface CaseAnswer {
  readonly message: Uint8Array | undefined
  readonly error: Pick<GrpcError, 'status' | 'message' | 'trailers'> | undefined
}
export interface CaseStream {
  write(message: Uint8Array): void
  halfClose(): void
  cancel(): void
  /** Returns the messages since the last call. */
  read(): Uint8Array[]
  readonly ending: 'open' | 'ended' | Pick<GrpcError, 'status' | 'message'>
}
export interface CaseTarget {
  call(path: string, request: Uint8Array, metadata: Metadata): Promise<CaseAnswer>
  open(path: string, metadata: Metadata): CaseStream
  /** Resolves when all expected messages have arrived on the streams. */
  settle(): Promise<void>
}

interface Method {
  readonly path: string
  readonly request: string
  readonly response: string
}
const services: Readonly<Record<string, string>> = {
  'etcdserverpb.KV': 'Range Put DeleteRange Txn Compact:Compaction RangeStream:Range:RangeStream',
  'etcdserverpb.Watch': 'Watch',
  'etcdserverpb.Lease': 'LeaseGrant LeaseRevoke LeaseKeepAlive LeaseTimeToLive LeaseLeases',
  'etcdserverpb.Cluster': 'MemberAdd MemberRemove MemberUpdate MemberPromote MemberList',
  'etcdserverpb.Maintenance': 'Alarm Status Defragment Hash HashKV Snapshot MoveLeader Downgrade',
  'etcdserverpb.Auth':
    'AuthStatus Authenticate AuthDisable AuthEnable UserAdd:AuthUserAdd UserGet:AuthUserGet UserList:AuthUserList ' +
    'UserDelete:AuthUserDelete UserChangePassword:AuthUserChangePassword UserGrantRole:AuthUserGrantRole ' +
    'UserRevokeRole:AuthUserRevokeRole RoleAdd:AuthRoleAdd RoleGet:AuthRoleGet RoleList:AuthRoleList ' +
    'RoleDelete:AuthRoleDelete RoleGrantPermission:AuthRoleGrantPermission ' +
    'RoleRevokePermission:AuthRoleRevokePermission',
  'v3lockpb.Lock': 'Lock Unlock',
  'v3electionpb.Election': 'Campaign Proclaim Leader Observe:Leader Resign',
}
const methods = new Map<string, Method>()
for (const [service, names] of Object.entries(services)) {
  for (const entry of names.split(' ')) {
    const [name = '', request = name, response = request] = entry.split(':')
    const method = {
      path: `/${service}/${name}`,
      request: `${request}Request`,
      response: `${response}Response`,
    }
    methods.set(name, method)
  }
}
const streamMethods = ['Watch', 'LeaseKeepAlive', 'Snapshot', 'RangeStream', 'Observe', 'Lock', 'Campaign']
/** Those with a single request. */
const singleRequests = ['RangeStream', 'Observe', 'Lock', 'Campaign']

/** Methods whose request is sent empty: it has no fields, or the server ignores them. */
const emptyRequest = /^(LeaseLeases|Status|Defragment|Hash(?!KV)|Snapshot|Auth([SED]|\w+List))/
const headerOnly = /^Auth(Enable|Disable|(User|Role)(Add|Delete|ChangePassword|Grant\w+|Revoke\w+))Response$/

/** `extra` runs the commands of one target only. It returns undefined for an unknown command. */
export function createCaseHandler(
  target: CaseTarget,
  extra: (command: CaseCommand) => Promise<string | undefined> = async () => undefined,
): CaseHandler {
  const streams = new Map<string, { stream: CaseStream; response: string; isOver: boolean }>()
  const tokens = new Map<string, string>()
  const readStreams = async (): Promise<string[]> => {
    await target.settle()
    const lines: string[] = []
    for (const [name, one] of streams) {
      for (const bytes of one.stream.read()) lines.push(`${name} < ${decodeToText(one.response, bytes)}`)
      const { ending } = one.stream
      if (ending === 'open' || one.isOver) continue
      one.isOver = true
      lines.push(`${name} ${ending === 'ended' ? 'ended' : printError(ending)}`)
    }
    return lines
  }
  const act = async (command: CaseCommand): Promise<string> => {
    const metadata = new Map(
      command.args
        .filter((arg) => arg.startsWith('@'))
        .map((arg) => arg.slice(1).split('=') as [string, string]),
    )
    const user = metadata.get('user')
    if (user !== undefined) metadata.set('token', tokens.get(user) ?? 'none')
    metadata.delete('user')
    const rest = command.args.filter((arg) => !arg.startsWith('@'))
    const method = methods.get(command.name)
    if (method === undefined) {
      const stream = streams.get(rest[0] ?? '')?.stream
      if (command.name === 'cancel') stream?.cancel()
      else if (command.name === 'halfclose') stream?.halfClose()
      else return (await extra(command)) ?? `unknown command ${command.name}`
      return ''
    }
    const isStream = streamMethods.includes(command.name)
    const name = isStream ? (rest.shift() ?? '') : ''
    const text = rest.join(' ')
    const raw = /^raw (\S+)$/.exec(text)?.[1]
    const isEmpty = emptyRequest.test(method.request)
    const request = raw
      ? Buffer.from(raw, 'hex')
      : isEmpty
        ? new Uint8Array()
        : encodeText(method.request, text)
    if (!isStream) {
      const answer = await target.call(method.path, request, metadata)
      if (command.name !== 'Authenticate' || answer.message === undefined) return printAnswer(method, answer)
      const { token } = decodeAuthenticateResponse(answer.message)
      tokens.set(decodeAuthenticateRequest(request).name, token)
      return printAnswer(method, answer).replace(token, 'T')
    }
    let one = streams.get(name)
    if (one === undefined) {
      one = { stream: target.open(method.path, metadata), response: method.response, isOver: false }
      streams.set(name, one)
    }
    one.stream.write(request)
    if (singleRequests.includes(command.name)) one.stream.halfClose()
    return ''
  }
  return async (command) => {
    const answer = await act(command)
    return [...(answer === '' ? [] : [answer]), ...(await readStreams())].join('\n')
  }
}

function printAnswer(method: Method, answer: CaseAnswer): string {
  if (answer.error !== undefined) return printError(answer.error)
  const type = headerOnly.test(method.response) ? 'HeaderResponse' : method.response
  return decodeToText(type, answer.message ?? new Uint8Array())
}

function printError(error: Pick<GrpcError, 'status' | 'message'>): string {
  const name = Object.entries(grpcStatus).find(([, number]) => number === error.status)?.[0]
  return `${name}: ${error.message}`
}
