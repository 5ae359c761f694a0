import { sleep, type Time } from '../../base/io/index.ts'
import { formatId, isQuorateError, type NodeId, QuorateError } from '../../base/util/index.ts'
import { slotCount } from '../../redis/crdt/index.ts'
import type { Exchange, Members } from '../anti-entropy/index.ts'
import type { Agreement } from '../cas/index.ts'
import type { SlotKeepers } from '../ring/index.ts'
import type { SharedStore } from '../store/index.ts'
import { askStatus, writeQuestion } from './messages.ts'

export interface HandOverOptions {
  readonly store: Pick<SharedStore, 'data' | 'acceptors'>
  readonly exchange: Exchange
  readonly agreement: Agreement
  readonly members: Members
  readonly time: Time
}

/** Tools of etcd wait five seconds for the whole removal. */
const handOverMsMax = 3_000
/** A member without an answer by then counts as down. */
const pingMsMax = 1_000
/** The removal has happened by then, or has failed. */
const leavingMs = 20_000
const lookMs = 50

/**
 * Resolves when another member may be removed: it has handed over its data, or it is down. `members.ask` must also reach this
 * member itself. Error: `cluster-unhealthy`.
 */
export async function askToLeave(members: Pick<Members, 'ask'>, member: NodeId): Promise<void> {
  const ask = (question: 'ping' | 'leave', timeoutMs: number): Promise<Uint8Array | undefined> =>
    members
      .ask(member, writeQuestion(question), { timeoutMs, isSentOnce: question === 'leave' })
      .catch((error: unknown) => {
        if (!isQuorateError(error)) throw error
        return undefined
      })
  if ((await ask('ping', pingMsMax)) === undefined) return
  if ((await ask('leave', handOverMsMax + pingMsMax))?.[0] === 1) return
  const cause = `the members that stay do not have the data of Redis clients from member ${formatId(member)} yet`
  throw new QuorateError('cluster-unhealthy', `${cause}: try again, or first remove those that are lost`)
}

/** Gives what this member has to those that stay, before it is removed. */
export class HandOver {
  readonly #options: HandOverOptions
  #running: Promise<boolean> | undefined
  #leavingUntilMs: number | undefined

  constructor(options: HandOverOptions) {
    this.#options = options
  }

  /** This member may be removed at any moment. */
  get isLeaving(): boolean {
    return this.#leavingUntilMs !== undefined && this.#options.time.monotonicMs() < this.#leavingUntilMs
  }

  /** Resolves with whether this member may be removed. */
  run(): Promise<boolean> {
    this.#running ??= this.#handOver().finally(() => {
      this.#running = undefined
    })
    return this.#running
  }

  async #handOver(): Promise<boolean> {
    const { store, exchange, agreement, time } = this.#options
    // The last member cannot be removed anyway.
    if (exchange.isAlone) return true
    const endMs = time.monotonicMs() + handOverMsMax
    const leftBefore = this.#leavingUntilMs
    this.#leavingUntilMs = endMs + leavingMs
    if (store.data.isEmpty && store.acceptors.isEmpty) return true
    // A proposal can count although few have it: this member may be one of its majority.
    if (await agreement.finishOpen()) {
      const stamp = exchange.giveAll()
      while (time.monotonicMs() < endMs) {
        if (await this.#isHandedOver(stamp, endMs)) return true
        await sleep(time, lookMs)
      }
    }
    this.#leavingUntilMs = leftBefore
    return false
  }

  async #isHandedOver(stamp: number, endMs: number): Promise<boolean> {
    const { exchange, members, time } = this.#options
    const { epoch } = exchange
    const timeoutMs = Math.min(pingMsMax, endMs - time.monotonicMs())
    const holders = members.list().ids.filter((id) => exchange.hasData(id, stamp))
    const statuses = await Promise.all(holders.map((id) => askStatus(members, id, timeoutMs)))
    const staying = holders.filter((_, at) => statuses[at]?.isStaying === true)
    return (
      exchange.epoch === epoch &&
      [...this.#ownKeepers()].every((keepers) => isSafe(keepers, members.self, staying))
    )
  }

  /** Of the slots that this member keeps or has data of. */
  #ownKeepers(): ReadonlySet<SlotKeepers> {
    const { store, exchange, members } = this.#options
    const { keepers } = exchange
    const found = new Set<SlotKeepers>()
    for (let slot = 0; slot < (keepers.isSpread ? slotCount : 1); slot++) {
      if (keepers.keeps(members.self, slot) || store.data.digestOf(slot) !== 0) found.add(keepers.of(slot))
    }
    return found
  }
}

/** Half of the keepers that stay are enough: each of their majorities has one of them. */
function isSafe({ sets, all }: SlotKeepers, leaving: NodeId, holders: readonly NodeId[]): boolean {
  const hasHalf = (set: readonly NodeId[]): boolean =>
    set.filter((id) => holders.includes(id)).length >= set.filter((id) => id !== leaving).length / 2
  return sets.every(hasHalf) && all.some((id) => holders.includes(id))
}
