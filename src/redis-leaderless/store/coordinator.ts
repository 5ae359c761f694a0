import { type Steps, StringSet } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { slotOf } from '../../redis/crdt/index.ts'
import {
  type Batch,
  type Database,
  type Executor,
  inAttempts,
  type Replies,
  runsInAttempts,
  type Store,
  type Work,
  watchBroken,
} from '../../redis/server/index.ts'
import { type AntiEntropy, countOf, type Quorum } from '../anti-entropy/index.ts'
import {
  type CasRequests,
  exactnessOf,
  type InexactUses,
  type PaxosNode,
  type Verdict,
} from '../cas/index.ts'
import type { LocalStore } from './local-store.ts'

export interface Quorums {
  /** How many replicas must have a write durably before its reply. */
  readonly writes: Quorum
  /** How many replicas are read before a command runs. */
  readonly reads: Quorum
}

export interface CoordinatorOptions {
  readonly store: Pick<LocalStore, 'lastWrite'>
  readonly antiEntropy: Pick<AntiEntropy, 'isAlone' | 'readRepair' | 'waitForBacklog' | 'waitForQuorum'>
  /** The local database, without notifications: a dry run adds its own. */
  readonly database: Database
  readonly cas: CasRequests
  readonly paxos: Pick<PaxosNode, 'finishEarlierRounds'>
  readonly inexactUses: Pick<InexactUses, 'note'>
  /** The error for a write, while the clock of this node is out of bounds. */
  readonly clockRefusal: () => Reply | undefined
  readonly quorums: Quorums
  /** Whether this node is being drained, and may be removed at any moment. */
  readonly isLeaving: () => boolean
}

const quorumMsMax = 5_000
const tooFewForWrite: Reply = { error: 'NOREPLICAS Not enough good replicas to write.' }
const tooFewForRead: Reply = { error: 'NOREPLICAS Not enough good replicas to read.' }

/** Executes the batches of one client on this replica, with Paxos or quorums where they need other replicas. */
export class Coordinator implements Store {
  readonly #options: CoordinatorOptions
  readonly #executor: Executor
  /** The last task in which `#needsNobody` held. */
  #localTask = -1

  constructor(options: CoordinatorOptions, executor: Executor) {
    this.#options = options
    this.#executor = executor
  }

  execute(batch: Batch): Replies {
    const backlog = isRead(batch) ? undefined : this.#options.antiEntropy.waitForBacklog()
    if (backlog === undefined) return this.#execute(batch)
    return backlog.then(() => this.#executor.client.server.turns.run(() => this.#execute(batch)))
  }

  #execute(batch: Batch): Replies {
    const { cas, antiEntropy } = this.#options
    const executor = this.#executor
    if (batch.isTransaction && executor.isWatchBroken) return [watchBroken]
    if (this.#needsNobody()) return executor.execute(batch)
    if (batch.isTransaction && executor.isWatching && !antiEntropy.isAlone)
      this.#options.inexactUses.note('WATCH')
    if (cas.isNeeded(batch)) {
      const refusal = isRead(batch) ? undefined : this.#options.clockRefusal()
      return refusal === undefined ? cas.run(batch, executor) : [refusal]
    }
    if (antiEntropy.isAlone) return this.#runAlone(batch)
    if (cas.needsTrial(batch)) return this.#withQuorums(batch, this.#try(batch))
    this.#noteUses(batch, 'inexact')
    return this.#afterPending(batch, () => this.#runHere(batch))
  }

  /** Whether this node is alone, without Paxos or quorums. The members do not change during a task. */
  #needsNobody(): boolean {
    const { cas, paxos, antiEntropy } = this.#options
    const { taskCount } = this.#executor.client.server.turns
    if (this.#localTask === taskCount) return true
    if (!antiEntropy.isAlone || !cas.isUnused || !this.#isLocal) return false
    if (paxos.finishEarlierRounds() !== undefined) return false
    this.#localTask = taskCount
    return true
  }

  get #isLocal(): boolean {
    return this.#isOne(this.#options.quorums.reads) && this.#isOne(this.#writeQuorum())
  }

  /**
   * Runs a batch on a node without peers. If a larger cluster might have decided the batch by Paxos, it first waits for the
   * rounds that such a cluster has left open.
   */
  #runAlone(batch: Batch): Replies {
    const { cas, paxos } = this.#options
    const isConditional = cas.needsTrial(batch) || batch.requests.some((request) => request.isConditional)
    const rounds = isConditional ? paxos.finishEarlierRounds() : undefined
    if (rounds === undefined) return this.#afterPending(batch, () => this.#runHere(batch))
    return rounds.then((problem) =>
      problem === null ? this.#executor.client.server.turns.run(() => this.#execute(batch)) : [problem],
    )
  }

