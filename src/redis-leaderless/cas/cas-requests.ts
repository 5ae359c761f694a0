import type { Reply } from '../../redis/codec/index.ts'
import { execute, type Keyspace } from '../../redis/commands/index.ts'
import { type CrdtMap, isLinearizable } from '../../redis/crdt/index.ts'
import {
  type Batch,
  commonSlot,
  type Database,
  type DryRun,
  type Executor,
  isReady,
  type Request,
} from '../../redis/server/index.ts'
import type { SlotAcceptors } from '../paxos/index.ts'
import type { PaxosNode } from './paxos-node.ts'

export interface CasRequestsOptions {
  readonly paxos: Pick<PaxosNode, 'run'>
  /** The local replica. */
  readonly data: CrdtMap
  readonly acceptors: Pick<SlotAcceptors, 'isEmpty'>
  readonly memberCount: () => number
  /** Whether a script, given by its source or hash, looks like a conditional write. */
  readonly takesKeys: (script: string) => boolean
}

const crossSlot: Reply = { error: "CROSSSLOT Keys in request don't hash to the same slot" }
const unnamedKey: Reply = {
  error: 'ERR A majority decides about keys of this script or transaction, so it must name all of its keys',
}
const cannotWait: Reply = { error: 'ERR A majority decides about these keys, so the request cannot wait' }

/** Finds the batches that must be linearizable, and runs them through Paxos. */
export class CasRequests {
  readonly #options: CasRequestsOptions

  constructor(options: CasRequestsOptions) {
    this.#options = options
  }

  /** Whether the batch uses or creates a linearizable key. */
  isNeeded({ requests }: Batch): boolean {
    const { acceptors, data, memberCount, takesKeys } = this.#options
    const isAlone = memberCount() < 2
    // The last node of a cluster keeps using Paxos, so that nodes that join later learn its changes of linearizable keys.
    if (isAlone && acceptors.isEmpty) return false
    for (const request of requests) {
      const keys = keysOf(request)
      for (const key of keys) if (isLinearizable(data.key(key))) return true
      if (isAlone) continue
      if (request.command.kind === 'script' && keys.length > 0 && takesKeys(request.args[1] ?? ''))
        return true
      if (request.isConditional && request.problem === undefined) return true
    }
    return false
  }

  /** Runs the batch speculatively, once for each Paxos attempt. Only the chosen run replies and publishes its messages. */
  async run(batch: Batch, executor: Pick<Executor, 'dryRun'>): Promise<readonly Reply[]> {
    const { paxos, data } = this.#options
    const { requests } = batch
    const named = new Set(requests.flatMap(keysOf))
    const keys = [...named]
    if (commonSlot(keys) === 'several') return [crossSlot]
    const isRead = !requests.some(({ command }) => command.kind === 'script' || command.access === 'write')
    const runs = new Map<Reply, DryRun>()
    const chosen = await paxos.run({
      keys,
      isRead,
      waitsForExpiry: !isRead && (requests.length > 1 || !requests.every((request) => request.isConditional)),
      size:
        sizeOf(requests.flatMap(({ args }) => args)) + sizeOf(keys.flatMap((key) => stringsAt(data, key))),
      run: (keyspace) => {
        const run = executor.dryRun(batch, scratchDatabase(keyspace, named))
        if (!isReady(run.replies)) return cannotWait
        runs.set(run.replies, run)
        return run.replies
      },
    })
    await runs.get(chosen)?.publish()
    return Array.isArray(chosen) ? chosen : [chosen]
  }
}

/** The keyspace of a speculative run holds only the keys that the batch names. */
function scratchDatabase(keyspace: Keyspace, named: ReadonlySet<string>): Database {
  return {
    start: ({ keys, args }) => (keys?.every((key) => named.has(key)) ? execute(keyspace, args) : unnamedKey),
    atOnce: (run) => keyspace.journal.transact(run),
  }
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
