import type { ReportedRecord, ScanReport } from '../topic-data.ts'
import { RequestError } from './api.ts'
import { requestErrorOf } from './reading.ts'
import { type RecordChoice, scanQuery } from './record-choice.ts'
import { scanRecords } from './topic-api.ts'

const recordsPerRun = 50
/** After this many steps, a search waits for the user. A step reads up to 16 MiB. */
const stepsPerRun = 60
/** The most records that are kept. Beyond that, the first ones are dropped. */
const recordsMax = 500

interface Progress {
  readonly records: readonly ReportedRecord[]
  /** The number of records found, including dropped ones. */
  readonly found: number
  readonly scanned: ScanReport['scanned']
  /** The first decoding problem of any step. */
  readonly undecoded?: ScanReport['undecoded']
  /** The report of the last step. Undefined before the first. */
  readonly last: ScanReport | undefined
}

const nothing: Progress = { records: [], found: 0, scanned: { records: 0, bytes: 0 }, last: undefined }

/** The records of one choice in one topic. A *run* makes steps until it has a page of records, the end, or its limit. */
export class RecordBrowser {
  readonly #changed: () => void
  readonly topic: string
  readonly choice: RecordChoice
  progress: Progress = nothing
  error: RequestError | undefined
  /** "partition/offset" of the records that the user has opened. */
  readonly opened: Set<string> = new Set()
  #run: AbortController | undefined
  #isPolling = false
  #wasContinued = false

  constructor(topic: string, choice: RecordChoice, changed: () => void) {
    this.topic = topic
    this.choice = choice
    this.#changed = changed
    void this.#start(nothing)
  }

  get isRunning(): boolean {
    return this.#run !== undefined && !this.#isPolling
  }

  /** Whether new records appear by themselves. They would push away what the user is reading. */
  get isLive(): boolean {
    const { q, start } = this.choice
    return q === '' && start === '' && !this.#wasContinued && this.opened.size === 0
  }

  /** Goes on where the last step ended. */
  continue(): void {
    this.#wasContinued = this.progress.last !== undefined
    void this.#start(this.progress)
  }

  stop(): void {
    this.#run?.abort()
    this.#run = undefined
    this.#changed()
  }

  async poll(): Promise<void> {
    if (this.isLive && this.#run === undefined) await this.#start(nothing, true)
  }

  async #start(from: Progress, isPolling = false): Promise<void> {
    this.#run?.abort()
    const run = new AbortController()
    this.#run = run
    this.#isPolling = isPolling
    this.#changed()
    const error = await this.#steps(from, run.signal).catch(requestErrorOf)
    if (run.signal.aborted) return
    this.error = error
    this.stop()
  }

  async #steps(from: Progress, signal: AbortSignal): Promise<undefined> {
    const query = scanQuery(this.choice)
    if (typeof query === 'string') throw new RequestError('other', query)
    let progress = from
    for (let step = 0; step < stepsPerRun; step++) {
      const wanted = from.found + recordsPerRun - progress.found
      if (wanted === 0) break
      const place = { topic: this.topic, next: progress.last?.next ?? '', limit: String(wanted) }
      const last = await scanRecords({ ...query, ...place }, signal)
      if (signal.aborted || (this.#isPolling && !this.isLive)) break
      const { records, found, scanned } = progress
      progress = {
        records: [...records, ...last.records].slice(-recordsMax),
        found: found + last.records.length,
        scanned: {
          records: scanned.records + last.scanned.records,
          bytes: scanned.bytes + last.scanned.bytes,
        },
        undecoded: progress.undecoded ?? last.undecoded,
        last,
      }
      this.progress = progress
      this.error = undefined
      this.#changed()
      if (last.left === 0) break
    }
    return undefined
  }
}
