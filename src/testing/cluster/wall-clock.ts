import { setTimeout as sleep } from 'node:timers/promises'
import type { ClockFollower, TestClock } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'

export interface Advance {
  readonly ms: number
  readonly stepMs: number
  readonly timeoutMs: number
}

/** Resolves when keys and records have expired after a jump. */
type CatchUpNodes = (jumpMs: number, late: AbortSignal) => Promise<void>

/**
 * The wall clock of a test cluster and its clients. It advances like a discrete-event simulation: when nobody has work left, it
 * jumps to the next time at which somebody has. So each occurrence and each retry happens at its time, and in its order.
 */
export class WallClock implements TestClock {
  offsetMs = 0
  readonly #followers = new Set<ClockFollower>()
  readonly #catchUpNodes: CatchUpNodes
  #moved = new AbortController()
  #last: Promise<unknown> = Promise.resolve()

  constructor(catchUpNodes: CatchUpNodes) {
    this.#catchUpNodes = catchUpNodes
  }

  get moved(): AbortSignal {
    return this.#moved.signal
  }

  nowMs(): number {
    return Date.now() + this.offsetMs
  }

  follow(follower: ClockFollower): () => void {
    this.#followers.add(follower)
    return () => void this.#followers.delete(follower)
  }

  /** Advances the clock. Concurrent calls run one after the other. Errors: `timeout`, and those of the nodes. */
  advance(advance: Advance): Promise<void> {
    const done = this.#last.then(() => this.#advance(advance))
    this.#last = done.catch(() => undefined)
    return done
  }

  async #advance({ ms, stepMs, timeoutMs }: Advance): Promise<void> {
    for (let [jumpMs, advancedMs] = [0, 0]; ;) {
      advancedMs += jumpMs
      const nextMs = await this.#jump(jumpMs, { timeoutMs, advancedMs })
      if (advancedMs === ms) return
      jumpMs = Math.min(ms - advancedMs, Math.max(stepMs, Math.ceil(nextMs - this.nowMs())))
    }
  }

  /** Moves the clock, waits for all work that is then due, and resolves with the time of the next work. */
  async #jump(
    jumpMs: number,
    { timeoutMs, advancedMs }: { timeoutMs: number; advancedMs: number },
  ): Promise<number> {
    this.offsetMs += jumpMs
    const state = { late: new AbortController(), busy: 'keys or records are still expiring' }
    const late = Promise.withResolvers<never>()
    const timer = setTimeout(() => {
      const text = `advance has stopped after ${advancedMs} ms of its way: for ${timeoutMs} ms, ${state.busy}`
      late.reject(new QuorateError('timeout', text))
      state.late.abort()
    }, timeoutMs)
    const catchUp = async (): Promise<number> => {
      // Workers wake only after keys have expired, so that no job sees a key whose TTL has passed.
      await this.#catchUpNodes(jumpMs, state.late.signal).finally(() => this.#wakeSleepers())
      for (;;) {
        const seen = await this.#look()
        if ('nextMs' in seen) return seen.nextMs
        state.busy = seen.busy
        await sleep(1, undefined, { signal: state.late.signal })
      }
    }
    return await Promise.race([catchUp(), late.promise]).finally(() => clearTimeout(timer))
  }

  #wakeSleepers(): void {
    const moved = this.#moved
    this.#moved = new AbortController()
    moved.abort()
  }

  /** Asks all followers for their next work. It reports busy if work began meanwhile, which an earlier answer may have missed. */
  async #look(): ReturnType<ClockFollower['look']> {
    const begunCount = (): number => [...this.#followers].reduce((sum, each) => sum + each.begunCount, 0)
    const before = begunCount()
    const looks = await Promise.all(Array.from(this.#followers, (follower) => follower.look().catch(asBusy)))
    const busy = looks.find((look) => 'busy' in look)
    if (busy !== undefined) return busy
    if (begunCount() !== before) return { busy: 'workers have kept getting new work' }
    return { nextMs: Math.min(...looks.flatMap((look) => ('nextMs' in look ? look.nextMs : []))) }
  }
}

function asBusy(error: unknown): { busy: string } {
  if (isQuorateError(error)) return { busy: `a worker has failed: ${error.message}` }
  throw error
}
