import { setTimeout as pause } from 'node:timers/promises'
import { SeededRandom } from '../../src/base/util/index.ts'
import { LoadConnection } from './connection.ts'
import { countedTime, type LoadControl, noControl, withDeadline } from './control.ts'
import { LatencyHistogram } from './latency.ts'
import { Meter, type Target, type Usage } from './meter.ts'
import { type OperationName, renderRequests } from './requests.ts'

export interface LoadPlan extends Target {
  readonly operation: OperationName
  readonly connections: number
  /** Requests in flight on each connection. */
  readonly streams: number
  /** Limits the rate, so that a faster server gets no more work than a slower one. */
  readonly perSecondMax?: number | undefined
  readonly keyCount: number
  readonly valueBytes: number
  readonly warmUpMs: number
  readonly countedMs: number
  readonly seed: number
}

export interface LoadReport extends Usage {
  readonly requestsPerSecond: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly p999Ms: number
  /** Responses in the counted time. */
  readonly answers: number
  readonly answerBytes: number
  /** Number of responses by gRPC status, including warm-up and end. */
  readonly statuses: { readonly [status: string]: number }
}

/** Time limit for the last responses. */
const endDeadlineMs = 20_000
/** A load with a limited rate starts its requests at this interval, on the next connection each time. */
const paceMs = 1

/** Keeps a fixed number of requests in flight on each connection, during the warm-up and the counted time. */
export class LoadRun {
  readonly #plan: LoadPlan
  readonly #random: SeededRandom
  readonly #latencies = new LatencyHistogram()
  readonly #statuses: { [status: string]: number } = {}
  readonly #ended = Promise.withResolvers<void>()
  #beginMs = Number.POSITIVE_INFINITY
  #endMs = Number.POSITIVE_INFINITY
  #startedCount = 0
  #underWay = 0
  #answerBytes = 0

  constructor(plan: LoadPlan) {
    this.#plan = plan
    this.#random = new SeededRandom(plan.seed)
  }

  async run(control: LoadControl = noControl): Promise<LoadReport> {
    const { warmUpMs, countedMs, connections: count, serverPid, perSecondMax } = this.#plan
    const options = this.#connectionOptions()
    const connections = Array.from({ length: count }, () => new LoadConnection(options))
    const failed = this.#ended.promise.then(() => Promise.reject(new Error('ended before it began')))
    const meter = new Meter(serverPid)
    let pacing: NodeJS.Timeout | undefined
    try {
      await Promise.race([Promise.all(connections.map((connection) => connection.ready())), failed])
      this.#beginMs = performance.now() + warmUpMs
      this.#endMs = this.#beginMs + countedMs
      for (const connection of connections) connection.start()
      let turn = 0
      if (perSecondMax !== undefined) pacing = setInterval(() => connections[turn++ % count]?.start(), paceMs)
      await Promise.race([pause(warmUpMs), failed])
      meter.begin()
      control.begun()
      await Promise.race([countedTime(countedMs), control.stop, this.#ended.promise])
      this.#endMs = Math.min(this.#endMs, performance.now())
      const usage = meter.end()
      if (this.#underWay === 0) this.#ended.resolve()
      const unanswered = (): string => `${this.#underWay} requests were not answered`
      await withDeadline(this.#ended.promise, endDeadlineMs, unanswered)
      return this.#report(usage)
    } finally {
      clearInterval(pacing)
      failed.catch(() => undefined)
      for (const connection of connections) connection.destroy()
    }
  }

  #connectionOptions(): ConstructorParameters<typeof LoadConnection>[0] {
    const { host, port, ca, streams, keyCount } = this.#plan
    return {
      host,
      port,
      ca,
      streams,
      ...renderRequests({ ...this.#plan, authority: `${host}:${port}` }),
      nextKey: () => this.#random.between(0, keyCount),
      startsAllowed: (nowMs) => this.#startsAllowed(nowMs),
      started: () => {
        this.#startedCount++
        this.#underWay++
      },
      answered: (...answer) => this.#answered(...answer),
      failed: (error) => this.#ended.reject(error),
    }
  }

  #startsAllowed(nowMs: number): number {
    const { perSecondMax, warmUpMs } = this.#plan
    if (nowMs >= this.#endMs) return 0
    if (perSecondMax === undefined) return Number.POSITIVE_INFINITY
    const runMs = Math.max(0, nowMs - this.#beginMs + warmUpMs)
    return Math.floor((runMs * perSecondMax) / 1_000) - this.#startedCount
  }

  #answered(latencyMs: number, nowMs: number, status: string, bytes: number): void {
    this.#underWay--
    this.#statuses[status] = (this.#statuses[status] ?? 0) + 1
    if (nowMs >= this.#beginMs && nowMs < this.#endMs) {
      this.#latencies.add(latencyMs)
      this.#answerBytes += bytes
    }
    if (nowMs >= this.#endMs && this.#underWay === 0) this.#ended.resolve()
  }

  #report(usage: Usage): LoadReport {
    const latencies = this.#latencies
    return {
      requestsPerSecond: Math.round((latencies.count * 10_000) / (this.#endMs - this.#beginMs)) / 10,
      p50Ms: latencies.percentileMs(0.5),
      p99Ms: latencies.percentileMs(0.99),
      p999Ms: latencies.percentileMs(0.999),
      answers: latencies.count,
      answerBytes: this.#answerBytes,
      statuses: this.#statuses,
      ...usage,
    }
  }
}
