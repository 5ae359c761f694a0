// Counts the bytes that another process allocates on its JavaScript heap. `count-allocations.ts` runs in that process.
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'

/** Returns the command with the counter in each of its processes. */
export function withAllocationCount(command: string): string {
  return `env NODE_OPTIONS=--import=${import.meta.resolve('./count-allocations.ts')} ${command}`
}

/** In the abstract namespace of Linux, which needs no file. */
export function socketOf(pid: number): string {
  return `\0quorate-allocations-${pid}`
}

/** Returns the bytes so far, also those that were freed. */
export async function allocatedBytesOf(pid: number): Promise<number> {
  return Number(await text(connect(socketOf(pid))))
}
