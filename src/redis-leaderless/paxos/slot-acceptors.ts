import { ByteWriter, StringSet } from '../../base/util/index.ts'
import { makesLinearizable, slotCount, slotOf } from '../../redis/crdt/index.ts'
import { type Acceptor, handle, newAcceptor, type Reply } from './acceptor.ts'
import { compareBallots, noBallot } from './ballot.ts'
import { type SlotRequest, type Updates, writeRequest } from './messages.ts'

/** The acceptors of one node, one for each slot. Their number is bounded, so none needs garbage collection. */
export class SlotAcceptors {
  /**
   * False for a new node of an existing cluster. It may replace a lost acceptor, so it votes only after it has copied the
   * accepted proposals.
   */
  isBootstrapped: boolean
  readonly #slots = new Map<number, Acceptor<Updates>>()
  /** By slot, the keys that the slot's open proposal makes linearizable. Slots without such keys have no entry. */
  readonly #claimedKeys = new Map<number, StringSet>()

  constructor(isBootstrapped = true) {
    this.isBootstrapped = isBootstrapped
  }

  /** Whether no request has ever arrived. */
  get isEmpty(): boolean {
    return this.#slots.size === 0
  }

  of(slot: number): Acceptor<Updates> {
    return this.#slots.get(slot) ?? newAcceptor
  }

  /**
   * Handles a request for one slot. The caller merges `updates` into its data, and makes the request durable before it sends any
   * reply but a refusal. Replaying the same requests in order restores the acceptors after a restart.
   */
  handle(request: SlotRequest): { readonly reply: Reply<Updates>; readonly updates: Updates } {
    const { acceptor, reply } = handle(this.of(request.slot), request)
    this.#slots.set(request.slot, acceptor)
    if (request.kind !== 'prepare') this.#noteClaims(request.slot, acceptor)
    return { reply, updates: request.kind === 'commit' ? request.proposal.value : [] }
  }

  /** Whether an open proposal makes the key linearizable. Its proposer may have acknowledged the write already. */
  isClaimed(key: string): boolean {
    return this.#claimedKeys.size > 0 && (this.#claimedKeys.get(slotOf(key))?.has(key) ?? false)
  }

  #noteClaims(slot: number, { last, isCommitted }: Acceptor<Updates>): void {
    const claims = last === undefined || isCommitted ? [] : last.value.filter(makesLinearizable)
    if (claims.length === 0) this.#claimedKeys.delete(slot)
    else this.#claimedKeys.set(slot, new StringSet(claims.map(({ key }) => key)))
  }

  /** Requests whose replay gives the current state. */
  *requests(): Generator<SlotRequest, void, void> {
    for (const [slot, { promised, last }] of this.#slots) {
      const accepted = this.#acceptedAt(slot)
      if (accepted !== undefined) yield accepted
      if (compareBallots(promised, last?.ballot ?? noBallot) > 0)
        yield { kind: 'prepare', slot, ballot: promised }
    }
  }

  /** The slots with a proposal that is not committed here. */
  get openSlots(): readonly number[] {
    return [...this.#slots].flatMap(([slot, { last, isCommitted }]) => (last && !isCommitted ? [slot] : []))
  }

  /** The accepted proposals of the wanted slots in [firstSlot, nextSlot): as many as fit into `bytesMax`, and one more. */
  acceptedFrom(
    firstSlot: number,
    bytesMax: number,
    isWanted: (slot: number) => boolean,
  ): { requests: readonly SlotRequest[]; nextSlot: number } {
    const requests: SlotRequest[] = []
    const writer = new ByteWriter()
    let nextSlot = firstSlot
    for (; nextSlot < slotCount && writer.size < bytesMax; nextSlot++) {
      const accepted = this.#acceptedAt(nextSlot)
      if (accepted === undefined || !isWanted(nextSlot)) continue
      requests.push(accepted)
      writeRequest(writer, accepted)
    }
    return { requests, nextSlot }
  }

  #acceptedAt(slot: number): SlotRequest | undefined {
    const { last, isCommitted } = this.of(slot)
    return last === undefined ? undefined : { kind: isCommitted ? 'commit' : 'accept', slot, proposal: last }
  }
}
