import type { AgreedRequests } from '../agreement/index.ts'
import { requestKeys } from '../redis/index.ts'
import type { Reply } from '../redis-codec/index.ts'
import type { Exchange } from '../shared-exchange/index.ts'
import type { SharedStore, WatchedKeys } from './shared-store.ts'

/** How many members take part: one, more than half, all, or a number. */
export type CopyCount = 'one' | 'quorum' | 'all' | number

export interface CopyCounts {
  /** Have a write durably before it is answered. */
  readonly writes: CopyCount
  /** Are asked for the keys before a command runs. */
  readonly reads: CopyCount
}

export interface CopiedStoreOptions {
  readonly store: SharedStore
  readonly exchange: Exchange
  readonly copies: CopyCounts
  readonly memberCount: () => number
  /** Finds the requests that a majority must decide. */
  readonly agreed?: AgreedRequests
}

type Answers = readonly Reply[] | Promise<readonly Reply[]>

const answerMsMax = 5_000
const tooFewForWrite: Reply = { error: 'NOREPLICAS Not enough good replicas to write.' }
const cannotWait: Reply = { error: 'ERR A majority decides about these keys, so the request cannot wait' }
const tooFewForRead: Reply = { error: 'NOREPLICAS Not enough good replicas to read.' }

/** The data as clients of a cluster see it: a request can wait for other members. */
export class CopiedStore {
  readonly #options: CopiedStoreOptions

  constructor(options: CopiedStoreOptions) {
    this.#options = options
  }

  get isDurable(): boolean {
    return this.#options.store.isDurable
  }

  get isDiskBehind(): boolean {
    return this.#options.store.isDiskBehind
  }

  whenDurable(callback: () => void): void {
    this.#options.store.whenDurable(callback)
  }

  watch(keys: readonly string[], before: WatchedKeys | undefined): WatchedKeys {
    return this.#options.store.watch(keys, before)
  }

  followKeys(changed: (key: string) => void): void {
    this.#options.store.followKeys(changed)
  }

  atOnce<Result>(run: () => Result): Result {
    return this.#options.store.atOnce(run)
  }

  execute(words: readonly string[]): Reply {
    const { agreed, store } = this.#options
    return agreed?.isInTrial === true ? agreed.execute(words) : store.execute(words)
  }

  get isInTrial(): boolean {
    return this.#options.agreed?.isInTrial ?? false
  }

  /** Whether `withCopies` would only run the request. That is the usual case, and the question costs less. */
  isLocal(words: readonly string[]): boolean {
    const { copies, agreed } = this.#options
    const isOneCopy = this.#countOf(copies.reads) <= 1 && this.#countOf(copies.writes) <= 1
    return isOneCopy && agreed?.needsMajority(words) !== true
  }

  /**
   * Gets what other members know about the keys of these requests, runs them, and waits until enough members have what they
   * changed. What too few members have in time stays.
   */
  withCopies(requests: readonly (readonly string[])[], run: () => Answers): Answers {
    const { copies, exchange, agreed } = this.#options
    const decided = agreed?.run(requests, () => readyOf(run()))
    if (decided !== undefined) return decided
    const count = this.#countOf(copies.reads)
    const keys = count <= 1 ? [] : [...new Set(requests.flatMap((words) => requestKeys(words) ?? []))]
    if (keys.length === 0) return this.#run(run)
    return exchange
      .gather(keys, count, answerMsMax)
      .then((isMerged) => (isMerged ? this.#run(run) : [tooFewForRead]))
  }

  #run(run: () => Answers): Answers {
    const { copies, exchange, store } = this.#options
    const before = store.lastWrite
    const answers = run()
    const count = this.#countOf(copies.writes)
    if (count <= 1 || store.lastWrite === before) return answers
    return Promise.all([answers, exchange.copies(count, answerMsMax)]).then(([ready, found]) =>
      found < count ? [tooFewForWrite] : ready,
    )
  }

  /** Tells the clients of the other members. */
  publish(channel: string, text: string): void {
    this.#options.exchange.publish({ channel, text })
  }

  /** Resolves with how many other members have all writes so far: as soon as there are `count`, or after `timeoutMs`. */
  async waitForCopies(count: number, timeoutMs: number): Promise<number> {
    return (await this.#options.exchange.copies(count + 1, timeoutMs)) - 1
  }

  #countOf(copies: CopyCount): number {
    return copies === 'one' ? 1 : countOf(copies, this.#options.memberCount())
  }
}

function readyOf(answers: Answers): readonly Reply[] {
  return answers instanceof Promise ? [cannotWait] : answers
}

function countOf(copies: CopyCount, memberCount: number): number {
  if (copies === 'one') return 1
  if (copies === 'all') return memberCount
  return copies === 'quorum' ? Math.floor(memberCount / 2) + 1 : copies
}

/** Whether each read asks a member that has the last answered write. */
export function areReadsCurrent({ reads, writes }: CopyCounts, memberCount: number): boolean {
  return countOf(reads, memberCount) + countOf(writes, memberCount) > memberCount
}
