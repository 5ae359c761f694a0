import { present } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import {
  execute,
  isWriteRequest,
  type Keyspace,
  requestKeys,
  requestProblem,
} from '../../redis/commands/index.ts'
import { type CrdtMap, isLinearizable, slotOf } from '../../redis/crdt/index.ts'
import type { SlotAcceptors } from '../paxos/index.ts'
import type { PaxosNode } from './paxos-node.ts'

export interface CasRequestsOptions {
  readonly paxos: Pick<PaxosNode, 'run'>
  /** That of this member. */
  readonly data: CrdtMap
  /** That of this member. */
  readonly acceptors: Pick<SlotAcceptors, 'isEmpty'>
  readonly memberCount: () => number
  /** Whether a script, by its source or hash, may write a key only if nobody else has. */
  readonly takesKeys: (script: string) => boolean
}

type Arguments = readonly string[]

/** Requests that run now, on what a majority has. */
interface SpeculativeRun {
  readonly keyspace: Keyspace
  readonly keys: ReadonlySet<string>
}

const crossSlot: Reply = { error: "CROSSSLOT Keys in request don't hash to the same slot" }
const unnamedKey: Reply = {
  error: 'ERR A majority decides about keys of this script or transaction, so it must name all of its keys',
}

/** Finds the requests that a majority must decide. All others run on the data of this member at once. */
export class CasRequests {
  readonly #options: CasRequestsOptions
  #trial: SpeculativeRun | undefined

  constructor(options: CasRequestsOptions) {
    this.#options = options
  }

  /** `run` has called `together`. */
  get isSpeculating(): boolean {
    return this.#trial !== undefined
  }

  /**
   * The replies of `together`, which runs these requests as one by `execute`. It is called again when other members were faster.
   * Undefined: this member can run them alone.
   */
  run(
    requests: readonly Arguments[],
    together: () => readonly Reply[],
  ): Promise<readonly Reply[]> | undefined {
    const { paxos, data } = this.#options
    if (!requests.some((args) => this.needsMajority(args))) return undefined
    const keys = [...new Set(requests.flatMap(keysOf))]
    if (new Set(keys.map(slotOf)).size > 1) return Promise.resolve([crossSlot])
    const isRead = !requests.some((args) => isScript(args) || isWriteRequest(args))
    const decided = paxos.run({
      keys,
      isRead,
      waitsForEnd: !isRead && (requests.length > 1 || !requests.every(createsOnce)),
      size: sizeOf(requests.flat()) + sizeOf(keys.flatMap((key) => textsAt(data, key))),
      run: (keyspace) => {
        this.#trial = { keyspace, keys: new Set(keys) }
        try {
          return together()
        } finally {
          this.#trial = undefined
        }
      },
    })
    return decided.then((reply) => (Array.isArray(reply) ? reply : [reply]))
  }

  /** Runs one of the requests on what a majority has. Only in a trial. */
  execute(args: Arguments): Reply {
    const { keyspace, keys } = present(this.#trial, 'requests of a trial run in it')
    const isNamed = requestKeys(args)?.every((key) => keys.has(key)) ?? false
    return isNamed ? execute(keyspace, args) : unnamedKey
  }

  /** Runs requests of a trial as one: if `run` throws, their changes are undone. */
  atOnce<Result>(run: () => Result): Result {
    return present(this.#trial, 'requests of a trial run in it').keyspace.journal.transact(run)
  }

  /** Whether a majority must decide the request, and all that run together with it. */
  needsMajority(args: Arguments): boolean {
    const { acceptors, data, memberCount, takesKeys } = this.#options
    const isAlone = memberCount() < 2
    // What the last member of a cluster does with agreed keys must be known to those that come later.
    if (isAlone && acceptors.isEmpty) return false
    for (const key of keysOf(args)) if (isLinearizable(data.key(key))) return true
    if (isAlone) return false
    if (isScript(args)) return keysOf(args).length > 0 && takesKeys(args[1] ?? '')
    return createsOnce(args) && requestProblem(args) === undefined
  }
}

/** Whether the request writes texts only if nobody else has, or only if somebody has. */
function createsOnce(args: Arguments): boolean {
  const name = args[0] ?? ''
  if (/^m?setnx$/i.test(name)) return true
  return args.length > 3 && /^set$/i.test(name) && args.slice(3).some((option) => /^(nx|xx)$/i.test(option))
}

function isScript([name = '']: Arguments): boolean {
  return /^eval/i.test(name)
}

function keysOf(args: Arguments): readonly string[] {
  return requestKeys(args) ?? []
}

function textsAt(data: CrdtMap, key: string): readonly string[] {
  return (data.key(key)?.register('text', '').values ?? []).map(({ value }) => value)
}

function sizeOf(texts: readonly string[]): number {
  return texts.reduce((sum, text) => sum + text.length, 0)
}
