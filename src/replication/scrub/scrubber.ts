import { type BackoffPolicy, backoffMs, type Disk, type Logger, type Time } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { StoredPart } from '../wal/index.ts'
import { readPosition, type ScrubPosition, writePosition } from './position-file.ts'

export interface ScrubSection {
  /** The name by which a pass orders the sections. It stays the same across a restart. */
  readonly name: string
  parts(): readonly StoredPart[]
}

export interface ScrubberOptions {
  readonly disk: Disk
  readonly time: Time
  readonly logger: Logger
  readonly dataDirectory: string
  /** The rate at which files are read. 0 turns the scrub off. */
  readonly bytesPerSecond: number
  /** The time from the start of one pass to the start of the next. */
  readonly intervalMs: number
  sections(): readonly ScrubSection[]
  failed(error: unknown): void
}

/** The state of the scrub, with its counts since the start of the node. */
export interface ScrubStatus {
  readonly state: 'off' | 'waiting' | 'running'
  /** When the last pass ended, on the wall clock. 0: none has ended yet. */
  readonly lastPassEndMs: number
  readonly checkedFiles: number
  readonly checkedBytes: number
  readonly damagedFiles: number
  readonly repairedFiles: number
  /** Damaged files that wait for their repair. */
  readonly unrepaired: readonly string[]
}

interface Retry {
  readonly part: StoredPart
  readonly retryCount: number
  readonly dueMs: number
}

/** The scrub waits this long after the start of the node, so that it does not slow down the catching up. */
const startDelayMs = 60_000
const saveEveryMs = 60_000
/** Opening a file costs about as much as reading this. */
const fileBytes = 64 * 1024
/** Shorter pauses are saved up, to wake the process less often. */
const pauseMsMin = 50
const retries: BackoffPolicy = { firstMs: 1_000, maxMs: 600_000 }
/** The most damaged files that are retried. Further ones wait for the next pass. */
const retriesMax = 1_000

export class Scrubber {
  readonly #options: ScrubberOptions
  readonly #path: string
  readonly #counts = { checkedFiles: 0, checkedBytes: 0, damagedFiles: 0, repairedFiles: 0 }
  readonly #retries = new Map<string, Retry>()
  readonly #running: Promise<void> | undefined
  #position: ScrubPosition | undefined
  #saved: ScrubPosition | undefined
  #owedMs = 0
  #endPause: (() => void) | undefined
  #isStopped = false

