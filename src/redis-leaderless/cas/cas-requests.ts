import type { Reply } from '../../redis/codec/index.ts'
import { execute, type Keyspace, TooLargeError } from '../../redis/commands/index.ts'
import { type CrdtMap, isLinearizable, slotOf } from '../../redis/crdt/index.ts'
import {
  type Batch,
  commonSlot,
  type Database,
  type DryRun,
  type Executor,
  isError,
  isReady,
  type Request,
  watchBroken,
} from '../../redis/server/index.ts'
import type { SlotAcceptors } from '../paxos/index.ts'
import { exactnessOf } from './exactness.ts'
import { isUndecided, type PaxosNode } from './paxos-node.ts'
import { areEqual } from './speculative-run.ts'
import { Trial } from './trial.ts'

export interface CasRequestsOptions {
  readonly paxos: Pick<PaxosNode, 'run'>
  /** The local replica. */
  readonly data: CrdtMap
  readonly acceptors: Pick<SlotAcceptors, 'isEmpty' | 'isClaimed'>
  readonly memberCount: () => number
  /** Whether a majority of the slot's replicas seems to be reachable. */
  readonly reachesMajority: (slot: number) => boolean
}

type Runner = Pick<Executor, 'dryRun' | 'watchedKeys' | 'isWatchBroken'>

/** The result of a trial: a run of the batch on this node's data that can still be undone. */
export type Verdict =
  /** The trial's changes are kept. `isExact` says that it cannot have raced with another node. */
  | { readonly kind: 'done'; readonly run: DryRun; readonly isExact: boolean }
  /** The trial is undone. The batch needs a majority, or should have one if that is possible. */
  | { readonly kind: 'needsMajority' | 'prefersMajority' }
  | { readonly kind: 'refused'; readonly reply: Reply }

/**
 * Each Paxos round carries its keys whole. So a batch on keys beyond these limits runs on one node, unless they are linearizable.
 */
const registerCountMax = 2_000
const keyBytesMax = 512 * 1024

const remedy = 'or use a database from 1 to 15 or --redis-mode consistent'
const crossSlot: Reply = {
  error: `CROSSSLOT Keys in request don't hash to the same slot, as a majority decision needs. Use a hash tag, ${remedy}`,
}
const unnamedKey: Reply = {
  error: `ERR A majority decides about keys of this script or transaction, so it must name all of its keys, ${remedy}`,
}
const cannotWait: Reply = { error: 'ERR A majority decides about these keys, so the request cannot wait' }
/** Thrown to undo a run. */
const undo = new Error('the run does not count')

/** Finds the batches that a majority decides, and runs them through Paxos. */
export class CasRequests {
  readonly #options: CasRequestsOptions
  /** For each key, the last batch of `runIfPossible` that is still being decided. */
  readonly #pending = new Map<string, Promise<unknown>>()

  constructor(options: CasRequestsOptions) {
    this.#options = options
  }

  /** Whether the batch uses or creates a linearizable key. */
  isNeeded({ requests }: Batch): boolean {
    if (this.isUnused) return false
    const { acceptors, data, memberCount } = this.#options
    const isAlone = memberCount() < 2
    for (const request of requests) {
      for (const key of keysOf(request))
        if (isLinearizable(data.key(key)) || acceptors.isClaimed(key)) return true
      if (!isAlone && request.isConditional && request.problem === undefined) return true
    }
    return false
  }

  /**
   * Whether no request needs Paxos, because this node is alone and has never used it. The last node of a cluster keeps using
   * Paxos, so that nodes that join later learn its changes of linearizable keys.
   */
  get isUnused(): boolean {
    return this.#options.acceptors.isEmpty && this.#options.memberCount() < 2
  }

  /** Whether only a trial can tell if the batch depends on what other nodes write. */
  needsTrial({ requests }: Batch): boolean {
    return requests.some((request) => exactnessOf(request) === 'tried')
  }