  #runHere(batch: Batch): Replies {
    return this.#isLocal
      ? this.#executor.execute(batch)
      : this.#withQuorums(batch, this.#executor.prepare(batch))
  }

  #afterPending(batch: Batch, run: () => Replies): Replies {
    const pending = this.#options.cas.pendingFor(batch)
    return pending === undefined ? run() : pending.then(() => this.#executor.client.server.turns.run(run))
  }

  /**
   * Runs the batch here, and keeps the result unless it shows that a majority should decide. Nothing runs before the first step.
   */
  *#try(batch: Batch): Steps<Replies> {
    const { cas } = this.#options
    const executor = this.#executor
    if (batch.isTransaction && executor.isWatchBroken) return [watchBroken]
    const trial = (): Verdict => cas.try(batch, executor, this.#options.database)
    const only = batch.isTransaction ? undefined : batch
    const verdict =
      only?.command.kind === 'script' && runsInAttempts(executor)
        ? yield* inAttempts<Verdict>(executor, only, trial, (reply) => ({ kind: 'refused', reply }))
        : trial()
    switch (verdict.kind) {
      case 'refused':
        return [verdict.reply]
      case 'needsMajority':
        return cas.run(batch, executor)
      case 'prefersMajority':
        return this.#runWithMajority(batch)
      case 'done':
        this.#noteUses(batch, 'inexact')
        if (!verdict.isExact) this.#noteUses(batch, 'tried')
        return verdict.run.publish().then(() => verdict.run.replies)
    }
  }

  async #runWithMajority(batch: Batch): Promise<readonly Reply[]> {
    const { cas, store } = this.#options
    const before = store.lastWrite
    const replies = await cas.runIfPossible(batch, this.#executor)
    if (replies !== undefined) {
      const key = batch.requests.flatMap(({ keys }) => keys ?? [])[0]
      return store.lastWrite === before ? replies : this.#afterQuorum(key, replies)
    }
    this.#noteUses(batch, 'tried')
    return this.#executor.client.server.turns.run(() => this.#runHere(batch))
  }

  #noteUses({ requests }: Batch, exactness: 'inexact' | 'tried'): void {
    for (const request of requests) {
      if (exactnessOf(request) === exactness && request.problem === undefined)
        this.#options.inexactUses.note(request.command.name)
    }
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
  #withQuorums(batch: Batch, execution: Steps<Replies>): Replies {
    const { quorums, antiEntropy } = this.#options
    const { turns } = this.#executor.client.server
    const keys = [...new StringSet(batch.requests.flatMap((request) => request.keys ?? []))]
    const steps = this.#replicate(keys[0], execution)
    if (keys.length === 0 || this.#isOne(quorums.reads)) return turns.run(() => steps)
    return antiEntropy
      .readRepair(keys, quorums.reads, quorumMsMax)
      .then((isMerged) => (isMerged ? turns.run(() => steps) : [tooFewForRead]))
  }

  /**
   * Runs the execution, and waits for the write quorum if it has written. `key` stands for all keys of the batch, which have the
   * same replicas. A batch without keys can write to any slot.
   */
  *#replicate(key: string | undefined, execution: Steps<Replies>): Steps<Replies> {
    const { store } = this.#options
    const before = store.lastWrite
    const replies = yield* execution
    return store.lastWrite === before ? replies : this.#afterQuorum(key, replies)
  }

  #afterQuorum(key: string | undefined, replies: Replies): Replies {
    const quorum = this.#writeQuorum()
    if (this.#isOne(quorum)) return replies
    const replicated = this.#options.antiEntropy.waitForQuorum(
      key === undefined ? undefined : slotOf(key),
      quorum,
      quorumMsMax,
    )
    return Promise.all([replies, replicated]).then(([ready, isMet]) => (isMet ? ready : [tooFewForWrite]))
  }

  /**
   * Returns the write quorum. It is at least 2 on a draining node, because a write that only this node has would be lost with it.
   */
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

function isRead({ requests }: Batch): boolean {
  return requests.every(({ command }) => command.access === 'read')
}

/** Whether every read quorum overlaps every write quorum: R + W > N. */
export function areReadsCurrent({ reads, writes }: Quorums, replicationFactor: number): boolean {
  return countOf(reads, replicationFactor) + countOf(writes, replicationFactor) > replicationFactor
}
