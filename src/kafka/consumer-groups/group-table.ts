/** The bookkeeping that the coordinators of all group protocols share. */
import { type RespondToHeartbeat, refuse } from './epoch-group.ts'

/** A tick that is later than this means that the process was not running. */
const pauseMsMin = 1000

interface Group {
  readonly id: string
  readonly wakeMs: number
  /** The group never had a member, so it can be dropped without a save. */
  readonly isUnused: boolean
  postpone(ms: number): void
}

/** The groups of one coordinator, and the time of their next tick. */
export class GroupTable<Each extends Group> {
  readonly byId: Map<string, Each> = new Map()
  /** Infinity: no group waits for a time. */
  dueMs: number = Infinity
  readonly #tickDistanceMs: number

  /** Deadlines can be late by `tickDistanceMs`, which limits the work for sessions. */
  constructor(tickDistanceMs: number) {
    this.#tickDistanceMs = tickDistanceMs
  }

  /** Adds the saved groups whose state has this format version. The others belong to other protocols. */
  restore(
    saved: ReadonlyMap<string, Uint8Array>,
    version: number,
    decode: (id: string, state: Uint8Array) => Each,
  ): void {
    for (const [id, state] of saved) {
      if (state[0] !== version) continue
      const group = decode(id, state)
      this.byId.set(id, group)
      this.settle(group)
    }
  }

  /** Drops an unused group, or schedules its next tick. Call it after each change of a group. */
  settle(group: Each): void {
    if (group.isUnused) this.byId.delete(group.id)
    else this.dueMs = Math.min(this.dueMs, group.wakeMs)
  }

  /** Calls `tick` for the groups whose time has come. */
  tick(nowMs: number, tick: (group: Each) => void): void {
    const lateMs = nowMs - this.dueMs
    this.dueMs = Infinity
    for (const group of this.byId.values()) {
      // After a pause of the process, deadlines are postponed: the heartbeats that came meanwhile are not read yet.
      if (lateMs > pauseMsMin) group.postpone(lateMs)
      if (group.wakeMs <= nowMs) tick(group)
      this.settle(group)
    }
    this.dueMs = Math.max(this.dueMs, nowMs + this.#tickDistanceMs)
  }

  close(close: (group: Each) => void): void {
    for (const group of this.byId.values()) close(group)
    this.byId.clear()
    this.dueMs = Infinity
  }
}

/** Returns whether one more group fits. A full table calls `evict` with the group that has been empty for longest, if any. */
export function makeRoom<Each extends Group & { readonly state: string; readonly emptySinceMs: number }>(
  { byId }: GroupTable<Each>,
  groupsMax: number,
  evict: (group: Each) => void,
): boolean {
  if (byId.size < groupsMax) return true
  let oldest: Each | undefined
  for (const group of byId.values())
    if (group.state === 'Empty' && group.emptySinceMs < (oldest?.emptySinceMs ?? Infinity)) oldest = group
  if (oldest !== undefined) evict(oldest)
  return oldest !== undefined
}

/** Heartbeats whose responses wait for a save. Each gets exactly one response. */
export class PendingHeartbeats {
  readonly #pending = new Set<RespondToHeartbeat>()

  add(respond: RespondToHeartbeat): RespondToHeartbeat {
    const once: RespondToHeartbeat = (result) => {
      if (this.#pending.delete(once)) respond(result)
    }
    this.#pending.add(once)
    return once
  }

  refuseAll(errorCode: number): void {
    for (const respond of [...this.#pending])
      respond(refuse(errorCode, 'this node is no longer the coordinator'))
  }
}
