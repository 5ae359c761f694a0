import type { Reply } from '../../codec/index.ts'
import { alwaysWritableStringSizeMax } from '../../commands/index.ts'

/** The largest transaction, which travels to the leader of the consistent databases as one RPC. */
const transactionBytesMax = 144 * 1024 * 1024

const longString: Reply = {
  error: 'TOOLARGE A string can have 5 MiB in the always-writable database, and 64 MiB in a consistent one',
}
const largeTransaction: Reply = { error: 'EXECABORT Transaction discarded because it has more than 144 MiB' }

export function alwaysWritableSizeRefusal(args: readonly string[]): Reply | undefined {
  for (const arg of args) if (arg.length > alwaysWritableStringSizeMax) return longString
  return undefined
}

export function consistentSizeRefusal(transactionBytes: number): Reply | undefined {
  return transactionBytes > transactionBytesMax ? largeTransaction : undefined
}
