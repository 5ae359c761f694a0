import type { Time, Timer } from '../../base/io/index.ts'
import { monitorLine } from '../admin-rules/index.ts'
import type { AdminCluster, Strings } from './admin-cluster.ts'

/** A client that has sent MONITOR. */
export interface Monitor {
  /** Whether the client also gets the commands that run on other nodes. */
  readonly isClusterWide: boolean
  show(line: string): void
}

/** The lines that wait for the next poll of another node. */
interface Backlog {
  lines: string[]
  bytes: number
  droppedCount: number
  readonly timer: Timer
}

const pollMs = 20
/** A node that has not polled for this long is taken to have no monitor any more, and its backlog is dropped. */
const leaseMs = 3_000
const backlogBytesMax = 512 * 1024

/** Shows the commands that run on this node to the monitors of all nodes. Other nodes poll for them. */
export class Monitors {
  /** Whether any monitor, on this node or another, wants the lines. */
  isOn = false
  readonly #time: Time
  readonly #cluster: AdminCluster
  readonly #own = new Set<Monitor>()
  readonly #backlogs = new Map<string, Backlog>()
  #timer: Timer | undefined
  #isPolling = false

  constructor(time: Time, cluster: AdminCluster) {
    this.#time = time
    this.#cluster = cluster
  }

  /**
   * Resolves when the other nodes have begun to collect lines for this one. A monitor that is added afterwards misses nothing.
   */
  async prepare(): Promise<void> {
    await this.#poll()
  }

  add(monitor: Monitor): void {
    this.#own.add(monitor)
    this.#changed()
  }

  remove(monitor: Monitor): void {
    this.#own.delete(monitor)
    this.#changed()
  }

  show(database: number, origin: string, args: readonly string[]): void {
    const line = monitorLine(this.#time.wallMs(), database, origin, args)
    for (const monitor of this.#own) monitor.show(line)
    for (const backlog of this.#backlogs.values()) {
      if (backlog.bytes >= backlogBytesMax) backlog.droppedCount++
      else {
        backlog.lines.push(line)
        backlog.bytes += line.length
      }
    }
  }

  /** Answers the poll of another node: returns the lines since its last poll, and goes on collecting for it. */
  collect(node: string): Strings {
    const { lines = [], droppedCount = 0, timer } = this.#backlogs.get(node) ?? {}
    const forget = (): void => {
      this.#backlogs.delete(node)
      this.#changed()
    }
    timer?.cancel()
    this.#backlogs.set(node, {
      lines: [],
      bytes: 0,
      droppedCount: 0,
      timer: this.#time.startTimer(leaseMs, forget),
    })
    this.#changed()
    if (droppedCount === 0) return lines
    return [
      ...lines,
      monitorLine(this.#time.wallMs(), 0, 'quorate', [`(${droppedCount} commands are not shown)`]),
    ]
  }

  stop(): void {
    for (const { timer } of this.#backlogs.values()) timer.cancel()
    this.#backlogs.clear()
    this.#own.clear()
    this.#changed()
  }

  #changed(): void {
    this.isOn = this.#own.size + this.#backlogs.size > 0
    if (![...this.#own].some(({ isClusterWide }) => isClusterWide)) {
      this.#timer?.cancel()
      this.#timer = undefined
    } else if (!this.#isPolling) this.#timer ??= this.#time.startTimer(pollMs, () => void this.#pollAgain())
  }

  async #pollAgain(): Promise<void> {
    this.#timer = undefined
    this.#isPolling = true
    await this.#poll()
    this.#isPolling = false
    this.#changed()
  }

  async #poll(): Promise<void> {
    const lines = (await this.#cluster.askOthers(['monitor', `${this.#cluster.nodeNumber()}`])).flat()
    for (const monitor of this.#own) if (monitor.isClusterWide) for (const line of lines) monitor.show(line)
  }
}
