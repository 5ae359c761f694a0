import type { NodeId } from '../../base/util/index.ts'
import { quietMsMax } from '../planner/index.ts'
import type { LeaderReport, NodeReport } from './reports.ts'

/** A group, as its leader has last reported it. */
export interface ObservedGroup extends LeaderReport {
  readonly leader: NodeId
  readonly atMs: number
  /**
   * The size of the group. It follows a rise at once and a fall slowly, so that retention or an emptied queue does not look like
   * free space.
   */
  readonly bytes: number
  /** Writes a second, averaged. It rises from 0, so that one busy second splits nothing. */
  readonly load: number
}

/** The time in which a change of the load, or a fall of the bytes, takes two thirds of its effect. */
const smoothingMs = 30_000
/**
 * How long the cluster counts as settling after a node has appeared or a group has split. So nodes that start together are
 * planned together, and both halves of a split are measured.
 */
const settlingMs = 3_000

/** What one leader of group 0 has heard. A new leader begins with nothing, and so restarts every silent time. */
export class Observations {
  readonly #nodes = new Map<NodeId, { readonly atMs: number; readonly report: NodeReport | undefined }>()
  readonly #groups = new Map<number, ObservedGroup>()
  /** For each node, the groups that it should run and did not at its last report, with the time of the first such report. */
  readonly #absent = new Map<NodeId, ReadonlyMap<number, number>>()
  readonly #startMs: number
  #settlingUntilMs = 0

  constructor(nowMs: number) {
    this.#startMs = nowMs
  }

  /** Names the nodes that should report. */
  expect(ids: readonly NodeId[], nowMs: number): void {
    for (const id of this.#nodes.keys()) if (!ids.includes(id)) this.#nodes.delete(id)
    for (const id of this.#absent.keys()) if (!ids.includes(id)) this.#absent.delete(id)
    for (const id of ids) if (!this.#nodes.has(id)) this.#nodes.set(id, { atMs: nowMs, report: undefined })
  }

  /** Records the report of a node. `wanted` are the groups that the node should vote in. */
  hear(id: NodeId, report: NodeReport, wanted: readonly number[], nowMs: number): void {
    const wasSilent = this.silentMs(id, nowMs) > quietMsMax
    if (wasSilent) this.unsettle(nowMs)
    const absent = wanted.filter((number) => report.replicas.every((replica) => replica.number !== number))
    const since = wasSilent ? undefined : this.#absent.get(id)
    this.#absent.set(id, new Map(absent.map((number) => [number, since?.get(number) ?? nowMs])))
    this.#nodes.set(id, { atMs: nowMs, report })
    for (const { number, bytes, led } of report.replicas) {
      const before = this.#groups.get(number)
      if (led === undefined || led.term < (before?.term ?? 0)) continue
      const next = { ...led, leader: id, atMs: nowMs, bytes, load: 0 }
      this.#groups.set(number, before === undefined ? next : smoothed(before, next))
    }
  }

  /** Forgets the averages of a group that has split. */
  remeasure(number: number, nowMs: number): void {
    this.#groups.delete(number)
    this.unsettle(nowMs)
  }

  unsettle(nowMs: number): void {
    this.#settlingUntilMs = nowMs + settlingMs
  }

  isSettling(nowMs: number): boolean {
    return nowMs < this.#settlingUntilMs
  }

  /** Every node has reported, or has had the time for it. */
  isComplete(nowMs: number): boolean {
    return (
      nowMs - this.#startMs > quietMsMax ||
      [...this.#nodes.values()].every(({ report }) => report !== undefined)
    )
  }

  /** Returns how long the node has not reported. One that has never reported counts as silent at once. */
  silentMs(id: NodeId, nowMs: number): number {
    const known = this.#nodes.get(id)
    const sinceMs = nowMs - (known?.atMs ?? nowMs)
    return known?.report === undefined ? Math.max(sinceMs, quietMsMax + 1) : sinceMs
  }

  /** The node has not had the time for its first report, so its silence does not show that it is down. */
  isNew(id: NodeId, nowMs: number): boolean {
    const known = this.#nodes.get(id)
    return known === undefined || (known.report === undefined && nowMs - known.atMs <= quietMsMax)
  }

  /** For how long the reports of a node have lacked a replica that it should have, as after a failure of its files. */
  absentMs(id: NodeId, group: number): number {
    const sinceMs = this.#absent.get(id)?.get(group)
    return sinceMs === undefined ? 0 : (this.#nodes.get(id)?.atMs ?? sinceMs) - sinceMs
  }

  reportOf(id: NodeId): NodeReport | undefined {
    return this.#nodes.get(id)?.report
  }

  group(number: number): ObservedGroup | undefined {
    return this.#groups.get(number)
  }
}

function smoothed(before: ObservedGroup, now: ObservedGroup): ObservedGroup {
  const elapsedMs = now.atMs - before.atMs
  const towards = (from: number, to: number): number => to + (from - to) * Math.exp(-elapsedMs / smoothingMs)
  const bytes = Math.max(now.bytes, towards(before.bytes, now.bytes))
  // The operations of two leaders cannot be compared, because each replica counts from its own start.
  if (now.term !== before.term || elapsedMs <= 0) return { ...now, bytes, load: before.load }
  const rate = (1_000 * Math.max(0, now.operations - before.operations)) / elapsedMs
  return { ...now, bytes, load: towards(before.load, rate) }
}
