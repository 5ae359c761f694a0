import { ByteReader, isQuorateError, type NodeId } from '../../base/util/index.ts'
import type { Timestamp } from '../../redis/clocks/index.ts'
import type { Members } from '../anti-entropy/index.ts'
import { type Request, readPiece, writeRequest } from './messages.ts'
import { askSource, callAll, ignoreRpcError } from './remote-scan.ts'

/** This timeout is short, because a member that is cut off must not hold up the backup. Its writes are in a later round. */
const responseMsMax = 1_500

/**
 * Completes the transactions of one round. Replication sends registers, so a source can have a part of another member's
 * transaction. The members therefore record their own transactions while the sources are read, and add those that began before
 * one timestamp. A register also carries the writes that it has seen, and the hybrid clock puts these before the cut too.
 */
export class ConsistentCut {
  readonly #members: Members
  readonly #ids: readonly NodeId[]
  readonly #sources: readonly NodeId[]
  readonly #scan: number
  readonly #absent = new Set<NodeId>()

  /** The caller must call `close`. */
  constructor(members: Members, ids: readonly NodeId[], sources: readonly NodeId[], scan: number) {
    this.#members = members
    this.#ids = ids
    this.#sources = sources
    this.#scan = scan
  }

  /** Starts the recordings. Call it before the sources are read, which then have all transactions that are not recorded. */
  async begin(): Promise<void> {
    await this.#withEach(async (id) => {
      await this.#ask(id, { kind: 'record', scan: this.#scan })
      const [isDelivered] = await this.#ask(id, { kind: 'deliver', members: this.#sources })
      if (isDelivered !== 1) this.#absent.add(id)
    })
  }

  /**
   * Yields the recorded transactions up to the cut, and returns the members whose last writes may be missing. Call it after the
   * sources are read. Error: `cluster-unhealthy`.
   */
  async *end(): AsyncGenerator<Uint8Array, readonly NodeId[], void> {
    const timestamp = Math.max(...(await Promise.all(this.#sources.map((id) => this.#clockOf(id)))))
    await this.#withEach((id) => this.#ask(id, { kind: 'cut', scan: this.#scan, timestamp }))
    for (const id of this.#present) {
      const pieces = await this.#recordingOf(id).catch(ignoreRpcError)
      if (pieces === undefined) this.#absent.add(id)
      else yield* pieces
    }
    return this.#ids.filter((id) => this.#absent.has(id))
  }

  close(): void {
    void callAll(this.#members, this.#ids, { kind: 'close', scan: this.#scan }, responseMsMax)
  }

  get #present(): readonly NodeId[] {
    return this.#ids.filter((id) => !this.#absent.has(id))
  }

  async #clockOf(source: NodeId): Promise<Timestamp> {
    return new ByteReader(await askSource(this.#members, source, { kind: 'clock' })).u53()
  }

  /** Returns all pieces of a member's recording, or fails. Some would not do, because a transaction can span two pieces. */
  async #recordingOf(id: NodeId): Promise<readonly Uint8Array[]> {
    const pieces: Uint8Array[] = []
    for (let index = 0; ; index++) {
      const { updates, isLast } = readPiece(await this.#ask(id, { kind: 'read', scan: this.#scan, index }))
      if (updates.length > 0) pieces.push(updates)
      if (isLast) return pieces
    }
  }

  /** Runs `work` for each present member. A member for which it fails counts as absent from then on. */
  async #withEach(work: (id: NodeId) => Promise<unknown>): Promise<void> {
    const attempts = this.#present.map((id) =>
      work(id).catch((error: unknown) => {
        if (!isQuorateError(error)) throw error
        this.#absent.add(id)
      }),
    )
    await Promise.all(attempts)
  }

  #ask(id: NodeId, request: Request): Promise<Uint8Array> {
    // A late duplicate would begin the recording anew.
    const isSentOnce = request.kind === 'record'
    return this.#members.ask(id, writeRequest(request), { timeoutMs: responseMsMax, isSentOnce })
  }
}
