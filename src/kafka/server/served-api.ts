import { isQuorateError, present } from '../../base/util/index.ts'
import { type Api, apis, type KafkaReader, type KafkaWriter } from '../codec/index.ts'
import type { Call } from './call.ts'
import { type Failure, failureOf, refusal } from './error-map.ts'
import { coordinatorFailure } from './group-host.ts'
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

const bug = refusal('unknownServerError', 'an error in the server, which is in its log')

export function api<Request, Response extends object>(
  key: number,
  read: Read<Request>,
  handler: GuardedHandler<Request, Response>,
  write: Write<Response>,
  toFailure: ToFailure = (error) => failureOf(error, true),
): ServedApi {
  return {
    ...present(apis.get(key), 'the codec knows all served APIs'),
    async serve(call, reader) {
      let request = reader.readSlice(read, call.version)
      while (request === undefined) {
        await call.time.yieldBulkTurn()
        request = reader.readSlice(read, call.version)
      }
      let response: Response | undefined
      try {
        response = await handler.handle(call, request)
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

/** Requests to the coordinator of consumer groups and transactions. */
export function groupApi<Request, Response extends object>(
  key: number,
  read: Read<Request>,
  handler: GuardedHandler<Request, Response>,
  write: Write<Response>,
): ServedApi {
  return api(key, read, handler, write, coordinatorFailure)
}
