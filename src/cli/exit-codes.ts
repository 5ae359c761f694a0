import { type ErrorCode, isQuorateError, systemCodeOf } from '../base/util/index.ts'

/** The exit codes of the process. They never change; docs/reference/flags.md documents them. */
export const exitCode = {
  ok: 0,
  /** An unexpected error, a failed disk, or an address that the machine does not have yet. A restart may help. */
  failed: 1,
  /** An invalid flag or configuration, or an unsupported system. */
  usage: 2,
  /** The data cannot be used: it is damaged, wiped, too new, or belongs to another cluster or member. */
  data: 3,
  /** Another process uses an address or the data directory. */
  inUse: 4,
  /** This member was removed from the cluster. */
  removed: 5,
} as const
export type ExitCode = (typeof exitCode)[keyof typeof exitCode]

const usageCodes: readonly ErrorCode[] = [
  'flag-unknown',
  'flag-unsupported',
  'flag-invalid',
  'address-invalid',
]
const dataCodes: readonly ErrorCode[] = [
  'data-damaged',
  'data-wrong-cluster',
  'data-wiped',
  'replica-corrupt',
  'format-unsupported',
  'handshake-refused',
]
/** Errors that can pass by themselves: during a boot, the node may start before its address or DNS is available. */
const lateAddressCodes: readonly string[] = ['EADDRNOTAVAIL', 'EAI_AGAIN', 'ENOTFOUND']

export function exitCodeOf(error: unknown): ExitCode {
  if (!isQuorateError(error)) return exitCode.failed
  if (error.code === 'address-invalid' && isAddressLate(error)) return exitCode.failed
  if (usageCodes.includes(error.code)) return exitCode.usage
  if (dataCodes.includes(error.code)) return exitCode.data
  if (error.code === 'address-in-use' || error.code === 'data-locked') return exitCode.inUse
  if (error.code === 'member-not-found') return exitCode.removed
  // The storage library does not support this system, so a restart cannot help.
  return error.message.includes('has no build that runs here') ? exitCode.usage : exitCode.failed
}

/** Whether a restart can help without a change by the operator. */
export function isRestartable(code: number | null): boolean {
  return code === null || code === exitCode.failed
}

function isAddressLate(error: unknown): boolean {
  return (
    error instanceof Error && (lateAddressCodes.includes(systemCodeOf(error)) || isAddressLate(error.cause))
  )
}
