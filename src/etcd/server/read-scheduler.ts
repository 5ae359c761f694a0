import type { Time } from '../../base/io/index.ts'
import { assert, QuorateError, RingQueue } from '../../base/util/index.ts'
import type { GrpcUnaryCall, UnaryResponse } from '../../net/grpc/index.ts'

/** Limit for the response bytes of the reads that start in one turn of the event loop: about half a millisecond of work. */
const turnBytesMax = 128 * 1024
/** Limit for unfinished reads of several slices. Each keeps in memory what it has read so far. */
const slicedReadsMax = 16
/** Limit for reads that have not started. */
const waitingReadsMax = 10_000
/** Limit for the waiting reads that one turn examines. */
const examinedPerTurnMax = 64
/** Smaller responses do not count towards `turnBytesMax`, so that small reads never make others wait. */
const countedBytesMin = 16 * 1024

/** A read that has not started. Thousands can wait while clients read slowly, so each has only one promise. */
interface WaitingRead {
  readonly call: GrpcUnaryCall
  /** Start of the wait for `timeoutMs`. Time during which the connection has no send capacity does not count. */
  sinceMs: number
  readonly timeoutMs: number
  readonly read: Read
  readonly resolve: (response: UnaryResponse | Promise<UnaryResponse>) => void
  readonly reject: (error: unknown) => void
}

type Read = () => UnaryResponse | Promise<UnaryResponse>

/**
 * Spreads large reads over turns of the event loop.
 *
 * One confirmation of the leader can make thousands of reads ready at once. If all ran in the same turn, they would delay
 * every other client, and most of all the writes, which need several turns each. They would also fill the memory with
 * responses for clients that have disconnected or do not read.
 */
export class ReadScheduler {
  readonly #time: Time
  readonly #waiting = new RingQueue<WaitingRead>(waitingReadsMax)
  /** One callback for each unfinished read, which starts its next slice. */
  readonly #nextSlices = new RingQueue<() => void>(slicedReadsMax)
  /** Reads that wait until their connection has send capacity. They are not in `#waiting`, but count towards its limit. */
  #waitingForCapacityCount = 0
  #turnBytes = 0
  #slicedReadCount = 0
  #isRunning = false

  constructor(time: Time) {
    this.#time = time
  }

  /**
   * Calls `read` after `ready` has resolved: at once if the current turn has time left, otherwise in a later turn. Never
   * calls it for a cancelled call.
   *
   * Errors: those of `ready`; `overloaded` if too many reads wait; `timeout` if the read could not start within `timeoutMs`
   * after it was ready.
   */
  run(
    call: GrpcUnaryCall,
    timeoutMs: number,
    ready: Promise<void> | undefined,
    read: Read,
  ): UnaryResponse | Promise<UnaryResponse> {
    if (ready === undefined && this.#canStartNow(call)) return this.#start(read)
    return new Promise((resolve, reject) => {
      const waiting = { call, sinceMs: 0, timeoutMs, read, resolve, reject }
      if (ready === undefined) this.#enqueue(waiting)
      else ready.then(() => this.#startOrEnqueue(waiting), reject)
    })
  }

  /** Resolves in the turn that may run the next slice of an unfinished read. */
  yieldTurn(): Promise<void> {
    return new Promise((resolve) => {
      const isQueued = this.#nextSlices.push(resolve)
      assert(isQueued, 'each unfinished read waits for one slice')
      this.#ensureRunning()
    })
  }

  get #hasBudget(): boolean {
    return this.#turnBytes < turnBytesMax && this.#slicedReadCount < slicedReadsMax
  }

  #canStartNow(call: GrpcUnaryCall): boolean {
    return this.#waiting.size === 0 && this.#hasBudget && call.hasSendCapacity
  }

  #startOrEnqueue(waiting: WaitingRead): void {
    if (this.#canStartNow(waiting.call)) this.#startWaiting(waiting)
    else this.#enqueue(waiting)
  }

  #enqueue(waiting: WaitingRead): void {
    waiting.sinceMs = this.#time.monotonicMs()
    const isFull = this.#waitingForCapacityCount + this.#waiting.size === waitingReadsMax
    if (isFull || !this.#waiting.push(waiting)) {
      waiting.reject(new QuorateError('overloaded', `${waitingReadsMax} reads are waiting`))
    }
    this.#ensureRunning()
  }

  #startWaiting(waiting: WaitingRead): void {
    try {
      waiting.resolve(this.#start(waiting.read))
    } catch (error) {
      waiting.reject(error)
    }
  }

  #start(read: Read): UnaryResponse | Promise<UnaryResponse> {
    const response = read()
    if (!(response instanceof Promise)) {
      this.#spend(bytesOf(response))
      return response
    }
    // The read has more slices, so its first one took a whole turn.
    this.#slicedReadCount++
    this.#spend(turnBytesMax)
    const done = (): void => {
      this.#slicedReadCount--
    }
    response.then(done, done)
    return response
  }

  #spend(bytes: number): void {
    if (bytes < countedBytesMin) return
    this.#turnBytes += bytes
    this.#ensureRunning()
  }

  #ensureRunning(): void {
    if (this.#isRunning) return
    this.#isRunning = true
    void this.#runTurns()
  }

  async #runTurns(): Promise<void> {
    do {
      await this.#time.yieldBulkTurn()
      this.#turnBytes = 0
      this.#nextSlices.shift()?.()
      this.#examineWaiting()
    } while (this.#nextSlices.size > 0 || this.#waiting.size > 0 || this.#turnBytes > 0)
    this.#isRunning = false
  }

  #examineWaiting(): void {
    for (let examined = 0; examined < examinedPerTurnMax && this.#hasBudget; examined++) {
      const waiting = this.#waiting.shift()
      if (waiting === undefined) return
      const { call, sinceMs, timeoutMs } = waiting
      if (call.isCancelled) {
        waiting.reject(new QuorateError('cancelled', 'the client cancelled the call'))
      } else if (this.#time.monotonicMs() - sinceMs > timeoutMs) {
        waiting.reject(new QuorateError('timeout', `the read could not start within ${timeoutMs} ms`))
      } else if (call.hasSendCapacity) this.#startWaiting(waiting)
      else this.#waitForCapacity(waiting)
    }
  }

  #waitForCapacity(waiting: WaitingRead): void {
    this.#waitingForCapacityCount++
    waiting.call.onSendCapacity(() => {
      this.#waitingForCapacityCount--
      waiting.sinceMs = this.#time.monotonicMs()
      const isQueued = this.#waiting.push(waiting)
      assert(isQueued, 'a read that waits for send capacity keeps its place in the queue')
      this.#ensureRunning()
    })
  }
}

function bytesOf(response: UnaryResponse): number {
  if (response instanceof Uint8Array) return response.length
  let bytes = 0
  for (const piece of response) bytes += piece.length
  return bytes
}
