import type { Reply } from '../redis-codec/index.ts'
import type { SharedStore } from '../shared-store/index.ts'

/** The answers to one request. They may need time. */
export type Answers = readonly Reply[] | Promise<readonly Reply[]>

export function isReady(answers: Answers): answers is readonly Reply[] {
  return !(answers instanceof Promise)
}

/** What the server needs of a `SharedStore`. */
export interface ServedStore
  extends Pick<
    SharedStore,
    'watch' | 'followKeys' | 'atOnce' | 'isDurable' | 'isDiskBehind' | 'whenDurable'
  > {
  execute(words: readonly string[]): Reply | Promise<Reply>
  /** These requests come next. Nothing but the speed depends on it. */
  prefetch?(requests: readonly (readonly string[])[]): void
  /** Whether the request needs no other member, and so no `withCopies`. */
  isLocal?(words: readonly string[]): boolean
  /** Runs `run`, which executes these requests, together with other members. The answer is an error if too few take part. */
  withCopies?(requests: readonly (readonly string[])[], run: () => Answers): Answers
  /** Other members keep keys that this one does not have. */
  readonly isSpread?: boolean
  /** The requests of `withCopies` run on what a majority has, and no others may. */
  readonly isInTrial?: boolean
  /** Tells the clients of other members. */
  publish?(channel: string, message: string): void
  /** Resolves with how many other members have all writes so far: as soon as there are `count`, or after `timeoutMs`. */
  waitForCopies?(count: number, timeoutMs: number): Promise<number>
}
