import { everything, permissionsAfterWait } from '../access/index.ts'
import { distinct, type Failure, mapInTurns } from '../requests/index.ts'
import type { Call, Handler } from './call.ts'

/** A handler that first checks the permissions of its client. The server accepts no other kind, so no request can lack a rule. */
export interface GuardedHandler<Request, Response> extends Handler<Request, Response> {
  readonly isGuarded: true
}

/** Marks a handler that needs no guard: every client may use it, or it checks the permissions itself. */
export function open<Request, Response>(
  handler: Handler<Request, Response>,
): GuardedHandler<Request, Response> {
  return guardWhole(handler, () => undefined)
}

/** Guards a request that is served or refused as a whole. `refusalOf` returns undefined if it is allowed. */
export function guardWhole<Request, Response>(
  handler: Handler<Request, Response>,
  refusalOf: (call: Call, request: Request) => Failure | undefined,
): GuardedHandler<Request, Response> {
  return {
    isGuarded: true,
    handle(call, request) {
      const refused = refusalOf(call, request)
      return refused === undefined
        ? handler.handle(call, request)
        : Promise.resolve(handler.fail(request, refused, call))
    },
    fail: (request, failure, call) => handler.fail(request, failure, call),
  }
}

/**
 * Like `guardWhole`, and checks again before the response. A request that waits for other clients may lose its permission
 * meanwhile.
 */
export function guardTwice<Request, Response>(
  handler: Handler<Request, Response>,
  refusalOf: (call: Call, request: Request) => Failure | undefined,
): GuardedHandler<Request, Response> {
  const handle: typeof handler.handle = async (call, request) => {
    const response = await handler.handle(call, request)
    const refused = refusalOf({ ...call, permissions: permissionsAfterWait(call) }, request)
    return refused === undefined || response === undefined ? response : handler.fail(request, refused, call)
  }
  return guardWhole({ ...handler, handle }, refusalOf)
}

/** Removes repeated names from the list `names` of a request. Otherwise a small request could have a huge response. */
export function withoutRepeats<
  Names extends string,
  Request extends Record<Names, readonly string[]>,
  Response,
>(handler: GuardedHandler<Request, Response>, names: Names): GuardedHandler<Request, Response> {
  return {
    ...handler,
    handle: async (call, request) =>
      await handler.handle(call, { ...request, [names]: await distinct(call.time, request[names]) }),
  }
}

type ElementOf<List> = NonNullable<List> extends readonly (infer Element)[] ? Element : never

/**
 * Each element of the list `items` in the request is served or refused for itself. The response has one element of the list
 * `results` for each, in the same order. If the request has no list, the handler leaves out what the client may not see.
 */
export function guardEach<
  Request extends object,
  Response extends object,
  Items extends keyof Request,
  Results extends keyof Response,
>(
  handler: Handler<Request, Response>,
  items: Items,
  results: Results,
  refusalOf: (call: Call, item: ElementOf<Request[Items]>, request: Request) => Failure | undefined,
): GuardedHandler<Request, Response> {
  type Item = ElementOf<Request[Items]>
  const withItems = (request: Request, some: readonly Item[]): Request => ({ ...request, [items]: some })
  const handleEach = async (
    call: Call,
    request: Request,
    all: readonly Item[],
  ): Promise<Response | undefined> => {
    const refused = await mapInTurns(call.time, all, (item) => refusalOf(call, item, request))
    const allowed = all.filter((_, i) => refused[i] === undefined)
    if (allowed.length === all.length) return await handler.handle(call, request)
    // The handler is not called with an empty list, which can mean everything.
    let response: Response | undefined
    if (allowed.length > 0) response = await handler.handle(call, withItems(request, allowed))
    const served = listIn(response, results) ?? []
    let next = 0
    const parts = await mapInTurns(call.time, all.entries(), async ([i, item]) => {
      const failure = refused[i]
      if (failure === undefined) return served.slice(next, ++next)
      const refusal = await handler.fail(withItems(request, [item]), failure, call)
      response ??= refusal
      return listIn(refusal, results) ?? []
    })
    return response && { ...response, [results]: parts.flat() }
  }
  return {
    isGuarded: true,
    handle(call, request) {
      const all = request[items] as readonly Item[] | undefined
      return call.permissions === everything || all === undefined
        ? handler.handle(call, request)
        : handleEach(call, request, all)
    },
    fail: (request, failure, call) => handler.fail(request, failure, call),
  }
}

function listIn<Response extends object>(
  response: Response | undefined,
  name: keyof Response,
): readonly unknown[] | undefined {
  return response?.[name] as readonly unknown[] | undefined
}
