// A blocked client lives at two nodes: its connection at one, its place in the line at the leader. The leader cannot see the
// connection close. So before it runs a call that may wake such a client, it makes a _roll call_: it asks the other nodes which
// of their blocked clients are still connected.
// The call and the pops that it causes then run in one task, as on one Redis.
import type { Time } from '../../base/io/index.ts'
import { readPendingInput } from '../../base/outages/index.ts'
import { assert, type NodeId, type Steps, stepsOf } from '../../base/util/index.ts'
import type { Presence } from '../../redis/server/index.ts'

export interface RollCallsOptions {
  readonly time: Time
  /** Asks the process `run` of a node for its roll. Without a response in a few seconds, the roll is empty. */
  ask(node: NodeId, run: number): Promise<Roll>
  /** Serves the keys whose first client was not known to be connected. It must queue its task at once. */
  servePostponed(rollCall: RollCall): void
  /** Runs `work` after the tasks that wait. It returns a promise if there are any. */
  betweenCommands(work: () => void): unknown
}

/** The sequences of the attempts whose clients still wait. */
export type Roll = Pick<ReadonlySet<number>, 'has'>

/** A forwarded attempt that is blocked, and would take an element. */
export interface Waiter {
  readonly node: NodeId
  readonly run: number
  readonly sequence: number
  /** Ends the attempt without an effect. If its client is there after all, its node tries again. */
  sendAway(): void
}

/** A roll call that has ended. It holds only for the calls that had arrived when it began. */
export interface RollCall {
  /** The processes (runs) that have not responded in time. */
  readonly absent: ReadonlySet<number>
}

/** The process of another node, while it has waiters. */
interface Origin {
  readonly node: NodeId
  readonly waiters: Set<Waiter>
}

/** A roll call waits at least this long for a node. A node that stalls holds up the clients of other nodes only once. */
const patienceMsMin = 300

/** The roll calls of one term. One is under way at a time, and the calls that arrive meanwhile share the next. */
export class RollCalls {
  /** True while elements wait for a roll call before their clients may take them. Until it ends, nobody may take or add any. */
  isOwed = false
  readonly #options: RollCallsOptions
  /** The processes with waiters, by their random id (run). */
  readonly #origins = new Map<number, Origin>()
  /** The processes (runs) that have been asked, and have not responded yet. */
  readonly #asked = new Set<number>()
  #held: ((rollCall: RollCall) => void)[] = []
  #isCalling = false
  #isWanted = false
  /** Set if `#owe` was called since the last roll call began. */
  #isNextOwed = false
  /** For each process (run), how long its last response took, if that was longer than usual. */
  readonly #slowMs = new Map<number, number>()
  /** The roll call after which the running task was released, if any. */
  #current: RollCall | undefined

  constructor(options: RollCallsOptions) {
    this.#options = options
  }

  /** Adds a waiter to the roll calls. Returns the function that removes it. */
  enrol(waiter: Waiter): () => void {
    const { node, run } = waiter
    const origin = this.#origins.get(run) ?? { node, waiters: new Set() }
    this.#origins.set(run, origin)
    origin.waiters.add(waiter)
    return () => {
      if (origin.waiters.delete(waiter) && origin.waiters.size === 0) this.#origins.delete(run)
    }
  }

  /** Calls `release` after a roll call that begins now or later, in the order of these calls. `owed` also sets `isOwed`. */
  hold(release: (rollCall: RollCall) => void, kind?: 'owed'): void {
    // The callback is queued first, because a roll call may begin at once, and the owed roll call must be the one that calls it.
    this.#held.push(release)
    if (kind === 'owed') this.#owe()
    else this.#want()
  }

  /** Runs the work of a task with the result of a roll call. */
  *during<Result>(rollCall: RollCall, begin: () => Result | Steps<Result>): Steps<Result> {
    assert(this.#current === undefined, 'tasks do not overlap')
    this.#current = rollCall
    try {
      return yield* stepsOf(begin())
    } finally {
      this.#current = undefined
    }
  }

  /** Returns whether a waiter of the process `run`, which could be served now, is connected. `unknown` causes a roll call. */
  presenceOf(run: number): Presence {
    if (this.#current !== undefined) return this.#current.absent.has(run) ? 'away' : 'here'
    this.#owe()
    return 'unknown'
  }

  /** Sets `isOwed` until the end of a roll call that begins now or later. */
  #owe(): void {
    this.isOwed = true
    this.#isNextOwed = true
    this.#want()
  }

  #want(): void {
    this.#isWanted = true
    if (!this.#isCalling) void this.#callWhileWanted()
  }

  async #callWhileWanted(): Promise<void> {
    this.#isCalling = true
    while (this.#isWanted) {
      this.#isWanted = false
      this.#isNextOwed = false
      const [held, wasOwed] = [this.#held.splice(0), this.isOwed]
      const rollCall = await this.#call()
      // Elements have arrived since the roll call began, and the held calls could hand them to a client that had gone by then.
      // This cannot repeat: from now on, all calls that could add more are held.
      if (this.isOwed && !wasOwed) {
        assert(this.#isWanted, 'a roll call that is owed follows')
        this.#held = held.concat(this.#held)
        continue
      }
      this.#options.servePostponed(rollCall)
      for (const release of held) release(rollCall)
      // The released calls may wait for their turn, and a resumed pop is on no roll until it has run. A write that overtook it,
      // at once or by the next roll call, could hand it an element after its client has gone.
      const ended = this.#options.betweenCommands(() => {
        this.isOwed = this.#isNextOwed
      })
      if (ended instanceof Promise) await ended
    }
    this.#isCalling = false
  }

  async #call(): Promise<RollCall> {
    const { time } = this.#options
    const absent = new Set([...this.#origins.keys(), ...this.#asked])
    const responses: Promise<unknown>[] = []
    let [isOver, patienceMs] = [false, patienceMsMin]
    for (const [run, origin] of this.#origins) {
      if (this.#asked.has(run)) continue
      // A node that is far away or overloaded would otherwise always be late, and its clients never served.
      patienceMs = Math.max(patienceMs, 2 * (this.#slowMs.get(run) ?? 0))
      // The clients of a late node may have been passed over, and nothing else would look at their keys again.
      responses.push(this.#ask(run, origin).then(() => (isOver ? this.#want() : absent.delete(run))))
    }
    if (responses.length > 0) {
      const { promise: timeout, resolve } = Promise.withResolvers<void>()
      const timer = time.startTimer(patienceMs, resolve)
      await Promise.race([Promise.all(responses), timeout])
      timer.cancel()
    }
    // Reading pending input is the roll call for this node's own clients. After a stall, it also brings the responses.
    await readPendingInput(time)
    isOver = true
    return { absent }
  }

  async #ask(run: number, { node, waiters }: Origin): Promise<void> {
    const { time, ask } = this.#options
    const [before, startMs] = [[...waiters], time.monotonicMs()]
    this.#asked.add(run)
    const present = await ask(node, run)
    this.#asked.delete(run)
    const tookMs = time.monotonicMs() - startMs
    // A timeout is not recorded as slowness: it ends all waiters of the node, which may be well again when it has new ones.
    if (2 * tookMs > patienceMsMin && before.some(({ sequence }) => present.has(sequence)))
      this.#slowMs.set(run, tookMs)
    else this.#slowMs.delete(run)
    for (const waiter of before) if (waiters.has(waiter) && !present.has(waiter.sequence)) waiter.sendAway()
  }
}
