// What an error says about an attempt, and whether another attempt may follow.
import type { ErrorCode, QuorateError } from '../../base/util/index.ts'
import { type Idempotency, isRepeatable, type Target } from './method.ts'

/** The request has not reached a node that serves it. A handler may throw these codes only if it has done nothing. */
const misdirectedCodes: readonly ErrorCode[] = ['not-leader', 'no-leader', 'unimplemented']
/** The node has done nothing because of its own state, so only another node is worth an attempt. */
const unableCodes: readonly ErrorCode[] = ['leader-wait-timeout', 'disk-full']
/** The handler may have run, or may still run. */
const unknownCodes: readonly ErrorCode[] = [
  'timeout',
  'connect-failed',
  'connection-lost',
  'leader-changed',
  'stopped',
  'outcome-unknown',
]

/** Whether the handler may have had an effect although the attempt has failed. */
export function isOutcomeUnknown({ code }: QuorateError): boolean {
  return unknownCodes.includes(code)
}

/** Whether an error says that the attempt has done nothing. That tells nothing about the earlier attempts of the call. */
export function isRefusal({ code }: QuorateError): boolean {
  return misdirectedCodes.includes(code) || unableCodes.includes(code) || code === 'overloaded'
}

/** Whether another attempt may follow one that has failed with this error. */
export function mayRetry(error: QuorateError, target: Target, idempotency: Idempotency): boolean {
  const hasOtherNodes = target === 'voter'
  if (misdirectedCodes.includes(error.code)) return true
  if (unableCodes.includes(error.code)) return hasOtherNodes
  if (error.code === 'overloaded') return hasOtherNodes && isRepeatable(idempotency)
  return isOutcomeUnknown(error) && isRepeatable(idempotency)
}
