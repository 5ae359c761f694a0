import { type BackoffPolicy, backoffMs } from '../../base/io/index.ts'
import { errorCodes } from '../codec/index.ts'

export type Saved = (errorCode: number, nowMs: number) => void

/** Encodes the state when its save begins. Undefined: the group is deleted. */
type Encode = (() => Uint8Array) | undefined

interface Save {
  readonly encode: Encode
  readonly waiting: Saved[]
  /** The next state to save. A newer state replaces an older one that was not begun. */
  next: { readonly encode: Encode; readonly waiting: Saved[] } | undefined
  /** The number of consecutive saves of this group that have failed. */
  failureCount: number
  /** The save has failed, and begins again at this time. Undefined while it is under way. */
  retryMs: number | undefined
}

const retries: BackoffPolicy = { firstMs: 1_000, maxMs: 60_000 }
/**
 * The retries end after this many, which take five minutes. A coordinator that could save nothing for so long is about to be
 * replaced.
 */
const retryCountMax = 10

/**
 * Saves the states of groups in order, one save of a group at a time.
 *
 * A caller that waits for a save learns that it failed. The newest state is then saved again all the same: without this, the next
 * coordinator would continue with members that left long ago.
 */
export class SaveQueue {
  readonly #begin: (groupId: string, state: Uint8Array | undefined) => void
  readonly #saves = new Map<string, Save>()
  /** When `tick` has to be called next. */
  dueMs: number = Infinity

  /** `begin` must make the state durable, or delete it if it is undefined, and then call `ended`. */
  constructor(begin: (groupId: string, state: Uint8Array | undefined) => void) {
    this.#begin = begin
  }

  /** Saves the state that `encode` returns. `done` is called when this state or a later one is durable, or with an error code. */
  add(groupId: string, encode: Encode, done: Saved): void {
    const save = this.#saves.get(groupId)
    const isUnderWay = save !== undefined && save.retryMs === undefined
    if (isUnderWay) {
      save.next = { encode, waiting: save.next?.waiting ?? [] }
      save.next.waiting.push(done)
    } else this.#start(groupId, encode, [done], save?.failureCount)
  }

  /** Whether the newest state of the group is durable. */
  isDurable(groupId: string): boolean {
    return !this.#saves.has(groupId)
  }

  /** `done` is called when the newest state of the group is durable, or with an error code. */
  confirm(groupId: string, nowMs: number, done: Saved): void {
    const save = this.#saves.get(groupId)
    if (save === undefined) done(errorCodes.none, nowMs)
    else if (save.retryMs !== undefined) this.#start(groupId, save.encode, [done], save.failureCount)
    else (save.next ?? save).waiting.push(done)
  }

  /** Reports the outcome of the save that is under way for this group. */
  ended(groupId: string, errorCode: number, nowMs: number): void {
    const save = this.#saves.get(groupId)
    if (save === undefined) return
    const failureCount = errorCode === errorCodes.none ? 0 : save.failureCount + 1
    // The next save is set up before the callbacks run, because they can add still newer states.
    if (save.next !== undefined) this.#start(groupId, save.next.encode, save.next.waiting, failureCount)
    else if (failureCount === 0) this.#saves.delete(groupId)
    else this.#retryLater(save, failureCount, nowMs)
    for (const done of save.waiting) done(errorCode, nowMs)
  }

  /** Retries failed saves whose time has come. */
  tick(nowMs: number): void {
    this.dueMs = Infinity
    for (const [groupId, { encode, failureCount, retryMs }] of this.#saves) {
      if (retryMs === undefined) continue
      if (retryMs <= nowMs) this.#start(groupId, encode, [], failureCount)
      else this.dueMs = Math.min(this.dueMs, retryMs)
    }
  }

  clear(): void {
    this.#saves.clear()
    this.dueMs = Infinity
  }

  #start(groupId: string, encode: Encode, waiting: Saved[], failureCount = 0): void {
    this.#saves.set(groupId, { encode, waiting, next: undefined, failureCount, retryMs: undefined })
    this.#begin(groupId, encode?.())
  }

  #retryLater(save: Save, failureCount: number, nowMs: number): void {
    save.failureCount = failureCount
    save.retryMs = failureCount > retryCountMax ? Infinity : nowMs + backoffMs(retries, failureCount - 1)
    this.dueMs = Math.min(this.dueMs, save.retryMs)
  }
}
