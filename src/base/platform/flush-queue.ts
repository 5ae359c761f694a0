// A write to a socket wakes the process at the other end, which costs as much as a short request. That process stays awake if the
// writes to its sockets follow each other closely. So replies are held, and written together.
import { deliverReads, gatherRead } from './gathered-reads.ts'

/** Something that holds output for a socket. `flush` must not throw. */
export interface Flushable {
  flush(): void
}

let waiting: Flushable[] = []
let isReading = false
let isDueAfterReads = false
let isDueAfterTurn = false

/** Wraps the handler of a socket's data. What it writes is held until all sockets that are ready have been read. */
export function holdingWrites<Data>(onData: (data: Data) => void): (data: Data) => void {
  return (data) => {
    isReading = true
    try {
      onData(data)
    } finally {
      isReading = false
    }
  }
}

/**
 * Like `holdingWrites`, but for a short read the handler itself also waits until the other sockets are read. It must not throw.
 */
export function gatheringReads(onData: (bytes: Uint8Array) => void): (bytes: Uint8Array) => void {
  return holdingWrites((bytes) => {
    if (gatherRead(bytes, onData)) flushAfterReadsSoon()
    else {
      deliverReads()
      onData(bytes)
    }
  })
}

/** Calls `flush` at the end of the current turn. Within a handler of `holdingWrites`, it waits for the other reads. */
export function flushSoon(output: Flushable): void {
  waiting.push(output)
  if (isReading) flushAfterReadsSoon()
  else {
    if (!isDueAfterTurn) process.nextTick(flushAfterTurn)
    isDueAfterTurn = true
  }
}

function flushAfterReadsSoon(): void {
  if (!isDueAfterReads) setImmediate(flushAfterReads)
  isDueAfterReads = true
}

function flushAfterReads(): void {
  isDueAfterReads = false
  endReads()
}

/** Call it when all ready sockets were read. It runs the handlers of the gathered reads, and writes the held output. */
export function endReads(): void {
  deliverReads()
  flushAll()
}

function flushAfterTurn(): void {
  isDueAfterTurn = false
  flushAll()
}

function flushAll(): void {
  if (waiting.length === 0) return
  const outputs = waiting
  waiting = []
  for (const output of outputs) output.flush()
}
