import { sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError, type NodeId, StringSet } from '../../base/util/index.ts'
import { callNode, type NodeRpc } from '../../cluster/rpc/index.ts'
import { type Channels, type SubscriptionKind, subscriptionKinds } from '../../redis/server/index.ts'
import { type NameCount, registerSubscriptions } from './registration.ts'

/** The leader of the group as this node knows it. */
interface Leadership {
  /** The id of the leader, or 0n if it is unknown. */
  readonly leader: NodeId
  readonly term: number
}

interface RegistrarOptions {
  readonly self: NodeId
  /** A random id of this process. */
  readonly run: number
  readonly channels: Channels
  readonly rpc: Pick<NodeRpc, 'call'>
  readonly time: Time
}

/** These limits keep one registration at a few milliseconds of work for the leader. */
const [batchCountMax, batchBytesMax] = [512, 256 * 1024]
/** With more changed names than this, it is cheaper to register all names again. */
const waitingCountMax = 1_000_000
const timeoutMs = 1_000
const retryMs = 50

/** Keeps the leader's copy of this node's subscriptions up to date. One registration is in flight at a time. */
export class Registrar {
  readonly #options: RegistrarOptions
  #leadership: Leadership = { leader: 0n, term: 0 }
  /** The names that have changed since they were sent, each prefixed with the index of its kind. */
  #changed = new StringSet()
  /** The names that the full registration has yet to send. Undefined if the next registration starts a full one. */
  #unsent: Iterator<string, void> | undefined
  #isComplete = false
  #number = 0
  /**
   * Identifies the current loop of `#send`. A new leader gets a new loop, which does not wait for a request to the old leader.
   */
  #loop = 0
  #isSending = false
  /** Callers of `whenRegistered`, each with the number of changes that must be registered for it. */
  readonly #waiting = new Map<() => void, number>()
  #changeCount = 0

  constructor(options: RegistrarOptions) {
    this.#options = options
  }

  /** The registrations go to this leader from now on. */
  follow({ leader, term }: Leadership): void {
    if (leader === this.#leadership.leader && term === this.#leadership.term) return
    this.#leadership = { leader, term }
    this.#loop++
    this.#isSending = false
    this.#beginAgain()
    if (leader === this.#options.self) this.#registered(this.#changeCount)
    this.#wake()
  }

  changed(kind: SubscriptionKind, name: string): void {
    this.#changeCount++
    if (!this.#hasOtherLeader()) return
    this.#changed.add(`${subscriptionKinds.indexOf(kind)}${name}`)
    if (this.#changed.size > waitingCountMax) this.#beginAgain()
    this.#wake()
  }

  /** Resolves with true when a leader has all changes so far, and with false after `waitMs`. */
  whenRegistered(waitMs: number): Promise<boolean> {
    if (this.#leadership.leader === this.#options.self || (this.#isComplete && !this.#isSending))
      return Promise.resolve(true)
    return new Promise((resolve) => {
      const end = (isRegistered = true): void => {
        timer.cancel()
        this.#waiting.delete(end)
        resolve(isRegistered)
      }
      const timer = this.#options.time.startTimer(waitMs, () => end(false))
      this.#waiting.set(end, this.#changeCount)
    })
  }

  #hasOtherLeader(): boolean {
    return this.#leadership.leader !== 0n && this.#leadership.leader !== this.#options.self
  }

  #beginAgain(): void {
    this.#changed = new StringSet()
    this.#unsent = undefined
    this.#isComplete = false
  }

  #wake(): void {
    if (this.#isSending || !this.#hasOtherLeader()) return
    this.#isSending = true
    void this.#send(this.#loop)
  }

  async #send(loop: number): Promise<void> {
    // This pause lets the other names of the same request join the registration.
    await Promise.resolve()
    while (loop === this.#loop) {
      if (this.#isComplete && this.#changed.size === 0) {
        this.#isSending = false
        return
      }
      if (await this.#sendOne(loop)) continue
      if (loop === this.#loop) this.#beginAgain()
      await sleep(this.#options.time, retryMs)
    }
  }

  /** Returns whether the leader has accepted the registration. */
  async #sendOne(loop: number): Promise<boolean> {
    const { self: node, run, rpc, channels } = this.#options
    const { leader, term } = this.#leadership
    const isFirst = this.#unsent === undefined
    this.#unsent ??= allNames(channels)
    const counts = this.#takeBatch(this.#unsent)
    const isComplete = this.#isComplete
    const changeCount = isComplete && this.#changed.size === 0 ? this.#changeCount : -1
    const request = { node, run, term, number: ++this.#number, isFirst, isComplete, counts }
    try {
      const isAccepted = await callNode(rpc, leader, registerSubscriptions, request, timeoutMs)
      if (isAccepted && loop === this.#loop) this.#registered(changeCount)
      return isAccepted
    } catch (error) {
      if (!isQuorateError(error)) throw error
      return false
    }
  }

  #takeBatch(unsent: Iterator<string, void>): readonly NameCount[] {
    const counts: NameCount[] = []
    const changed = this.#changed[Symbol.iterator]()
    for (let bytes = 0; counts.length < batchCountMax && bytes < batchBytesMax;) {
      const next = (this.#isComplete ? changed : unsent).next()
      if (next.done === true && this.#isComplete) break
      if (next.done === true) this.#isComplete = true
      else {
        const [kind, name] = [
          subscriptionKinds[Number(next.value[0])] as SubscriptionKind,
          next.value.slice(1),
        ]
        this.#changed.delete(next.value)
        counts.push({ kind, name, count: this.#options.channels.subscriberCount(kind, name) })
        bytes += name.length
      }
    }
    return counts
  }

  #registered(changeCount: number): void {
    for (const [end, needed] of this.#waiting) if (needed <= changeCount) end()
  }
}

function* allNames(channels: Channels): Iterator<string, void> {
  for (const [at, kind] of subscriptionKinds.entries())
    for (const name of channels.names(kind)) yield `${at}${name}`
}
