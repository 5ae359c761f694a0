// Runs activities at a fixed pace. Each keeps its live data constant.
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '../../src/base/util/index.ts'
import type { Deliveries } from './ledger.ts'

/** How a client reaches the cluster. */
export interface Access {
  readonly hosts: readonly string[]
  readonly ca: string
  readonly user: string
  readonly password: string
}

export interface Activity {
  readonly name: string
  readonly stepsPerSecond: number
  /** Its part of the bytes that the load writes. */
  readonly share: number
  /** `value` begins with `number`, and has the size that the share demands. */
  step(number: number, value: string): Promise<unknown>
}

/** The clients of one protocol. */
export interface Workload {
  readonly activities: readonly Activity[]
  /** By the name of their activity. */
  readonly deliveries: Readonly<Record<string, Deliveries>>
  /** Keeps retentions from deleting what `losses` reads. */
  keep?(): Promise<void>
  close(): Promise<void>
  /** The acknowledged writes that a cluster lacks. */
  losses(access: Access): Promise<string[]>
}

/** Steps whose numbers differ by a multiple of this never overlap. */
const laneCount = 4
/** A multiple of `laneCount`, so the writes of a register keep their order. */
export const registerCount = 20
const padding = randomBytes(1024 * 1024).toString('base64')

export function numberIn(value: string): number {
  return Number.parseInt(value, 10)
}

export class Load {
  writtenBytes = 0
  /** How often each kind of error has occurred. Restarts cause some. */
  readonly errors: Map<string, number> = new Map()
  #steps = new Map<string, number>()
  #pause: Promise<unknown> | undefined

  /** Resolves when the time is over, and the last steps have ended. */
  async run(activities: readonly Activity[], bytesPerSecond: number, durationMs: number): Promise<void> {
    const startMs = performance.now()
    const runLane = async ({ name, stepsPerSecond, share, step }: Activity, lane: number): Promise<void> => {
      const valueBytes = Math.ceil((share * bytesPerSecond) / stepsPerSecond)
      for (let number = lane; ; number += laneCount) {
        const [dueMs, nowMs] = [(1_000 * number) / stepsPerSecond, performance.now() - startMs]
        if (Math.max(dueMs, nowMs) >= durationMs) return
        if (dueMs > nowMs) await sleep(dueMs - nowMs)
        await this.#pause
        try {
          const value = `${number} ${padding.slice(0, valueBytes)}`
          await step(number, value)
          if (share > 0) this.writtenBytes += value.length
          this.#steps.set(name, (this.#steps.get(name) ?? 0) + 1)
        } catch (error) {
          this.noteError(name, error)
        }
      }
    }
    const lanes = Array.from({ length: laneCount }, (_, lane) => lane)
    await Promise.all(activities.flatMap((activity) => lanes.map((lane) => runLane(activity, lane))))
  }

  /** Pauses the load until `work` has ended. The steps that became due meanwhile run afterwards. */
  pauseFor(work: Promise<void>): Promise<void> {
    this.#pause = Promise.allSettled([work])
    return work
  }

  noteError(source: string, error: unknown): void {
    const kind = `${source}: ${messageOf(error)
      .replace(/\w*\d\w*/g, 'N')
      .slice(0, 160)}`
    this.errors.set(kind, (this.errors.get(kind) ?? 0) + 1)
  }

  /** The steps of each activity that have succeeded since the last call. */
  takeSteps(): ReadonlyMap<string, number> {
    const steps = this.#steps
    this.#steps = new Map()
    return steps
  }
}
