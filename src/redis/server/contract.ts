import { isSteps, type Steps } from '../../base/util/index.ts'
import type { LocalStore } from '../../redis-leaderless/store/index.ts'
import type { Reply } from '../codec/index.ts'

/** The answers to one request. They may need time. */
export type Replies = readonly Reply[] | Promise<readonly Reply[]>

/** The answers, or the steps that lead to them. */
export type Work = Replies | Steps<Replies>

export function isReady(answers: Replies): answers is readonly Reply[] {
  return !(answers instanceof Promise)
}

/** What the server needs of a `LocalStore`. */
export interface ServedStore
  extends Pick<LocalStore, 'watch' | 'followKeys' | 'atOnce' | 'isDurable' | 'isDiskBehind' | 'whenDurable'> {
  execute(args: readonly string[]): Reply | Promise<Reply>
  /** Like `execute`, in steps if the work is long. Outside `atOnce`, they must run inside `hold`. Default: `execute`. */
  start?(args: readonly string[]): Reply | Promise<Reply> | Steps<Reply>
  /** Opens a transaction that lasts over several turns, and returns what ends it. */
  hold?(): () => void
  /** These requests come next. Nothing but the speed depends on it. */
  prefetch?(requests: readonly (readonly string[])[]): void
  /** Whether the request needs no other member, and so no `withCopies`. */
  isLocal?(args: readonly string[]): boolean
  /**
   * Runs `run`, which executes these requests, together with other members. The answer is an error if too few take part. Work on
   * the data of this member goes through `inTurn`.
   */
  withCopies?(
    requests: readonly (readonly string[])[],
    run: () => Work,
    inTurn: (work: () => Work) => Replies,
  ): Replies
  /** The disk has been full for a while. Answers to requests that begin now need not wait for it. */
  readonly isStalled?: boolean
  followStalls?(stalled: () => void): void
  /** No other member has a copy. */
  readonly isAlone?: boolean
  /** This member is new and has not copied the data yet. */
  readonly isLoading?: boolean
  /** Other members keep keys that this one does not have. */
  readonly isSharded?: boolean
  /** The requests of `withCopies` run on what a majority has, and no others may. */
  readonly isSpeculating?: boolean
  /** Tells the clients of other members. */
  publish?(channel: string, message: string): void
  /** Resolves with how many other members have all writes so far: as soon as there are `count`, or after `timeoutMs`. */
  waitForCopies?(count: number, timeoutMs: number): Promise<number>
}

/** Begins a request about the data. */
export function startOn(store: ServedStore, args: readonly string[]): Work {
  const work = store.start === undefined ? store.execute(args) : store.start(args)
  if (isSteps(work)) return inList(work as Steps<Reply>)
  return work instanceof Promise ? work.then((reply) => [reply]) : [work]
}

export function* inList(steps: Steps<Reply>): Steps<readonly Reply[]> {
  return [yield* steps]
}

/** About how much memory the words of a request take. */
export function heldBytesOf(args: readonly string[]): number {
  return args.reduce((sum, arg) => sum + arg.length + wordBytes, wordBytes)
}

/** What a string in a list takes besides its characters. */
export const wordBytes = 32

/** The replies to one request, and the messages that a subscriber has not read. */
export const replyBytesMax: number = 32 * 1024 * 1024
