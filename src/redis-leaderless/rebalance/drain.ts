import { sleep, type Time } from '../../base/io/index.ts'
import { formatId, isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import { slotCount } from '../../redis/crdt/index.ts'
import type { AntiEntropy, Members } from '../anti-entropy/index.ts'
import type { PaxosNode } from '../cas/index.ts'
import type { SlotReplicas } from '../ring/index.ts'
import type { LocalStore } from '../store/index.ts'
import { requestStatus, writeRequest } from './messages.ts'

export interface DrainOptions {
  readonly store: Pick<LocalStore, 'data' | 'acceptors'>
  readonly antiEntropy: AntiEntropy
  readonly paxos: PaxosNode
  readonly members: Members
  readonly time: Time
}

/** A drain must be this short, because etcd's tools wait five seconds for the whole removal of a member. */
const drainMsMax = 3_000
/** A node that has not responded by then counts as down. */
const pingMsMax = 1_000
/** How long a node counts as leaving after its drain. By then, the removal has succeeded or failed. */
const leavingMs = 20_000
const pollMs = 50

/**
 * Resolves once `member` has drained, or has not responded. `members.ask` must also reach this node itself. Error:
 * `cluster-unhealthy`.
 */
export async function requestDrain(
  members: Pick<Members, 'ask'>,
  member: NodeId,
): Promise<'drained' | 'silent'> {
  const ask = (request: 'ping' | 'leave', timeoutMs: number): Promise<Uint8Array | undefined> =>
    members
      .ask(member, writeRequest(request), { timeoutMs, isSentOnce: request === 'leave' })
      .catch((error: unknown) => {
        if (!isQuorateError(error)) throw error
        return undefined
      })
  if ((await ask('ping', pingMsMax)) === undefined) return 'silent'
  if ((await ask('leave', drainMsMax + pingMsMax))?.[0] === 1) return 'drained'
  const cause = `the members that stay do not have the data of Redis clients from member ${formatId(member)} yet`
  throw new QuorateError('cluster-unhealthy', `${cause}: try again, or first remove those that are lost`)
}

/** Replicates this node's data to the remaining nodes before it is removed. */
export class Drain {
  readonly #options: DrainOptions
  #running: Promise<boolean> | undefined
  #leavingUntilMs: number | undefined

  constructor(options: DrainOptions) {
    this.#options = options
  }

  /** Whether this node may be removed at any moment. */
  get isLeaving(): boolean {
    return this.#leavingUntilMs !== undefined && this.#options.time.monotonicMs() < this.#leavingUntilMs
  }

  /** Resolves with whether this node may be removed. */
  run(): Promise<boolean> {
    this.#running ??= this.#drain().finally(() => {
      this.#running = undefined
    })
    return this.#running
  }

  async #drain(): Promise<boolean> {
    const { store, antiEntropy, paxos, time } = this.#options
    // The last node cannot be removed anyway.
    if (antiEntropy.isAlone) return true
    const endMs = time.monotonicMs() + drainMsMax
    const leftBefore = this.#leavingUntilMs
    this.#leavingUntilMs = endMs + leavingMs
    if (store.data.isEmpty && store.acceptors.isEmpty) return true
    // Open proposals come first: this node may be part of the only majority that has accepted a chosen one.
    if (await paxos.finishOpen()) {
      const timestamp = antiEntropy.syncAll()
      while (time.monotonicMs() < endMs) {
        if (await this.#isDrained(timestamp, endMs)) return true
        await sleep(time, pollMs)
      }
    }
    this.#leavingUntilMs = leftBefore
    return false
  }

  async #isDrained(timestamp: number, endMs: number): Promise<boolean> {
    const { antiEntropy, members, time } = this.#options
    const { epoch } = antiEntropy
    const timeoutMs = Math.min(pingMsMax, endMs - time.monotonicMs())
    const holders = members.list().ids.filter((id) => antiEntropy.isReplicatedTo(id, timestamp))
    const statuses = await Promise.all(holders.map((id) => requestStatus(members, id, timeoutMs)))
    const staying = holders.filter((_, at) => statuses[at]?.isStaying === true)
    return (
      antiEntropy.epoch === epoch &&
      [...this.#ownReplicas()].every((replicas) => isSafe(replicas, members.self, staying))
    )
  }

  /** The replica sets of the slots that this node stores or has hints for. */
  #ownReplicas(): ReadonlySet<SlotReplicas> {
    const { store, antiEntropy, members } = this.#options
    const { replicas } = antiEntropy
    const found = new Set<SlotReplicas>()
    for (let slot = 0; slot < (replicas.isSharded ? slotCount : 1); slot++) {
      if (replicas.stores(members.self, slot) || store.data.digestOf(slot) !== 0) found.add(replicas.of(slot))
    }
    return found
  }
}

/**
 * Whether the slot's data survives the removal of `leaving`. It does if half of the remaining replicas are `holders` of it,
 * because each of their majorities then includes a holder.
 */
function isSafe({ sets, all }: SlotReplicas, leaving: NodeId, holders: readonly NodeId[]): boolean {
  const hasHalf = (set: readonly NodeId[]): boolean =>
    set.filter((id) => holders.includes(id)).length >= set.filter((id) => id !== leaving).length / 2
  return sets.every(hasHalf) && all.some((id) => holders.includes(id))
}
