import { type Steps, StringSet } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { slotOf } from '../../redis/crdt/index.ts'
import {
  type Batch,
  type Executor,
  type Replies,
  type Store,
  type Work,
  watchBroken,
} from '../../redis/server/index.ts'
import { type AntiEntropy, countOf, type Quorum } from '../anti-entropy/index.ts'
import type { CasRequests } from '../cas/index.ts'
import type { LocalStore } from './local-store.ts'

export interface Quorums {
  /** The replicas that have a write durably before its reply. */
  readonly writes: Quorum
  /** The replicas that are read before a command runs. */
  readonly reads: Quorum
}

export interface CoordinatorOptions {
  readonly store: Pick<LocalStore, 'lastWrite'>
  readonly antiEntropy: Pick<AntiEntropy, 'isAlone' | 'readRepair' | 'waitForQuorum'>
  readonly cas: CasRequests
  readonly quorums: Quorums
  /** This node is being drained, and may be removed at any moment. */
  readonly isLeaving: () => boolean
}

const quorumMsMax = 5_000
const tooFewForWrite: Reply = { error: 'NOREPLICAS Not enough good replicas to write.' }
const tooFewForRead: Reply = { error: 'NOREPLICAS Not enough good replicas to read.' }

/** Executes the batches of one client on this replica, with Paxos or quorums where they need other replicas. */
export class Coordinator implements Store {
  readonly #options: CoordinatorOptions
  readonly #executor: Executor

  constructor(options: CoordinatorOptions, executor: Executor) {
    this.#options = options
    this.#executor = executor
  }

  execute(batch: Batch): Replies {
    const { cas, quorums } = this.#options
    const executor = this.#executor
    if (batch.isTransaction && executor.isWatchBroken) return [watchBroken]
    if (cas.isNeeded(batch)) return cas.run(batch, executor)
    if (this.#isOne(quorums.reads) && this.#isOne(this.#writeQuorum())) return executor.execute(batch)
    return this.#withQuorums(batch)
  }

  watch(keys: readonly string[]): Work {
    return this.#executor.watch(keys)
  }

  unwatch(): void {
    this.#executor.unwatch()
  }

  get heldBytes(): number {
    return this.#executor.heldBytes
  }

  /** Merges the keys from a read quorum, executes, and waits for a write quorum. A write that misses its quorum stays. */
  #withQuorums(batch: Batch): Replies {
    const { quorums, antiEntropy } = this.#options
    const { turns } = this.#executor.client.server
    const keys = [...new StringSet(batch.requests.flatMap((request) => request.keys ?? []))]
    const steps = this.#replicate(keys[0], this.#executor.prepare(batch))
    if (keys.length === 0 || this.#isOne(quorums.reads)) return turns.run(() => steps)
    return antiEntropy
      .readRepair(keys, quorums.reads, quorumMsMax)
      .then((isMerged) => (isMerged ? turns.run(() => steps) : [tooFewForRead]))
  }

  /** All keys of a batch have the same replicas. A batch without keys can write to any slot. */
  *#replicate(key: string | undefined, execution: Steps<Replies>): Steps<Replies> {
    const { antiEntropy, store } = this.#options
    const before = store.lastWrite
    const replies = yield* execution
    const quorum = this.#writeQuorum()
    if (store.lastWrite === before || this.#isOne(quorum)) return replies
    const replicated = antiEntropy.waitForQuorum(
      key === undefined ? undefined : slotOf(key),
      quorum,
      quorumMsMax,
    )
    return Promise.all([replies, replicated]).then(([ready, isMet]) => (isMet ? ready : [tooFewForWrite]))
  }

  /** A write that only a draining node has would be lost with it. */
  #writeQuorum(): Quorum {
    const { quorums, isLeaving } = this.#options
    return isLeaving() && this.#isOne(quorums.writes) ? 2 : quorums.writes
  }

  #isOne(quorum: Quorum): boolean {
    return (
      quorum === 'one' || quorum === 1 || (typeof quorum === 'string' && this.#options.antiEntropy.isAlone)
    )
  }
}

/** Whether every read quorum overlaps every write quorum: R + W > N. */
export function areReadsCurrent({ reads, writes }: Quorums, replicationFactor: number): boolean {
  return countOf(reads, replicationFactor) + countOf(writes, replicationFactor) > replicationFactor
}
