import type { Attributes, Context, Link, Span } from '@opentelemetry/api'
import { isQuorateError, messageOf, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { RecordHeader } from '../../kafka/codec/index.ts'
import { type Api, findApi } from './api.ts'

/** A topic, whose system is `kafka`, or a job queue. */
export interface Destination {
  readonly system: 'kafka' | 'quorate'
  readonly name: string
}

/** Attributes without their prefix `messaging.`. */
export type Facts = Readonly<Record<string, string | number | boolean | undefined>>

export const tombstoneFacts: Facts = { 'kafka.message.tombstone': true }

type Headers = readonly (readonly [name: string, value: unknown])[]

/** The span of a call that sends records or jobs. */
export interface Sending {
  /** The headers of a record, with the context of the span. */
  headersWith(given?: readonly RecordHeader[]): readonly RecordHeader[]
  /** `error` is undefined after a success. */
  end(error: unknown, facts?: Facts): void
}

export function isTraced(): boolean {
  return findApi() !== undefined
}

/** Starts the span of a send. Returns undefined if the program is not traced. */
export function beginSend(destination: Destination, facts: Facts = {}): Sending | undefined {
  const api = findApi()
  if (api === undefined) return undefined
  const span = startSpan(api, 'send', destination, facts, api.context.active(), [])
  const carrier: Record<string, string> = {}
  api.propagation.inject(api.trace.setSpan(api.context.active(), span), carrier)
  const own = Object.entries(carrier).map(([key, text]) => ({ key, value: utf8Encode(text) }))
  return {
    headersWith(given = []) {
      if (!given.some(({ key }) => Object.hasOwn(carrier, key))) return [...given, ...own]
      const headers = given.map(({ key, value }) => [key, value] as const)
      const context = api.trace.getSpanContext(contextIn(api, headers))
      // Before version 1.9 of the API, a span gets links only at its start.
      if (context !== undefined) span.addLink?.({ context })
      return given
    },
    end(error, late = {}) {
      span.setAttributes(attributesOf(late))
      endSpan(api, span, error)
    },
  }
}

/** Runs `send` in a span if the program is traced. `factsOf` adds what its result tells. */
export function traceSend<Result>(
  destination: Destination,
  send: (sending: Sending | undefined) => Promise<Result>,
  factsOf: (result: Result) => Facts,
): Promise<Result> {
  const sending = beginSend(destination)
  if (sending === undefined) return send(undefined)
  const traced = async (): Promise<Result> => {
    try {
      const result = await send(sending)
      sending.end(undefined, factsOf(result))
      return result
    } catch (error) {
      sending.end(error ?? 'thrown')
      throw error
    }
  }
  return traced()
}

/** The handling of one record or job. */
interface Processing<Result> {
  readonly headers: Headers
  readonly facts: Facts
  /** Whether to link the active span, as a cause of this work. A worker's active span is only the one in which it started. */
  readonly linksActiveSpan?: boolean
  work(): Result | PromiseLike<Result>
  /** The failure that a result stands for, or undefined. */
  errorIn?(result: Result): unknown
}

/** Runs `work` in a span, which is a child of the one that has sent the record. Without one it begins a trace. */
export async function traceProcess<Result>(
  destination: Destination,
  { headers, facts, linksActiveSpan = false, work, errorIn }: Processing<Result>,
): Promise<Result> {
  const api = findApi()
  if (api === undefined) return await work()
  const parent = contextIn(api, headers)
  const links = (linksActiveSpan ? [parent, api.context.active()] : [parent]).flatMap((linked) => {
    const context = api.trace.getSpanContext(linked)
    return context === undefined ? [] : [{ context }]
  })
  const span = startSpan(api, 'process', destination, facts, parent, links)
  try {
    const result = await api.context.with(api.trace.setSpan(parent, span), work)
    endSpan(api, span, errorIn?.(result))
    return result
  } catch (error) {
    endSpan(api, span, error ?? 'thrown')
    throw error
  }
}

function contextIn(api: Api, headers: Headers): Context {
  const texts = headers.map(([key, value]) => [key, value instanceof Uint8Array ? utf8Decode(value) : value])
  return api.propagation.extract(api.ROOT_CONTEXT, Object.fromEntries(texts))
}

function startSpan(
  api: Api,
  operation: 'send' | 'process',
  { system, name }: Destination,
  facts: Facts,
  parent: Context,
  links: Link[],
): Span {
  const kind = operation === 'send' ? api.SpanKind.PRODUCER : api.SpanKind.CONSUMER
  const own = { system, 'destination.name': name, 'operation.name': operation, 'operation.type': operation }
  const attributes = attributesOf({ ...own, ...facts })
  return api.trace.getTracer('quorate').startSpan(`${operation} ${name}`, { kind, attributes, links }, parent)
}

function endSpan(api: Api, span: Span, error: unknown): void {
  if (error !== undefined) {
    const isError = error instanceof Error
    span.setAttribute('error.type', isQuorateError(error) ? error.code : isError ? error.name : '_OTHER')
    span.setStatus({ code: api.SpanStatusCode.ERROR, ...(isError && { message: messageOf(error) }) })
    if (isError) span.recordException(error)
  }
  span.end()
}

function attributesOf(facts: Facts): Attributes {
  const known = Object.entries(facts).filter(([, value]) => value !== undefined)
  return Object.fromEntries(known.map(([name, value]) => [`messaging.${name}`, value]))
}
