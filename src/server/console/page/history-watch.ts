import type { HistoryReport } from '../history-data.ts'
import { get, RequestError } from './api.ts'
import { hourMs, type NodeSamples, withReport } from './series.ts'

/** Within this time after a report, a report of only the last minute leaves no gap. */
const recentMs = 45_000

/** The last hour of all nodes. The screens with charts share it. */
export class HistoryWatch {
  nodes: readonly NodeSamples[] = []
  /** Undefined before the first report. */
  readMs: number | undefined
  /** The time that the charts show. */
  spanMs: number = hourMs

  /** Reads the new samples. If a node answers again, it reads the whole hour, because more than a minute may be missing. */
  async poll(): Promise<void> {
    const isRecent = Date.now() - (this.readMs ?? 0) < recentMs
    const known = this.nodes.filter(({ isSilent }) => !isSilent).map(({ name }) => name)
    await this.#read(isRecent)
    if (isRecent && this.nodes.some(({ name, isSilent }) => !isSilent && !known.includes(name)))
      await this.#read(false)
  }

  async #read(isRecent: boolean): Promise<void> {
    try {
      const report = (await get(`/page/history${isRecent ? '?recent' : ''}`)) as HistoryReport
      this.readMs = Date.now()
      this.nodes = withReport(this.nodes, report, this.readMs)
    } catch (error) {
      if (!(error instanceof RequestError)) throw error
    }
  }
}
