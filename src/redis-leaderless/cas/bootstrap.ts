import { sleep, type Time } from '../../base/io/index.ts'
import { formatId, isQuorateError, type NodeId } from '../../base/util/index.ts'
import { slotCount, type Update } from '../../redis/crdt/index.ts'
import type { SlotRequest, Updates } from '../paxos/index.ts'
import type { Replicas, SlotReplicas } from '../ring/index.ts'
import type { LocalReplica, Members } from './contract.ts'
import { type AcceptedSlots, decodeAcceptedSlots, encodeAcceptedSlots } from './copy-codec.ts'
import { encodeQuestion } from './question.ts'

export interface BootstrapOptions {
  readonly copy: LocalReplica
  readonly members: Members
  readonly time: Time
  /** An unexpected error. It is tried again. */
  readonly failed: (error: unknown) => void
}

/** Of one answer, about. */
const answerBytesMax = 1024 * 1024
const answerMsMax = 5_000
const retryMs = 500
/** Who waits for longer has a problem that an operator must solve. */
const patienceMs = 15_000

/**
 * Makes a new member complete: it may stand in for a lost one, and then it must know what that one had accepted.
 *
 * Of n members, a majority had accepted each proposal that counts. If one of them is lost, every half of the others has one that
 * knows the proposal. The same holds if everybody else has answered, because then there is nothing else to know. When members
 * keep parts of the data, this must be so among the keepers of each slot.
 *
 * While data moves, every member also asks all others: the new keepers of a slot will decide without the old ones.
 */
export class Bootstrap {
  readonly #options: BootstrapOptions
  readonly #beganMs: number
  #epoch: number | undefined
  /** Those that have answered in this epoch. True: they had accepted something before. */
  readonly #answered = new Map<NodeId, boolean>()
  #missing: readonly NodeId[] = []
  #hasData: boolean
  #isRunning = false
  #isStopped = false

  constructor(options: BootstrapOptions) {
    this.#options = options
    this.#beganMs = options.time.monotonicMs()
    this.#hasData = options.copy.acceptors.isBootstrapped
  }

  /**
   * This member has the data of the slots that it serves. Others answer only after they have sent theirs, so one answer for each
   * slot is enough. It stays true.
   */
  get hasData(): boolean {
    return this.#hasData
  }

  /** For the operator, with the next step. */
  get problems(): readonly string[] {
    const { copy, time } = this.#options
    if (copy.acceptors.isBootstrapped || time.monotonicMs() - this.#beganMs < patienceMs) return []
    const ids = this.#missing.map(formatId).join(', ') || 'the others'
    const what = `this member does not decide about locks yet, because it must first hear from ${ids}`
    return [`${what}: start them, or remove those that are lost (etcdctl member remove)`]
  }

  stop(): void {
    this.#isStopped = true
  }

  /** All other members have answered in this epoch. */
  get hasHeardAll(): boolean {
    const { members } = this.#options
    const { ids, epoch } = members.cluster()
    return epoch === this.#epoch && ids.every((id) => id === members.self || this.#answered.has(id))
  }

  /** The acceptors are not complete any more. */
  restart(): Promise<void> {
    this.#answered.clear()
    return this.run()
  }

  /** Call it again when data begins to move. */
  async run(): Promise<void> {
    if (this.#isRunning) return
    const { failed, time } = this.#options
    this.#isRunning = true
    while (this.#hasWork) {
      await this.#askOthers().catch(failed)
      if (this.#hasWork) await sleep(time, retryMs)
    }
    this.#isRunning = false
  }

  get #hasWork(): boolean {
    const { copy, members } = this.#options
    if (this.#isStopped) return false
    return !copy.acceptors.isBootstrapped || (members.cluster().replicas.isMoving && !this.hasHeardAll)
  }

  async #askOthers(): Promise<void> {
    const { copy, members } = this.#options
    const { ids, epoch, replicas } = members.cluster()
    // Before it has joined, a member knows nobody.
    if (!ids.includes(members.self)) return
    if (epoch !== this.#epoch) this.#answered.clear()
    this.#epoch = epoch
    const others = ids.filter((id) => id !== members.self)
    await Promise.all(others.map((id) => this.#askAll(id, epoch)))
    this.#missing = others.filter((id) => !this.#answered.has(id))
    if (copy.acceptors.isBootstrapped || members.cluster().epoch !== epoch) return
    if (this.#missing.length === 0 || this.#knowsEachSlot(replicas)) copy.complete()
    this.#hasData ||= copy.acceptors.isBootstrapped || this.#hasEachSlot(replicas)
  }

  #hasEachSlot(replicas: Replicas): boolean {
    const { self } = this.#options.members
    return isTrueOfEachSlot(
      replicas,
      ({ serving }) => !serving.includes(self) || serving.some((id) => this.#answered.get(id) === true),
    )
  }

  #knowsEachSlot(replicas: Replicas): boolean {
    const { self } = this.#options.members
    const isEnough = (set: readonly NodeId[]): boolean =>
      !set.includes(self) ||
      set.filter((id) => this.#answered.get(id) === true).length >= set.length / 2 ||
      set.every((id) => id === self || this.#answered.has(id))
    return isTrueOfEachSlot(replicas, ({ sets }) => sets.every(isEnough))
  }

  async #askAll(member: NodeId, epoch: number): Promise<void> {
    if (this.#answered.has(member)) return
    const { copy, members, time } = this.#options
    for (let slot = 0; slot < slotCount && !this.#isStopped; ) {
      const request = { kind: 'copy', slot, from: members.self } as const
      const question = encodeQuestion({ request, keys: [], epoch, wallMs: time.wallMs() })
      let slots: AcceptedSlots
      try {
        slots = decodeAcceptedSlots(await members.ask(member, question, { timeoutMs: answerMsMax }))
      } catch (error) {
        if (!isQuorateError(error)) throw error
        return
      }
      if (slots.state === 'never') this.#answered.set(member, false)
      if (slots.state !== 'ready') return
      // An older answer could bring back what was removed and forgotten meanwhile.
      if (slots.watermark < copy.data.watermark) {
        await sleep(time, retryMs)
        continue
      }
      if (members.cluster().epoch !== epoch) return
      copy.adopt(slots.requests.map(asAdopted), slots.updates)
      slot = slots.nextSlot
    }
    this.#answered.set(member, true)
  }
}

function isTrueOfEachSlot(replicas: Replicas, isTrue: (ofSlot: SlotReplicas) => boolean): boolean {
  for (let slot = 0; slot < (replicas.isSharded ? slotCount : 1); slot++) {
    if (!isTrue(replicas.of(slot))) return false
  }
  return true
}

/** This member may have promised a higher ballot, and would refuse to accept. */
function asAdopted(request: SlotRequest): SlotRequest {
  return request.kind === 'accept' ? { ...request, kind: 'adopt' } : request
}

/** What this member has accepted in the slots that another one keeps, from a slot on. */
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
  const found = acceptors.acceptedFrom(firstSlot, answerBytesMax, (slot) => replicas.stores(from, slot))
  const committed = found.requests.flatMap((one) => (one.kind === 'commit' ? one.proposal.value : []))
  const updates = committed.flatMap((update) => registerNow(data, update))
  return encodeAcceptedSlots({ state, watermark, ...found, updates })
}

/** Nothing if it was removed and forgotten. So all members have had it, and it must not return. */
export function registerNow(data: LocalReplica['data'], { key, part, field }: Update): Updates {
  const register = data.key(key)?.register(part, field)
  return register === undefined || register.seen.length === 0
    ? []
    : [{ key, part, field, register } as Update]
}
