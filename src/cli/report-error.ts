import { inspect } from 'node:util'
import { printMessage } from '../base/terminal/index.ts'
import { isQuorateError } from '../base/util/index.ts'
import { exitCodeOf } from './exit-codes.ts'

/** Prints the error and ends the process with its exit code. */
export function endWithError(error: unknown): never {
  printMessage(`quorate: ${isExpected(error) ? error.message : inspect(error)}\n`)
  process.exit(exitCodeOf(error))
}

/** These errors need no stack trace. Messages of system errors are complete: "EACCES: permission denied, mkdir '/data'". */
function isExpected(error: unknown): error is Error {
  return isQuorateError(error) || (error instanceof Error && 'syscall' in error)
}
