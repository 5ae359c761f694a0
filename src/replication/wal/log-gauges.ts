import type { HardStateFile } from './hard-state-file.ts'
import type { LogGauges } from './log-contract.ts'
import type { SegmentedLog } from './segmented-log.ts'

/** The number of buckets for write times: up to 1 ms, 2 ms, 4 ms and so on to 8 s, and longer. */
const writeTimeCounts = 15

export class Gauges implements LogGauges {
  durableWrites = 0
  recordsWritten = 0
  bytesWritten = 0
  queuedBytes = 0
  lastWriteMs = 0
  readonly writeTimes: { readonly counts: number[]; sumMs: number } = {
    counts: new Array(writeTimeCounts).fill(0),
    sumMs: 0,
  }
  readonly #segmentedLog: SegmentedLog
  readonly #hardStates: HardStateFile

  constructor(segmentedLog: SegmentedLog, hardStates: HardStateFile) {
    this.#segmentedLog = segmentedLog
    this.#hardStates = hardStates
  }

  written(durationMs: number): void {
    this.durableWrites++
    this.lastWriteMs = durationMs
    this.writeTimes.sumMs += durationMs
    let at = 0
    while (at < writeTimeCounts - 1 && durationMs > 2 ** at) at++
    this.writeTimes.counts[at] = (this.writeTimes.counts[at] as number) + 1
  }

  get syncCount(): number {
    return this.durableWrites + this.#segmentedLog.rollSyncCount + this.#hardStates.syncCount
  }

  get position(): bigint {
    const { sequence, end } = this.#segmentedLog.newest
    return (BigInt(sequence) << 32n) | BigInt(end)
  }

  get segments(): number {
    return this.#segmentedLog.segments.length
  }

  get bytes(): number {
    return this.#segmentedLog.bytes
  }
}
