// A system call displaces the code of a request from the caches of the CPU. So short reads are copied aside, and their handlers
// run one after the other when all sockets that are ready have been read.

type OnData = (bytes: Uint8Array) => void

/** A longer read is not gathered: its handler has enough work to keep the caches warm. */
const readBytesMax = 2 * 1024
const gatheredBytesMax = 128 * 1024

const buffer = new ArrayBuffer(gatheredBytesMax)
const memory = new Uint8Array(buffer)
let usedBytes = 0
let reads: { readonly onData: OnData; readonly first: number; readonly size: number }[] = []

/** Keeps a copy of the bytes for `deliverReads`. Returns false if they are too many for that. */
export function gatherRead(bytes: Uint8Array, onData: OnData): boolean {
  const size = bytes.length
  if (size > readBytesMax || usedBytes + size > gatheredBytesMax) return false
  memory.set(bytes, usedBytes)
  reads.push({ onData, first: usedBytes, size })
  usedBytes += size
  return true
}

/** Calls the handlers in the order of their reads. They must not throw, and only borrow their bytes. */
export function deliverReads(): void {
  if (reads.length === 0) return
  const due = reads
  reads = []
  for (const { onData, first, size } of due) onData(new Uint8Array(buffer, first, size))
  usedBytes = 0
}
