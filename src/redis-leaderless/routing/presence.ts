import type { Time, Timer } from '../../base/io/index.ts'
import type { NodeId } from '../../base/util/index.ts'
import type { Members } from '../anti-entropy/index.ts'
import { requestStatus } from '../rebalance/index.ts'

export interface PresenceOptions {
  readonly members: Members
  readonly time: Time
  readonly failed: (error: unknown) => void
}

/** After so long without a word from a member, it is asked whether it is still there. */
const doubtMs = 300
const probeMsMax = 1_500

/** Knows which members this one reaches now. Gossip cannot say that: it is slower, and counts a member that only others reach. */
export class Presence {
  readonly #options: PresenceOptions
  /** When each member has answered last. */
  readonly #heardMs = new Map<NodeId, number>()
  /** With the timer for the next question. */
  readonly #silent = new Map<NodeId, Timer>()
  readonly #probes = new Map<NodeId, Promise<boolean>>()
  #isStopped = false

  constructor(options: PresenceOptions) {
    this.#options = options
  }

  stop(): void {
    this.#isStopped = true
    for (const timer of this.#silent.values()) timer.cancel()
  }

  /** A write that is sent in vain has an unknown outcome, so a member that was quiet for a while is asked first. */
  isThere(member: NodeId): boolean | Promise<boolean> {
    const quietMs = this.#options.time.monotonicMs() - (this.#heardMs.get(member) ?? Number.NEGATIVE_INFINITY)
    return !this.#silent.has(member) && (quietMs < doubtMs || this.#probe(member))
  }

  /** Waits for an answer, which may take long. Undefined as soon as the member is found to be silent. */
  whileThere(member: NodeId, asked: Promise<Uint8Array>): Promise<Uint8Array | undefined> {
    const { time } = this.#options
    return new Promise((resolve, reject) => {
      let isOpen = true
      const check = (): void => {
        this.#probe(member).then((isThere) => {
          if (!isThere) resolve(undefined)
          else if (isOpen) timer = time.startTimer(doubtMs, check)
        }, reject)
      }
      let timer = time.startTimer(doubtMs, check)
      const answered = (answer: Uint8Array): void => {
        this.#heard(member)
        resolve(answer)
      }
      asked.then(answered, reject).finally(() => {
        isOpen = false
        timer.cancel()
      })
    })
  }

  /** The member is asked again and again, until it answers or has left the cluster. */
  silence(member: NodeId): void {
    const { members, time, failed } = this.#options
    this.#silent.get(member)?.cancel()
    const askAgain = (): void => {
      if (members.list().ids.includes(member)) this.#probe(member).catch(failed)
      else this.#silent.delete(member)
    }
    if (!this.#isStopped) this.#silent.set(member, time.startTimer(doubtMs, askAgain))
  }

  #probe(member: NodeId): Promise<boolean> {
    const probe =
      this.#probes.get(member) ??
      requestStatus(this.#options.members, member, probeMsMax).then((status) => {
        this.#probes.delete(member)
        if (status === undefined) this.silence(member)
        else this.#heard(member)
        return status !== undefined
      })
    this.#probes.set(member, probe)
    return probe
  }

  #heard(member: NodeId): void {
    this.#silent.get(member)?.cancel()
    this.#silent.delete(member)
    this.#heardMs.set(member, this.#options.time.monotonicMs())
  }
}
