import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Logger, NodeBudget, Time } from '../../base/io/index.ts'
import type { WriteGuard } from '../../base/outages/index.ts'
import { stackOf } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import { grpcErrorOf, readBody, sendPieces } from '../../etcd/gateway/index.ts'
import { grpcStatus } from '../../net/grpc/index.ts'
import {
  errorCodes,
  Refusal,
  type RegistryReply,
  type RegistryRequest,
} from '../../schemas/registry/index.ts'
import { callerOf, Logins, type RegistryAccess, type RegistryClient } from './logins.ts'
import { Registry, refusalOf } from './registry.ts'
import { SchemaThread } from './thread.ts'

export interface RegistryParts {
  readonly catalog: Catalog
  readonly access: RegistryAccess
  readonly time: Time
  readonly logger: Logger
  readonly budget: NodeBudget
  /** The user in the certificate of a client. */
  clientNameOf(socket: Socket): string | undefined
  replied(status: number): void
}

export interface OpenRegistry {
  /** `path` is that of the request below the root of the registry. */
  serve(path: string, request: IncomingMessage, response: ServerResponse, guard: WriteGuard): Promise<void>
  /** Without a client, everything is allowed. */
  call(request: RegistryRequest, client?: RegistryClient): Promise<{ status: number; body: string }>
  stop(): void
}

/** The body has room for the largest schema, escaped as a JSON string. */
const bodyBytesMax = 2 * 1024 * 1024
/** The limit for the bodies of all requests that have no reply yet. */
const heldBytesMax = 32 * 1024 * 1024
/** In the order of preference. */
const replyTypes = [
  'application/vnd.schemaregistry.v1+json',
  'application/vnd.schemaregistry+json',
  'application/json',
]

export function openRegistry(parts: RegistryParts): OpenRegistry {
  const { catalog, access, time, logger, budget } = parts
  const thread = new SchemaThread()
  const answer = thread.answer.bind(thread)
  const registry = new Registry({ catalog, time, answer, accessVersion: () => access.users.version })
  const logins = new Logins(access)
  const held = {
    bytes: 0,
    admit(ownBytes: number): void {
      if (held.bytes - ownBytes > budget.bufferBytesMax(heldBytesMax))
        throw new Refusal(errorCodes.overloaded, 'Too many schemas are waiting to be checked')
    },
  }

  const replyOf = async (path: string, work: () => Promise<RegistryReply>): Promise<RegistryReply> => {
    const reply = await registry
      .confirm()
      .then(work)
      .catch((error: unknown) => {
        const refusal = refusalOf(error) ?? refusalOfBody(error)
        if (refusal === undefined) logger.log('error', 'http-handler-failed', { path, error: stackOf(error) })
        return (refusal ?? new Refusal(errorCodes.storeFailed, 'Internal error: see the log of the node'))
          .reply
      })
    parts.replied(reply.status)
    return reply
  }

  const run = async (path: string, request: IncomingMessage, guard: WriteGuard): Promise<RegistryReply> => {
    const { method = 'GET', headers, socket } = request
    const host = socket.remoteAddress ?? ''
    const client = await logins.clientOf(headers.authorization ?? '', parts.clientNameOf(socket), host)
    const caller = callerOf(access, client)
    if (method !== 'POST' && method !== 'PUT') return await registry.run({ method, path }, caller, guard)
    if (request.destroyed) throw new Refusal(errorCodes.malformed, 'The client has disconnected')
    held.admit(0)
    const body = await readBody(request, bodyBytesMax, held)
    held.bytes += body.length
    return await registry.run({ method, path, body }, caller, guard).finally(() => {
      held.bytes -= body.length
    })
  }

  return {
    async serve(path, request, response, guard) {
      const { status, body } = await replyOf(path, () => run(path, request, guard))
      const accepted = request.headers.accept?.toLowerCase() ?? ''
      response.statusCode = status
      response.setHeader(
        'content-type',
        replyTypes.find((type) => accepted.includes(type)) ?? `${replyTypes[0]}`,
      )
      response.setHeader('x-content-type-options', 'nosniff')
      if (status === 401) response.setHeader('www-authenticate', 'Basic realm="quorate", charset="UTF-8"')
      await sendPieces(response, body, { time, isLast: true })
    },
    async call(request, client) {
      const caller = client === undefined ? { user: undefined, allows: () => true } : callerOf(access, client)
      const { status, body } = await replyOf(request.path, () => registry.run(request, caller))
      return { status, body: [...body].join('') }
    },
    stop: () => thread.stop(),
  }
}

function refusalOfBody(error: unknown): Refusal | undefined {
  const known = grpcErrorOf(error)
  const isTooLarge = known?.status === grpcStatus.resourceExhausted
  return known && new Refusal(isTooLarge ? errorCodes.tooLarge : errorCodes.malformed, known.message)
}
