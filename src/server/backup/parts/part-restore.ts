import { Backoff, type Time } from '../../../base/io/index.ts'
import { isQuorateError } from '../../../base/util/index.ts'
import type { Plan, Rooms } from '../part-plans/index.ts'

/** The cluster that gets a part. */
export interface PartCluster {
  readonly time: Time
  readonly rooms: Rooms
  /** One attempt at a unary method of gRPC. After `connection-lost` another one may succeed, perhaps at another node. */
  call(path: string, request: Uint8Array, metadata?: readonly string[]): Promise<Uint8Array>
}

export interface PartRestore {
  readonly plan: Plan
  /** Restores the part, and resolves with a line about the result. Call it only if the plan has no refusal and is not done. */
  run(): Promise<string>
  /** Removes the marker of the progress. Call it when the result of `run` is shown: after it, the same command begins anew. */
  removeMarker?(): Promise<void>
  /** A line about the state of `run`. */
  progress(): string
}

const retryPolicy = { firstMs: 100, maxMs: 2_000 }
/** Enough for elections, and for the restart of a node. */
const patienceMs = 60_000

/** Repeats `attempt` after `connection-lost`, and gives up after a minute without a change of the counter `advance()`. */
export async function persistently<Result>(
  time: Time,
  attempt: () => Promise<Result>,
  advance: () => number = () => 0,
): Promise<Result> {
  let backoff: Backoff | undefined
  for (let last = advance(); ;) {
    try {
      return await attempt()
    } catch (error) {
      if (backoff === undefined || advance() !== last)
        backoff = new Backoff(retryPolicy, { time, deadlineMs: time.monotonicMs() + patienceMs })
      last = advance()
      if (!isQuorateError(error, 'connection-lost') || backoff.isLate) throw error
      await backoff.wait()
    }
  }
}

/** Divides the items among requests, in their order. An item above `sizeMax` has one of its own. */
export function* packed<Item>(
  items: Iterable<Item>,
  sizeOf: (item: Item) => number,
  sizeMax: number,
): Iterable<readonly Item[]> {
  let open: Item[] = []
  let openSize = 0
  for (const item of items) {
    const size = sizeOf(item)
    if (open.length > 0 && openSize + size > sizeMax) {
      yield open
      open = []
      openSize = 0
    }
    open.push(item)
    openSize += size
  }
  if (open.length > 0) yield open
}
