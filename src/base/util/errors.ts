import { codes, type ErrorCode } from './error-codes.ts'
import { shareClass } from './shared-class.ts'

/** An expected failure. Callers test `code`. The text is for people and may change. */
export class QuorateError extends Error {
  override readonly name = 'QuorateError'
  readonly code: ErrorCode

  constructor(code: ErrorCode, message: string, options?: { cause?: unknown }) {
    super(message, options)
    this.code = code
  }

  /** The same call may succeed later without a change by the caller. */
  get retriable(): boolean {
    return codes[this.code].retry
  }

  /** Every replica refuses in the same way. */
  get deterministic(): boolean {
    return codes[this.code].deterministic
  }
}
shareClass(QuorateError, 'QuorateError')

/** Whether `error` is a QuorateError with one of the codes `wanted`, or with any code when none is given. */
export function isQuorateError(error: unknown, ...wanted: ErrorCode[]): error is QuorateError {
  return error instanceof QuorateError && (wanted.length === 0 || wanted.includes(error.code))
}
