import { isQuorateError } from '../../base/util/index.ts'
import { isPromise } from './pending.ts'

const outages = new WeakSet<object>()

/** Throws an error as an outage: no record has caused it, so none becomes a dead letter for it. */
export function throwOutage(error: unknown): never {
  if (typeof error === 'object' && error !== null) outages.add(error)
  throw error
}

export function isOutage(error: unknown): boolean {
  return outages.has(error as object)
}

/**
 * Returns the result of a codec, and turns a retriable rejection into an outage. A codec that waits for a schema fails so if it
 * cannot reach the registry.
 */
export function ofCodec(result: unknown): unknown {
  return isPromise(result) ? result.then(undefined, rethrowOfCodec) : result
}

function rethrowOfCodec(error: unknown): never {
  if (isQuorateError(error) && error.retriable) throwOutage(error)
  throw error
}
