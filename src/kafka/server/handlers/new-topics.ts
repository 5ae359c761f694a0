import type { Call } from './call.ts'
import { catchUpCatalog } from './catch-up.ts'
import type { GuardedHandler } from './guard.ts'

/**
 * A client can use a topic as soon as any node has created it. So a node that lacks a topic of the request first makes sure that
 * it is not behind. `namesOf` may leave out topics that the request has only by id.
 */
export function withNewTopics<Request, Response>(
  handler: GuardedHandler<Request, Response>,
  namesOf: (request: Request) => readonly (string | undefined)[],
): GuardedHandler<Request, Response> {
  const handleLater = async (call: Call, request: Request): Promise<Response | undefined> => {
    await catchUpCatalog(call.broker)
    return await handler.handle(call, request)
  }
  return {
    ...handler,
    handle(call, request) {
      const isMissing = namesOf(request).some(
        (name = '') => name !== '' && call.broker.topic(name) === undefined,
      )
      return isMissing ? handleLater(call, request) : handler.handle(call, request)
    },
  }
}

/** Returns the names in the list `topics`, which many requests have. */
export function topicNames(request: {
  readonly topics: readonly { readonly name: string | undefined }[] | undefined
}): readonly (string | undefined)[] {
  return request.topics?.map(({ name }) => name) ?? []
}
