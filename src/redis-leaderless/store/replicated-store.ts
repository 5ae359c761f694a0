import { finish, type Steps, StringSet, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { requestKeys, type Watch } from '../../redis/commands/index.ts'
import { slotOf } from '../../redis/crdt/index.ts'
import { type AntiEntropy, countOf, type Quorum } from '../anti-entropy/index.ts'
import type { CasRequests } from '../cas/index.ts'
import type { LocalStore } from './local-store.ts'

export interface Quorums {
  /** Have a write durably before it is answered. */
  readonly writes: Quorum
  /** Are asked for the keys before a command runs. */
  readonly reads: Quorum
}

export interface ReplicatedStoreOptions {
  readonly store: LocalStore
  readonly antiEntropy: AntiEntropy
  readonly copies: Quorums
  /** Whether this member is on a side of a split cluster that must not serve clients. */
  readonly isCutOff?: (() => boolean) | undefined
  /** Whether this member may be removed at any moment. */
  readonly isLeaving?: () => boolean
  /** Whether this member is new and has not copied the data yet. */
  readonly isLoading?: () => boolean
  /** Finds the requests that a majority must decide. */
  readonly agreed?: CasRequests
}

type Replies = readonly Reply[] | Promise<readonly Reply[]>

type Work = Replies | Steps<Replies>

const answerMsMax = 5_000
const tooFewForWrite: Reply = { error: 'NOREPLICAS Not enough good replicas to write.' }
const cutOff: Reply = {
  error: 'CLUSTERDOWN The cluster is split, and the other side goes on. Nothing was changed.',
}
const loading: Reply = { error: 'LOADING Redis is loading the dataset in memory' }
const cannotWait: Reply = { error: 'ERR A majority decides about these keys, so the request cannot wait' }
const tooFewForRead: Reply = { error: 'NOREPLICAS Not enough good replicas to read.' }

/** The data as clients of a cluster see it: a request can wait for other members. */
export class ReplicatedStore {
  readonly #options: ReplicatedStoreOptions

  constructor(options: ReplicatedStoreOptions) {
    this.#options = options
  }

  get isDurable(): boolean {
    return this.#options.store.isDurable
  }

  get isDiskBehind(): boolean {
    return this.#options.store.isDiskBehind
  }

  get isStalled(): boolean {
    return this.#options.store.isStalled
  }

  followStalls(stalled: () => void): void {
    this.#options.store.followStalls(stalled)
  }

  whenDurable(callback: () => void): void {
    this.#options.store.whenDurable(callback)
  }

  watch(): Watch {
    return this.#options.store.watch()
  }

  followKeys(changed: (key: string) => void): void {
    this.#options.store.followKeys(changed)
  }

  atOnce<Result>(run: () => Result): Result {
    const { agreed, store } = this.#options
    return agreed?.isSpeculating === true ? agreed.atOnce(run) : store.atOnce(run)
  }

  hold(): () => void {
    return this.#options.store.hold()
  }

  /** Most requests name their key first, and then a field if they have one. */
  prefetch(requests: readonly (readonly string[])[]): void {
    this.#options.store.data.prefetch(requests.map((args) => ({ key: args[1] ?? '', field: args[2] ?? '' })))
  }

  execute(args: readonly string[]): Reply {
    const { agreed, store } = this.#options
    return agreed?.isSpeculating === true ? agreed.execute(args) : (this.#refusal() ?? store.execute(args))
  }

  start(args: readonly string[]): Reply | Steps<Reply> {
    const { agreed, store } = this.#options
    return agreed?.isSpeculating === true ? agreed.execute(args) : (this.#refusal() ?? store.start(args))
  }

  #refusal(): Reply | undefined {
    if (this.isLoading) return loading
    return this.#options.isCutOff?.() === true ? cutOff : undefined
  }

  get isSpeculating(): boolean {
    return this.#options.agreed?.isSpeculating ?? false
  }

  get isLoading(): boolean {
    return this.#options.isLoading?.() === true
  }

  /** No other member has a copy. */
  get isAlone(): boolean {
    return this.#options.store.isAlone
  }

  get isSharded(): boolean {
    return this.#options.antiEntropy.isSharded
  }

  /** Whether `withCopies` would only run the request. That is the usual case, and the question costs less. */
  isLocal(args: readonly string[]): boolean {
    const { copies, agreed } = this.#options
    return this.#isOne(copies.reads) && this.#isOne(this.#writes()) && agreed?.needsMajority(args) !== true
  }

  /**
   * Gets what other members know about the keys of these requests, runs them, and waits until enough members have what they
   * changed. What too few members have in time stays. Work on the data of this member goes through `inTurn`.
   */
  withCopies(
    requests: readonly (readonly string[])[],
    run: () => Work,
    inTurn: (work: () => Work) => Replies = (work) => finish(work()),
  ): Replies {
    const { copies, antiEntropy, agreed } = this.#options
    const decided = agreed?.run(requests, () => readyOf(finish(run())))
    if (decided !== undefined) return decided
    // A transaction can be long, and usually nobody needs its keys.
    if (this.#isOne(copies.reads) && this.#isOne(this.#writes())) return inTurn(run)
    const keys = [...new StringSet(requests.flatMap((args) => requestKeys(args) ?? []))]
    if (keys.length === 0 || this.#isOne(copies.reads)) return inTurn(() => this.#run(keys, run))
    return antiEntropy
      .gather(keys, copies.reads, answerMsMax)
      .then((isMerged) => (isMerged ? inTurn(() => this.#run(keys, run)) : [tooFewForRead]))
  }

  /** All keys have the same keepers. Without keys, a request can write anywhere. */
  *#run([key]: readonly string[], run: () => Work): Steps<Replies> {
    const { antiEntropy, store } = this.#options
    const before = store.lastWrite
    const answers = yield* stepsOf(run())
    if (store.lastWrite === before || this.#isOne(this.#writes())) return answers
    const copied = antiEntropy.hasCopies(
      key === undefined ? undefined : slotOf(key),
      this.#writes(),
      answerMsMax,
    )
    return Promise.all([answers, copied]).then(([ready, isCopied]) => (isCopied ? ready : [tooFewForWrite]))
  }

  /** What only a member has that is about to be removed would be lost. */
  #writes(): Quorum {
    const { copies, isLeaving } = this.#options
    return isLeaving?.() === true && this.#isOne(copies.writes) ? 2 : copies.writes
  }

  /** Tells the clients of the other members. */
  publish(channel: string, text: string): void {
    this.#options.antiEntropy.publish({ channel, text })
  }

  /** Resolves with how many other members have all writes so far: as soon as there are `count`, or after `timeoutMs`. */
  async waitForCopies(count: number, timeoutMs: number): Promise<number> {
    return (await this.#options.antiEntropy.copies(count + 1, timeoutMs)) - 1
  }

  #isOne(copies: Quorum): boolean {
    return (
      copies === 'one' || copies === 1 || (typeof copies === 'string' && this.#options.antiEntropy.isAlone)
    )
  }
}

function readyOf(answers: Replies): readonly Reply[] {
  return answers instanceof Promise ? [cannotWait] : answers
}

/** Whether each read asks a keeper that has the last answered write. */
export function areReadsCurrent({ reads, writes }: Quorums, replicationFactor: number): boolean {
  return countOf(reads, replicationFactor) + countOf(writes, replicationFactor) > replicationFactor
}
