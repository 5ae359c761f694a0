import type { ErrorCode } from '../../base/util/index.ts'
import type { JobError } from '../codec/index.ts'

/** Sessions store the errors of the state machine, and the digest covers them. So their texts must never change. */
export function refusal(code: ErrorCode, message: string): JobError {
  return { code, message }
}