  constructor(options: ScrubberOptions) {
    this.#options = options
    this.#path = `${options.dataDirectory}/scrub`
    if (options.bytesPerSecond === 0) return
    this.#running = this.#run().catch((error: unknown) => {
      if (!this.#isStopped) options.failed(error)
    })
  }

  get status(): ScrubStatus {
    const active = this.#position?.checked === undefined ? 'waiting' : 'running'
    return {
      state: this.#running === undefined ? 'off' : active,
      lastPassEndMs: this.#position?.lastPassEndMs ?? 0,
      ...this.#counts,
      unrepaired: [...this.#retries.keys()],
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#endPause?.()
    await this.#running
    await this.#save()
  }

  async #run(): Promise<void> {
    const { disk, time, intervalMs } = this.#options
    await this.#pause(Math.min(startDelayMs, intervalMs))
    this.#saved = await readPosition(disk, this.#path)
    for (let position = this.#saved; ; position = await this.#pass(position)) {
      this.#position = position
      await this.#save()
      // The wait is limited to one interval, because the wall clock may have gone back.
      const waitMs = Math.min(position.passStartMs + intervalMs - time.wallMs(), intervalMs)
      if (position.checked === undefined) await this.#idle(time.monotonicMs() + waitMs)
    }
  }

  async #idle(untilMs: number): Promise<void> {
    const { time } = this.#options
    while (time.monotonicMs() < untilMs) {
      const dueMs = Math.min(untilMs, ...Array.from(this.#retries.values(), (retry) => retry.dueMs))
      await this.#pause(Math.min(dueMs - time.monotonicMs(), retries.maxMs))
      await this.#retryDue()
    }
  }

  /** Runs a pass, or the rest of one. */
  async #pass(from: ScrubPosition): Promise<ScrubPosition> {
    const { time, logger, sections } = this.#options
    const { checked = { section: '', part: '' } } = from
    const passStartMs = from.checked === undefined ? time.wallMs() : from.passStartMs
    const before = { ...this.#counts }
    let savedMs = time.monotonicMs()
    this.#position = { ...from, passStartMs, checked }
    logger.log('info', 'scrub-started', { isResumed: from.checked !== undefined })
    for (const section of sections().toSorted(byName)) {
      if (section.name < checked.section) continue
      for (const part of section.parts().toSorted(byName)) {
        if (section.name === checked.section && part.name <= checked.part) continue
        await this.#check(part)
        this.#position = { ...from, passStartMs, checked: { section: section.name, part: part.name } }
        await this.#retryDue()
        if (time.monotonicMs() - savedMs < saveEveryMs) continue
        savedMs = time.monotonicMs()
        await this.#save()
      }
    }
    const { checkedFiles, checkedBytes, damagedFiles } = this.#counts
    logger.log('info', 'scrub-finished', {
      files: checkedFiles - before.checkedFiles,
      bytes: checkedBytes - before.checkedBytes,
      damagedFiles: damagedFiles - before.damagedFiles,
    })
    return { passStartMs, lastPassEndMs: time.wallMs(), checked: undefined }
  }

  async #retryDue(): Promise<void> {
    const nowMs = this.#options.time.monotonicMs()
    for (const { part, dueMs } of [...this.#retries.values()]) if (dueMs <= nowMs) await this.#check(part)
  }

  async #check(part: StoredPart): Promise<void> {
    const { name } = part
    const counts = this.#counts
    await this.#pace(fileBytes)
    const result = await this.#verify(part)
    const retry = this.#retries.get(name)
    counts.checkedFiles++
    if (retry === undefined && result === 'intact') return
    if (retry === undefined) counts.damagedFiles++
    if (result !== 'damaged') {
      counts.repairedFiles++
      this.#retries.delete(name)
    } else if (retry !== undefined || this.#retries.size < retriesMax) {
      const retryCount = retry === undefined ? 0 : retry.retryCount + 1
      const dueMs = this.#options.time.monotonicMs() + backoffMs(retries, retryCount)
      this.#retries.set(name, { part, retryCount, dueMs })
    }
  }

  async #verify(part: StoredPart): ReturnType<StoredPart['check']> {
    try {
      return await part.check((bytes) => {
        this.#counts.checkedBytes += bytes
        return this.#pace(bytes)
      })
    } catch (error) {
      if (this.#isStopped || !isQuorateError(error)) throw error
      // The file's group has left this node.
      if (error.code === 'stopped') return 'intact'
      this.#options.logger.log('error', 'scrub-failed', { path: part.name, cause: error.message })
      return 'damaged'
    }
  }

  /** Waits as long as reading `bytes` takes at the configured rate. Rejects with `stopped` once the scrub has stopped. */
  async #pace(bytes: number): Promise<void> {
    this.#owedMs += (1_000 * bytes) / this.#options.bytesPerSecond
    const pauseMs = this.#owedMs < pauseMsMin ? 0 : this.#owedMs
    this.#owedMs -= pauseMs
    await this.#pause(pauseMs)
  }

  /** Waits `ms`, or at least one bulk turn. Rejects with `stopped` once the scrub has stopped. */
  async #pause(ms: number): Promise<void> {
    const { time } = this.#options
    if (ms <= 0) await time.yieldBulkTurn()
    else if (!this.#isStopped) {
      const { promise, resolve } = Promise.withResolvers<void>()
      const timer = time.startTimer(ms, resolve)
      this.#endPause = resolve
      await promise
      timer.cancel()
    }
    if (this.#isStopped) throw new QuorateError('stopped', 'the scrub has stopped')
  }

  async #save(): Promise<void> {
    const position = this.#position
    if (position === undefined || position === this.#saved) return
    this.#saved = position
    try {
      await writePosition(this.#options.disk, this.#path, position)
    } catch (error) {
      if (!isQuorateError(error)) throw error
      this.#options.logger.log('warn', 'scrub-position-not-saved', { cause: error.message })
    }
  }
}

function byName(left: { readonly name: string }, right: { readonly name: string }): number {
  return left.name < right.name ? -1 : Number(left.name > right.name)
}
