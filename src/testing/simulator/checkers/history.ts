import type { ModelRequest, ModelResult } from './kv-model.ts'

/** One call as its client saw it. Times are in milliseconds, from one clock that all clients share. */
export interface RecordedCall {
  readonly id: number
  readonly client: string
  /** The node that received the call and its start count, such as `n1.2`. Each restart counts as another server. */
  readonly server: string
  readonly request: ModelRequest
  /** A read that may return an old state, but only one that existed. */
  readonly isSerializable: boolean
  /** Revision that a range reads; 0: the newest. */
  readonly atRevision: number
  /** The response must not be older than this revision. */
  readonly leastRevision?: number
  readonly calledAt: number
  outcome: CallOutcome
}

/**
 * - `answered`: `revision` is that of the response's header.
 * - `failed`: the call certainly had no effect.
 * - `unknown`: the call had its effect, or will have it at any later time, or never will.
 */
export type CallOutcome =
  | {
      readonly kind: 'answered'
      readonly returnedAt: number
      readonly revision: number
      readonly result: ModelResult
    }
  | { readonly kind: 'failed' }
  | { readonly kind: 'unknown' }

/** A moment at which a client saw that a revision exists, from an event or a progress message. */
export interface Sighting {
  readonly revision: number
  readonly seenAt: number
}

/** A broken promise and the evidence. A correct history has none. */
export interface Violation {
  readonly promise: string
  readonly facts: string
}

export function describeRequest(request: ModelRequest): string {
  switch (request.kind) {
    case 'range': {
      const limit = request.limit === 0 ? '' : ` limit ${request.limit}`
      return `range ${describeSpan(request)}${limit}${describeTerms(request.variant)}`
    }
    case 'put': {
      const { kind, key, value, lease, ...terms } = request
      return `${kind} ${key}=${value}${lease === 0n ? '' : ` lease ${lease}`}${describeTerms(terms)}`
    }
    case 'delete':
      return `delete ${describeSpan(request)}${request.previous ? ' previous' : ''}`
    default: {
      const compare = request.compare.map((one) => `${one.target} ${one.key} ${one.result} ${one.operand}`)
      const steps = (list: readonly ModelRequest[]): string => list.map(describeRequest).join('; ')
      return `transaction if ${compare.join(' and ')} then {${steps(request.success)}} else {${steps(request.failure)}}`
    }
  }
}

/** Describes the options of a request that differ from their defaults. */
function describeTerms(terms: object | undefined): string {
  const asked = Object.entries(terms ?? {}).filter(([, value]) => ![0, false, 'none', 'key'].includes(value))
  return asked.map(([name, value]) => (value === true ? ` ${name}` : ` ${name} ${value}`)).join('')
}

function describeSpan(span: { key: string; end: string }): string {
  return span.end === '' ? span.key : `[${span.key}, ${span.end === '\0' ? 'end' : span.end})`
}

export function describeCall(call: RecordedCall): string {
  const who = `call ${call.id} of ${call.client} to ${call.server} at ${call.calledAt.toFixed(2)}`
  return `${who}: ${describeRequest(call.request)}`
}
