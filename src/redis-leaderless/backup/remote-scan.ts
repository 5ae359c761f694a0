// The requests of a backup to the members that have the data.
import { sleep, type Time } from '../../base/io/index.ts'
import { formatId, isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import { slotCount } from '../../redis/crdt/index.ts'
import type { Members } from '../anti-entropy/index.ts'
import { type Request, readPiece, readSlots, writeRequest } from './messages.ts'
import type { ScanKind } from './scan.ts'

type Sources = ReadonlyMap<NodeId, readonly number[]>

/** A node that has not responded by then counts as down. */
export const slotsMsMax = 3_000
const responseMsMax = 20_000
/**
 * How long a backup waits for all slots to be served. A node without a Redis address loads its data only at its first request.
 */
const loadingMsMax = 10_000
const retryMs = 500

/** The responses that arrive in time, in the order of `ids`. */
export async function callAll(
  members: Members,
  ids: readonly NodeId[],
  request: Request,
  timeoutMs: number,
): Promise<ReadonlyMap<NodeId, Uint8Array>> {
  const bytes = writeRequest(request)
  const responses = await Promise.all(
    ids.map((id) => members.ask(id, bytes, { timeoutMs }).catch(ignoreRpcError)),
  )
  return new Map(ids.flatMap((id, at) => (responses[at] === undefined ? [] : [[id, responses[at]]])))
}

/**
 * Chooses the node from which each slot is read. `served` has the slots of each node that has responded, as a bitmap. Error:
 * `cluster-unhealthy`.
 */
export async function findSources(
  members: Members,
  ids: readonly NodeId[],
  time: Time,
): Promise<{ readonly served: ReadonlyMap<NodeId, Uint8Array>; readonly sources: Sources }> {
  const endMs = time.monotonicMs() + loadingMsMax
  for (;;) {
    const served = await callAll(members, ids, { kind: 'slots' }, slotsMsMax)
    const { sources, missingCount } = chooseSources(served)
    if (missingCount === 0) return { served, sources }
    if (time.monotonicMs() >= endMs)
      throw missingError(
        missingCount,
        ids.filter((id) => !served.has(id)),
      )
    await sleep(time, retryMs)
  }
}

/** Each slot comes from the first node that has it. */
function chooseSources(served: ReadonlyMap<NodeId, Uint8Array>): {
  readonly sources: Sources
  readonly missingCount: number
} {
  const taken = new Set<number>()
  const sources = new Map<NodeId, readonly number[]>()
  for (const [id, bits] of served) {
    const slots = readSlots(bits).filter((slot) => !taken.has(slot))
    for (const slot of slots) taken.add(slot)
    if (slots.length > 0) sources.set(id, slots)
    if (taken.size === slotCount) break
  }
  return { sources, missingCount: slotCount - taken.size }
}

function missingError(count: number, silent: readonly NodeId[]): QuorateError {
  const advice = silent.length === 0 ? 'try again later' : `start ${silent.map(formatId).join(', ')}`
  const missing = `${count} of the ${slotCount} slots of Redis data`
  return new QuorateError('cluster-unhealthy', `no member that answers has ${missing}: ${advice}`)
}

/** A scan on its source. The caller must call `close`. */
export class RemoteScan {
  readonly source: NodeId
  /** The number of keys in the slots that the first round has reached. */
  keyCount = 0
  readonly #members: Members
  readonly #opening: Extract<Request, { kind: ScanKind }>
  #index = 0

  constructor(members: Members, source: NodeId, opening: Extract<Request, { kind: ScanKind }>) {
    this.source = source
    this.#members = members
    this.#opening = opening
  }

  /** Yields the updates of the next round, in pieces. Error: `cluster-unhealthy`. */
  async *read(): AsyncGenerator<Uint8Array, void, void> {
    const { scan } = this.#opening
    if (this.#index === 0) await this.#ask(this.#opening)
    for (;;) {
      const { updates, keyCount, isLast } = readPiece(
        await this.#ask({ kind: 'read', scan, index: this.#index++ }),
      )
      this.keyCount = keyCount
      if (updates.length > 0) yield updates
      if (isLast) return
    }
  }

  async close(): Promise<void> {
    await callAll(this.#members, [this.source], { kind: 'close', scan: this.#opening.scan }, slotsMsMax)
  }

  #ask(request: Request): Promise<Uint8Array> {
    return askSource(this.#members, this.source, request)
  }
}

/** Error: `cluster-unhealthy`. */
export async function askSource(members: Members, source: NodeId, request: Request): Promise<Uint8Array> {
  try {
    return await members.ask(source, writeRequest(request), { timeoutMs: responseMsMax })
  } catch (error) {
    if (!isQuorateError(error)) throw error
    const text = `the Redis data of member ${formatId(source)} cannot be read: ${error.message}`
    throw new QuorateError('cluster-unhealthy', text, { cause: error })
  }
}

export function ignoreRpcError(error: unknown): undefined {
  if (!isQuorateError(error)) throw error
  return undefined
}
