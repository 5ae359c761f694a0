import { sleep, type Time } from '../../base/io/index.ts'
import { formatId, isQuorateError, type NodeId } from '../../base/util/index.ts'
import { slotCount, type Update } from '../../redis/crdt/index.ts'
import type { SlotRequest, Updates } from '../paxos/index.ts'
import type { Replicas, SlotReplicas } from '../ring/index.ts'
import type { LocalReplica, Members } from './contract.ts'
import { type AcceptedSlots, decodeAcceptedSlots, encodeAcceptedSlots } from './copy-codec.ts'
import { encodeRpc } from './rpc-codec.ts'

export interface BootstrapOptions {
  readonly local: LocalReplica
  readonly members: Members
  readonly time: Time
  /** Reports an unexpected error, after which the bootstrap retries. */
  readonly failed: (error: unknown) => void
}

/** The approximate limit of one response. */
const responseBytesMax = 1024 * 1024
const responseMsMax = 5_000
const retryMs = 500
/** A longer bootstrap is reported to the operator. */
const patienceMs = 15_000

/**
 * Bootstraps a new acceptor. It may replace a lost one, so it copies the accepted proposals before it votes.
 *
 * A majority has accepted each chosen proposal. If one node is lost, any half of the others still includes a node that
 * knows the proposal. Responses from all other nodes suffice too, because then there is nothing else to know. With sharding,
 * this must hold among the replicas of each slot.
 *
 * During a rebalance, every node also asks all others, because the new replicas of a slot will decide without the old ones.
 */
export class Bootstrap {
  readonly #options: BootstrapOptions
  readonly #beganMs: number
  #epoch: number | undefined
  /** The nodes that have responded in this epoch. The value is false for a node that has not bootstrapped itself. */
  readonly #responded = new Map<NodeId, boolean>()
  #missing: readonly NodeId[] = []
  #hasData: boolean
  #isRunning = false
  #isStopped = false

  constructor(options: BootstrapOptions) {
    this.#options = options
    this.#beganMs = options.time.monotonicMs()
    this.#hasData = options.local.acceptors.isBootstrapped
  }

  /**
   * Whether this node has the data of the slots that it serves. A peer responds only after it has sent its data, so one response
   * for each slot is enough. Once true, it stays true.
   */
  get hasData(): boolean {
    return this.#hasData
  }

