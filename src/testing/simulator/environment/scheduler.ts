import { assert, present } from '../../../base/util/index.ts'

/**
 * Virtual time: a binary heap of events, ordered by (time, sequence). Everything that happens in a simulation is one of these
 * events, so a seed always gives the same order.
 *
 * Simulated code awaits promises that an event resolves: a disk operation, a timer, bytes from the network. After each event
 * the scheduler drains all promise jobs, and only then takes the next event. JavaScript defines the order of promise jobs.
 *
 * The digest covers (time, sequence) of all events and every number passed to `note`. The network notes the checksum of the
 * bytes that it delivers, the disk that of the bytes it writes. Two runs of one seed must end with the same digest.
 */
export class Scheduler {
  #heap: ScheduledEvent[] = []
  #afterEach: () => void = () => undefined
  #sequence = 0
  #now = 0
  #eventCount = 0
  #digest = 0
  /** Gives access to the bits of an event's time. */
  readonly #time = new Float64Array(1)
  readonly #timeWords: Uint32Array = new Uint32Array(this.#time.buffer)

  /** Milliseconds since the start of the simulation, with fractions. */
  get now(): number {
    return this.#now
  }

  /** Number of events that have run. */
  get eventCount(): number {
    return this.#eventCount
  }

  /** Unsigned 32-bit hash of everything that has happened. */
  get digest(): number {
    return this.#digest
  }

  /** Runs `callback` as an event at `time`, or now if that is past. An error thrown by it ends the run. */
  at(time: number, callback: () => void): ScheduledEvent {
    assert(Number.isFinite(time), 'an event has a finite time')
    const event: ScheduledEvent = {
      time: Math.max(time, this.#now),
      sequence: this.#sequence++,
      callback,
      cancelled: false,
    }
    this.#push(event)
    return event
  }

  after(delayMs: number, callback: () => void): ScheduledEvent {
    return this.at(this.#now + delayMs, callback)
  }

  cancel(event: ScheduledEvent): void {
    event.cancelled = true
  }

  /** Resolves in an event after `delayMs`. */
  wait(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.after(delayMs, resolve)
    })
  }

  /** Sets a function that runs after each event and its promise jobs. It must not change the simulation. */
  afterEach(look: () => void): void {
    this.#afterEach = look
  }

  /** Mixes an unsigned 32-bit number into the digest. */
  note(value: number): void {
    this.#digest = mix(this.#digest, value)
  }

  /** Runs the next event and its promise jobs. Returns false if there is none. */
  async step(): Promise<boolean> {
    const before = this.#eventCount
    await this.runUntil(() => this.#eventCount > before, Number.POSITIVE_INFINITY)
    return this.#eventCount > before
  }

  /** Runs events until `condition` holds. Returns false if virtual time would pass `timeMax`, or no event is left. */
  runUntil(condition: () => boolean, timeMax: number): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const turn = (): void => {
        try {
          this.#afterEach()
          if (condition()) resolve(true)
          else if (this.#happenNext(timeMax)) afterJobs(ask)
          else resolve(false)
        } catch (error) {
          reject(error)
        }
      }
      const ask = (): void => process.nextTick(turn)
      afterJobs(ask)
    })
  }

  /** Runs all events of the next `durationMs` of virtual time. */
  async run(durationMs: number): Promise<void> {
    const end = this.#now + durationMs
    await this.runUntil(() => false, end)
    this.#now = Math.max(this.#now, end)
  }

  /** Runs events until `promise` settles, and returns its outcome. Fails if that takes longer than `durationMs`. */
  async complete<T>(promise: Promise<T>, durationMs = 60_000): Promise<T> {
    let isSettled = false
    const mark = (): void => {
      isSettled = true
    }
    promise.then(mark, mark)
    const done = await this.runUntil(() => isSettled, this.#now + durationMs)
    assert(done, `a promise did not settle within ${durationMs} ms of virtual time`)
    return promise
  }

  /** Runs the next event if it is due by `timeMax`. Returns whether it did. */
  #happenNext(timeMax: number): boolean {
    const next = this.#peekTime()
    if (next === undefined || next > timeMax) return false
    const event = present(this.#pop(), 'the heap holds the event that was peeked')
    assert(event.time >= this.#now, 'virtual time never goes back')
    this.#now = event.time
    this.#eventCount++
    this.#time[0] = event.time
    const half = mix(mix(this.#digest, this.#timeWords[0] as number), this.#timeWords[1] as number)
    this.#digest = mix(half, event.sequence)
    event.callback()
    return true
  }

  #peekTime(): number | undefined {
    for (;;) {
      const first = this.#heap[0]
      if (first === undefined) return undefined
      if (!first.cancelled) return first.time
      this.#pop()
    }
  }

  #push(event: ScheduledEvent): void {
    const heap = this.#heap
    let position = heap.length
    heap.push(event)
    while (position > 0) {
      const parent = (position - 1) >> 1
      const above = heap[parent] as ScheduledEvent
      if (!isBefore(event, above)) break
      heap[position] = above
      position = parent
    }
    heap[position] = event
  }

  #pop(): ScheduledEvent | undefined {
    const heap = this.#heap
    const first = heap[0]
    const last = heap.pop()
    if (first === undefined || last === undefined || heap.length === 0) return first
    let position = 0
    for (;;) {
      let child = 2 * position + 1
      if (child >= heap.length) break
      const right = heap[child + 1]
      if (right !== undefined && isBefore(right, heap[child] as ScheduledEvent)) child++
      const below = heap[child] as ScheduledEvent
      if (!isBefore(below, last)) break
      heap[position] = below
      position = child
    }
    heap[position] = last
    return first
  }
}

export interface ScheduledEvent {
  readonly time: number
  readonly sequence: number
  readonly callback: () => void
  cancelled: boolean
}

function isBefore(left: ScheduledEvent, right: ScheduledEvent): boolean {
  return left.time < right.time || (left.time === right.time && left.sequence < right.sequence)
}

/** One step of MurmurHash3 (32 bits). Each bit of `value` changes about half of the bits of the result. */
function mix(digest: number, value: number): number {
  let bits = Math.imul(value, 0xcc9e2d51)
  bits = Math.imul((bits << 15) | (bits >>> 17), 0x1b873593)
  const mixed = digest ^ bits
  return (Math.imul((mixed << 13) | (mixed >>> 19), 5) + 0xe6546b64) >>> 0
}

const settled = Promise.resolve()

/**
 * Calls `ask` as the next promise job. `ask` requests a process tick, which Node runs when no promise job is left. This is the
 * only use of the real runtime here, and it depends on no clock.
 */
function afterJobs(ask: () => void): void {
  settled.then(ask, ask)
}

/** The timers that the clients need. Tests with real processes run the same clients in real time. */
export type ClientTime = Pick<Scheduler, 'now' | 'after' | 'cancel' | 'wait' | 'note'>
