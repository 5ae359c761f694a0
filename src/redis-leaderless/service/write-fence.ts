import type { Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { slotCount } from '../../redis/crdt/index.ts'
import type { Request } from '../../redis/server/index.ts'
import type { CasRequest, PaxosNode } from '../cas/index.ts'
import type { LocalStore } from '../store/index.ts'

interface WriteFenceOptions {
  readonly store: LocalStore
  readonly paxos: Pick<PaxosNode, 'run' | 'finishOpen'>
  readonly time: Time
  readonly isFrozen?: boolean
}

export const frozenReply: Reply = {
  error: 'TRYAGAIN Database 0 is being converted to the consistent mode. Nothing was changed.',
}
const keysPerTurn = 10_000
const turnMsMax = 5

/**
 * Stops the writes to this replica during a conversion to the consistent mode. All writes of clients pass it, also forwarded
 * ones.
 */
export class WriteFence {
  readonly #options: WriteFenceOptions
  #isFrozen: boolean
  #hasWrittenVersion = false
  #hasVersionedKey: Promise<boolean> | undefined
  readonly #deciding = new Set<Promise<Reply>>()

  constructor(options: WriteFenceOptions) {
    this.#options = options
    this.#isFrozen = options.isFrozen === true
  }

  /**
   * Returns the error for a write while the replica is frozen. Call it for each request, because it also notes uses of versions.
   */
  refusalOf({ command }: Request): Reply | undefined {
    this.#hasWrittenVersion ||= command.name === 'VSET' || command.name === 'VDEL'
    return this.#isFrozen && command.access === 'write' ? frozenReply : undefined
  }

  /** `PaxosNode.run` for the requests of clients. */
  run(request: CasRequest): Promise<Reply> {
    if (this.#isFrozen && !request.isRead) return Promise.resolve(frozenReply)
    const reply = this.#options.paxos.run(request).finally(() => this.#deciding.delete(reply))
    this.#deciding.add(reply)
    return reply
  }

  /** Refuses new writes of clients, and resolves when none runs here any more. */
  async freeze(): Promise<void> {
    const { store } = this.#options
    // A transaction must not fail halfway.
    while (store.isHeld) await store.released()
    this.#isFrozen = true
    await Promise.all(this.#deciding)
  }

  thaw(): void {
    this.#isFrozen = false
  }

  /**
   * Commits the open Paxos proposals. A chosen proposal is acknowledged even if its commit fails, so the acceptors may have a
   * write that the data lacks. Error: `cluster-unhealthy`.
   */
  async settle(): Promise<void> {
    if (await this.#options.paxos.finishOpen()) return
    throw new QuorateError('cluster-unhealthy', 'a conditional write is still undecided')
  }

  /**
   * Whether a client has written a version since the start, or a key has versions that only `VSET` can have made. It scans the
   * data once. A key with one version is an ordinary string, and so is one that several nodes have `SET` at the same time.
   */
  async usesVersions(): Promise<boolean> {
    this.#hasVersionedKey ??= this.#findVersionedKey()
    return this.#hasWrittenVersion || (await this.#hasVersionedKey)
  }

  async #findVersionedKey(): Promise<boolean> {
    const { store, time } = this.#options
    let count = 0
    for (const key of store.data.unpackedKeys()) {
      const { values } = key.register('string', '')
      // Only VSET leaves two values of one actor: any other write replaces the earlier ones of its actor.
      if (values.length > 1 && new Set(values.map(({ actor }) => actor)).size < values.length) return true
      if (++count % keysPerTurn === 0) await time.yieldTurn()
    }
    return false
  }

  /** Deletes the data without tombstones. Resolves with whether there was any. */
  async dropAll(): Promise<boolean> {
    const { store, time } = this.#options
    await this.freeze()
    if (store.data.isEmpty) return false
    for (let slot = 0; slot < slotCount; await time.yieldTurn()) {
      const endMs = time.monotonicMs() + turnMsMax
      while (slot < slotCount && time.monotonicMs() < endMs) store.drop(slot++)
    }
    await store.durable()
    return true
  }
}