  /** Messages for the operator, each with its remedy. */
  get problems(): readonly string[] {
    const { local, time } = this.#options
    if (local.acceptors.isBootstrapped || time.monotonicMs() - this.#beganMs < patienceMs) return []
    const ids = this.#missing.map(formatId).join(', ') || 'the others'
    const what = `this member does not decide about locks yet, because it must first hear from ${ids}`
    return [`${what}: start them, or remove those that are lost (quorate members remove)`]
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Whether all other nodes have responded in this epoch. */
  get hasHeardAll(): boolean {
    const { members } = this.#options
    const { ids, epoch } = members.cluster()
    return epoch === this.#epoch && ids.every((id) => id === members.self || this.#responded.has(id))
  }

  /** Bootstraps again, because the disk turned out to be an old copy. */
  restart(): Promise<void> {
    this.#responded.clear()
    return this.run()
  }

  /** Copies from the other nodes until nothing is left to do. Call it again when a rebalance begins. */
  async run(): Promise<void> {
    if (this.#isRunning) return
    const { failed, time } = this.#options
    this.#isRunning = true
    while (this.#hasWork) {
      await this.#copyFromAll().catch(failed)
      if (this.#hasWork) await sleep(time, retryMs)
    }
    this.#isRunning = false
  }

  get #hasWork(): boolean {
    const { local, members } = this.#options
    if (this.#isStopped) return false
    return !local.acceptors.isBootstrapped || (members.cluster().replicas.isMoving && !this.hasHeardAll)
  }

  async #copyFromAll(): Promise<void> {
    const { local, members } = this.#options
    const { ids, epoch, replicas } = members.cluster()
    // Before it has joined, a node knows no peers.
    if (!ids.includes(members.self)) return
    if (epoch !== this.#epoch) this.#responded.clear()
    this.#epoch = epoch
    const others = ids.filter((id) => id !== members.self)
    await Promise.all(others.map((id) => this.#copyFrom(id, epoch)))
    this.#missing = others.filter((id) => !this.#responded.has(id))
    if (local.acceptors.isBootstrapped || members.cluster().epoch !== epoch) return
    if (this.#missing.length === 0 || this.#knowsEachSlot(replicas)) local.complete()
    this.#hasData ||= local.acceptors.isBootstrapped || this.#hasEachSlot(replicas)
  }

  #hasEachSlot(replicas: Replicas): boolean {
    const { self } = this.#options.members
    return isTrueOfEachSlot(
      replicas,
      ({ serving }) => !serving.includes(self) || serving.some((id) => this.#responded.get(id) === true),
    )
  }

  #knowsEachSlot(replicas: Replicas): boolean {
    const { self } = this.#options.members
    const isEnough = (set: readonly NodeId[]): boolean =>
      !set.includes(self) ||
      set.filter((id) => this.#responded.get(id) === true).length >= set.length / 2 ||
      set.every((id) => id === self || this.#responded.has(id))
    return isTrueOfEachSlot(replicas, ({ sets }) => sets.every(isEnough))
  }

  async #copyFrom(member: NodeId, epoch: number): Promise<void> {
    if (this.#responded.has(member)) return
    const { local, members, time } = this.#options
    for (let slot = 0; slot < slotCount;) {
      if (this.#isStopped) return
      const request = { kind: 'copy', slot, from: members.self } as const
      const rpc = encodeRpc({ request, keys: [], epoch, wallMs: time.wallMs() })
      let slots: AcceptedSlots
      try {
        slots = decodeAcceptedSlots(await members.ask(member, rpc, { timeoutMs: responseMsMax }))
      } catch (error) {
        if (!isQuorateError(error)) throw error
        return
      }
      if (slots.state === 'never') this.#responded.set(member, false)
      if (slots.state !== 'ready') return
      // A response with an older GC watermark could restore a value whose tombstone is gone.
      if (slots.watermark < local.data.watermark) {
        await sleep(time, retryMs)
        continue
      }
      if (members.cluster().epoch !== epoch) return
      local.adopt(slots.requests.map(asAdopted), slots.updates)
      slot = slots.nextSlot
    }
    this.#responded.set(member, true)
  }
}

function isTrueOfEachSlot(replicas: Replicas, isTrue: (ofSlot: SlotReplicas) => boolean): boolean {
  for (let slot = 0; slot < (replicas.isSharded ? slotCount : 1); slot++) {
    if (!isTrue(replicas.of(slot))) return false
  }
  return true
}

/** Turns an `accept` into an `adopt`, because this node may have promised a higher ballot, and would then refuse an `accept`. */
function asAdopted(request: SlotRequest): SlotRequest {
  return request.kind === 'accept' ? { ...request, kind: 'adopt' } : request
}

/** Returns the response to a `copy` request: the proposals that this node has accepted in the slots of `from`, from `slot` on. */
export function acceptedSlots(
  { acceptors, data }: Pick<LocalReplica, 'acceptors' | 'data'>,
  members: Pick<Members, 'cluster' | 'hasData'>,
  { slot: firstSlot, from }: { readonly slot: number; readonly from: NodeId },
): Uint8Array {
  const { watermark } = data
  const { replicas } = members.cluster()
  const state = !acceptors.isBootstrapped ? 'never' : members.hasData(from) ? 'ready' : 'later'
  if (state !== 'ready') {
    return encodeAcceptedSlots({ state, watermark, nextSlot: firstSlot, requests: [], updates: [] })
  }
  const found = acceptors.acceptedFrom(firstSlot, responseBytesMax, (slot) => replicas.stores(from, slot))
  const committed = found.requests.flatMap((one) => (one.kind === 'commit' ? one.proposal.value : []))
  const updates = committed.flatMap((update) => registerNow(data, update))
  return encodeAcceptedSlots({ state, watermark, ...found, updates })
}

/**
 * Returns the current state of the update's register, or nothing if its tombstone was collected: all replicas have seen the
 * delete then.
 */
export function registerNow(data: LocalReplica['data'], { key, part, field }: Update): Updates {
  const register = data.key(key)?.register(part, field)
  return register === undefined || register.seen.length === 0
    ? []
    : [{ key, part, field, register } as Update]
}
