import type { Time } from '../../base/io/index.ts'
import { WriteGuard } from '../../base/outages/index.ts'
import type { GrpcCall } from './service.ts'

/** Returns the guard that keeps the write of a call from starting after its client has given up. */
export function guardOf(time: Time, call: GrpcCall): WriteGuard {
  const caller = {
    hasLeft: () => call.isCancelled || call.connection?.hasLeft() === true,
    hasUnparsedInput: () => call.connection?.hasUnparsedInput?.() === true,
    history: call.connection?.history,
  }
  return WriteGuard.ofCall(time, caller, call.ageMs)
}
