import { isQuorateError, present } from '../../../base/util/index.ts'
import { type Api, apis, type KafkaReader, type KafkaWriter } from '../../codec/index.ts'
import { currentPermissions } from '../access/index.ts'
import { coordinatorFailure } from '../groups/index.ts'
import { type Failure, failureOf, refusal } from '../requests/index.ts'
import type { Call } from './call.ts'
import type { GuardedHandler } from './guard.ts'

/** The response to a request that was served. */
export interface Served {
  readonly response: object
  write(writer: KafkaWriter): void
}

/** A kind of request that this server handles, in all versions that the codec knows. */
export interface ServedApi extends Api {
  /** Serves a request, whose header was read. Undefined: it has no response. Error: `frame-malformed`. */
  serve(call: Call, reader: KafkaReader): Promise<Served | undefined>
}

type Read<Request> = (reader: KafkaReader, version: number) => Request
type Write<Response> = (writer: KafkaWriter, response: Response, version: number) => void
type ToFailure = (error: unknown) => Failure

/** The APIs that change nothing. They need no access lease, and follow a change of permissions once their node has applied it. */
const readingApis =
  /^(ApiVersions|FindCoordinator|Metadata|OffsetForLeaderEpoch|(Offset)?Fetch|List.*|Sasl.*|.*Describe.*)$/

const bug = refusal('unknownServerError', 'an error in the server, which is in its log')

export function api<Request, Response extends object>(
  key: number,
  read: Read<Request>,
  handler: GuardedHandler<Request, Response>,
  write: Write<Response>,
  toFailure: ToFailure = (error) => failureOf(error, true),
): ServedApi {
  const described = present(apis.get(key), 'the codec knows all served APIs')
  const needsLease = !readingApis.test(described.name)
  return {
    ...described,
    async serve(call, reader) {
      // This is checked before any pause: the lease must hold at the moment at which the call got its permissions.
      const lacksLease = needsLease && call.access?.lease?.isHeld() === false
      let request = reader.readSlice(read, call.version)
      while (request === undefined) {
        await call.time.yieldBulkTurn()
        request = reader.readSlice(read, call.version)
      }
      let response: Response | undefined
      try {
        response = await handler.handle(lacksLease ? await withLease(call) : call, request)
      } catch (error) {
        if (!isQuorateError(error)) call.reportBug(error)
        const failure = isQuorateError(error) ? toFailure(error) : bug
        response = await handler.fail(request, failure, call)
      }
      if (response === undefined) return undefined
      const known = response
      return { response, write: (writer) => write(writer, known, call.version) }
    },
  }
}

/** The call with the permissions that its client has once this node holds the access lease. Errors: those of `renewed`. */
async function withLease(call: Call): Promise<Call> {
  await call.access?.lease?.renewed()
  const problem = call.session.problem(call.access)
  if (problem !== undefined) call.endConnection(`it sent a request, but ${problem}`)
  return { ...call, permissions: currentPermissions(call) }
}

/** Like `api`, for requests to the coordinator of consumer groups and transactions, which have their own error codes. */
export function groupApi<Request, Response extends object>(
  key: number,
  read: Read<Request>,
  handler: GuardedHandler<Request, Response>,
  write: Write<Response>,
): ServedApi {
  return api(key, read, handler, write, coordinatorFailure)
}