  /** Runs the batch on `database`, the local one, and undoes it if a majority should decide. */
  try(batch: Batch, executor: Pick<Executor, 'dryRun' | 'isWatching'>, database: Database): Verdict {
    const named = new Set(batch.requests.flatMap(keysOf))
    const trial = new Trial(database, named)
    let verdict: Verdict = { kind: 'needsMajority' }
    try {
      database.atOnce(() => {
        const run = executor.dryRun(batch, trial)
        verdict = this.#judge(batch, trial, run, batch.isTransaction && executor.isWatching)
        if (verdict.kind !== 'done') throw undo
      })
    } catch (error) {
      if (error instanceof TooLargeError) return { kind: 'refused', reply: { error: error.message } }
      if (error !== undo) throw error
    }
    return verdict
  }

  #judge(batch: Batch, trial: Trial, run: DryRun, isWatched: boolean): Verdict {
    const keys = batch.requests.flatMap(keysOf)
    const { hasClaimed, hasRead, hasWritten, hasUsedUnnamedKey, mergeRefusal } = trial
    const slot = commonSlot(keys)
    const fitsPaxos = typeof slot === 'number' && !hasUsedUnnamedKey
    if (hasClaimed && slot !== 'none' && (fitsPaxos || mergeRefusal === undefined))
      return { kind: 'needsMajority' }
    if (mergeRefusal !== undefined) {
      // A write to a list or stream was refused. If the script has failed on that or taken a lock, it is undone, so that no half
      // of its work stays behind.
      const hasFailed = isReady(run.replies) && run.replies.some(isError)
      return hasFailed || hasClaimed
        ? { kind: 'refused', reply: mergeRefusal }
        : { kind: 'done', run, isExact: false }
    }
    if (!hasWritten || (!hasRead && this.pendingFor(batch) === undefined))
      return { kind: 'done', run, isExact: true }
    // Paxos would not notice a local write of a watched key during its round. A command about the connection must run once.
    const mayRepeat =
      !isWatched && batch.requests.every(({ command }) => /^(data|script)$/.test(command.kind))
    const { data, reachesMajority } = this.#options
    return fitsPaxos && mayRepeat && areSmall(data, keys) && reachesMajority(slot)
      ? { kind: 'prefersMajority' }
      : { kind: 'done', run, isExact: false }
  }

  /** Runs the batch speculatively, once for each Paxos attempt. Only the chosen run replies and publishes its messages. */
  async run(batch: Batch, executor: Runner): Promise<readonly Reply[]> {
    return repliesIn(await this.#decide(batch, executor, false))
  }

  /** Like `run`, but no key becomes linearizable. Returns undefined if no majority can decide; then nothing was changed. */
  async runIfPossible(batch: Batch, executor: Runner): Promise<readonly Reply[] | undefined> {
    const keys = batch.requests.flatMap(keysOf)
    const decided = this.#decide(batch, executor, true)
    for (const key of keys) this.#pending.set(key, decided)
    try {
      const chosen = await decided
      return chosen === unnamedKey || isUndecided(chosen) ? undefined : repliesIn(chosen)
    } finally {
      for (const key of keys) if (this.#pending.get(key) === decided) this.#pending.delete(key)
    }
  }

  /**
   * Returns a promise for the batches of `runIfPossible` that a local write of these keys must wait for, or undefined if there
   * are none. The wait keeps each batch atomic for the clients of this node.
   */
  pendingFor({ requests }: Batch): Promise<unknown> | undefined {
    if (this.#pending.size === 0) return undefined
    const keys = requests.flatMap((request) => (request.command.access === 'read' ? [] : request.routingKeys))
    const pending = keys.flatMap((key) => this.#pending.get(key) ?? [])
    return pending.length === 0 ? undefined : Promise.allSettled(pending)
  }

  async #decide(batch: Batch, executor: Runner, isOptional: boolean): Promise<Reply> {
    const { paxos, data } = this.#options
    const { requests } = batch
    const named = new Set(requests.flatMap(keysOf))
    const slot = commonSlot([...named])
    if (slot === 'several') return crossSlot
    const watched = (batch.isTransaction ? executor.watchedKeys : []).filter(
      (key) => named.has(key) || (slotOf(key) === slot && isLinearizable(data.key(key))),
    )
    const keys = [...new Set([...named, ...watched])]
    const isRead = !requests.some(({ command }) => command.kind === 'script' || command.access === 'write')
    const isConditional = requests.length === 1 && requests.every((request) => request.isConditional)
    const runs = new Map<Reply, DryRun>()
    const chosen = await paxos.run({
      keys,
      isRead,
      isOptional,
      mayOnlyRead: isConditional && keys.some((key) => isLinearizable(data.key(key))),
      waitsForExpiry: !isRead && !isConditional && !isOptional,
      size:
        sizeOf(requests.flatMap(({ args }) => args)) + sizeOf(keys.flatMap((key) => stringsAt(data, key))),
      run: (keyspace, scratch) => {
        // While the watch holds, the local replica is as it was at WATCH. The scratch data also has what the majority knows,
        // and the writes of the earlier requests in this round.
        if (batch.isTransaction && (executor.isWatchBroken || differIn(watched, data, scratch)))
          return watchBroken
        const run = runOnScratch(batch, executor, { keyspace, named, isOptional })
        if (run === undefined) return unnamedKey
        if (!isReady(run.replies)) return cannotWait
        runs.set(run.replies, run)
        return run.replies
      },
    })
    await runs.get(chosen)?.publish()
    return chosen
  }
}

/**
 * Runs a batch on the keyspace of a speculative run, which holds only the keys that the batch names. An optional run that uses
 * other keys is undone, and returns undefined.
 */
function runOnScratch(
  batch: Batch,
  executor: Runner,
  { keyspace, named, isOptional }: { keyspace: Keyspace; named: ReadonlySet<string>; isOptional: boolean },
): DryRun | undefined {
  let hasUsedUnnamedKey = false
  const database: Database = {
    start: ({ keys, args }) => {
      if (keys?.every((key) => named.has(key))) return execute(keyspace, args)
      hasUsedUnnamedKey = true
      return unnamedKey
    },
    atOnce: (run) => keyspace.journal.transact(run),
  }
  if (!isOptional) return executor.dryRun(batch, database)
  try {
    return database.atOnce(() => {
      const run = executor.dryRun(batch, database)
      if (hasUsedUnnamedKey) throw undo
      return run
    })
  } catch (error) {
    if (error !== undo) throw error
    return undefined
  }
}

function repliesIn(chosen: Reply): readonly Reply[] {
  return Array.isArray(chosen) ? chosen : [chosen]
}

function differIn(keys: readonly string[], one: CrdtMap, other: CrdtMap): boolean {
  return keys.some((key) => !areEqual([[...one.updatesOfKey(key)], [...other.updatesOfKey(key)]]))
}

function areSmall(data: CrdtMap, keys: readonly string[]): boolean {
  let [count, bytes] = [0, 0]
  for (const key of keys) {
    for (const { field, register } of data.updatesOfKey(key)) {
      bytes += key.length + field.length
      for (const { value } of register.values) bytes += typeof value === 'string' ? value.length : 0
      if (++count > registerCountMax || bytes > keyBytesMax) return false
    }
  }
  return true
}

function keysOf({ keys }: Request): readonly string[] {
  return keys ?? []
}

function stringsAt(data: CrdtMap, key: string): readonly string[] {
  return (data.key(key)?.register('string', '').values ?? []).map(({ value }) => value)
}

function sizeOf(strings: readonly string[]): number {
  return strings.reduce((sum, { length }) => sum + length, 0)
}
