import { isQuorateError } from '../../base/util/index.ts'
import { isPromise } from './pending.ts'

const outages = new WeakSet<object>()

/** Throws an error of which no record is the cause, so that none becomes a dead letter for it. */
export function throwOutage(error: unknown): never {
  if (typeof error === 'object' && error !== null) outages.add(error)
  throw error
}

export function isOutage(error: unknown): boolean {
  return outages.has(error as object)
}

/** Passes on the result of a codec. One that waits for a schema fails with a retriable error if it cannot reach the registry. */
export function ofCodec(result: unknown): unknown {
  return isPromise(result) ? result.then(undefined, rethrowOfCodec) : result
}

function rethrowOfCodec(error: unknown): never {
  if (isQuorateError(error) && error.retriable) throwOutage(error)
  throw error
}
