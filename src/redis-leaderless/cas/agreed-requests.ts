import { present } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import {
  execute,
  isWriteRequest,
  type Keyspace,
  requestKeys,
  requestProblem,
} from '../../redis/commands/index.ts'
import { isAgreed, type SharedData, slotOf } from '../../redis/crdt/index.ts'
import type { SlotAcceptors } from '../paxos/index.ts'
import type { Agreement } from './agreement.ts'

export interface AgreedRequestsOptions {
  readonly agreement: Pick<Agreement, 'run'>
  /** That of this member. */
  readonly data: SharedData
  /** That of this member. */
  readonly acceptors: Pick<SlotAcceptors, 'isEmpty'>
  readonly memberCount: () => number
  /** Whether a script, by its source or hash, may write a key only if nobody else has. */
  readonly takesKeys: (script: string) => boolean
}

type Words = readonly string[]

/** Requests that run now, on what a majority has. */
interface Trial {
  readonly keyspace: Keyspace
  readonly keys: ReadonlySet<string>
}

const crossSlot: Reply = { error: "CROSSSLOT Keys in request don't hash to the same slot" }
const unnamedKey: Reply = {
  error: 'ERR A majority decides about keys of this script or transaction, so it must name all of its keys',
}

/** Finds the requests that a majority must decide. All others run on the data of this member at once. */
export class AgreedRequests {
  readonly #options: AgreedRequestsOptions
  #trial: Trial | undefined

  constructor(options: AgreedRequestsOptions) {
    this.#options = options
  }

  /** `run` has called `together`. */
  get isInTrial(): boolean {
    return this.#trial !== undefined
  }

  /**
   * The replies of `together`, which runs these requests as one by `execute`. It is called again when other members were faster.
   * Undefined: this member can run them alone.
   */
  run(requests: readonly Words[], together: () => readonly Reply[]): Promise<readonly Reply[]> | undefined {
    const { agreement, data } = this.#options
    if (!requests.some((words) => this.needsMajority(words))) return undefined
    const keys = [...new Set(requests.flatMap(keysOf))]
    if (new Set(keys.map(slotOf)).size > 1) return Promise.resolve([crossSlot])
    const isRead = !requests.some((words) => isScript(words) || isWriteRequest(words))
    const decided = agreement.run({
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
  execute(words: Words): Reply {
    const { keyspace, keys } = present(this.#trial, 'requests of a trial run in it')
    const isNamed = requestKeys(words)?.every((key) => keys.has(key)) ?? false
    return isNamed ? execute(keyspace, words) : unnamedKey
  }

  /** Runs requests of a trial as one: if `run` throws, their changes are undone. */
  atOnce<Result>(run: () => Result): Result {
    return present(this.#trial, 'requests of a trial run in it').keyspace.journal.transact(run)
  }

  /** Whether a majority must decide the request, and all that run together with it. */
  needsMajority(words: Words): boolean {
    const { acceptors, data, memberCount, takesKeys } = this.#options
    const isAlone = memberCount() < 2
    // What the last member of a cluster does with agreed keys must be known to those that come later.
    if (isAlone && acceptors.isEmpty) return false
    for (const key of keysOf(words)) if (isAgreed(data.key(key))) return true
    if (isAlone) return false
    if (isScript(words)) return keysOf(words).length > 0 && takesKeys(words[1] ?? '')
    return createsOnce(words) && requestProblem(words) === undefined
  }
}

/** Whether the request writes texts only if nobody else has, or only if somebody has. */
function createsOnce(words: Words): boolean {
  const name = words[0] ?? ''
  if (/^m?setnx$/i.test(name)) return true
  return words.length > 3 && /^set$/i.test(name) && words.slice(3).some((option) => /^(nx|xx)$/i.test(option))
}

function isScript([name = '']: Words): boolean {
  return /^eval/i.test(name)
}

function keysOf(words: Words): readonly string[] {
  return requestKeys(words) ?? []
}

function textsAt(data: SharedData, key: string): readonly string[] {
  return (data.key(key)?.place('text', '').values ?? []).map(({ value }) => value)
}

function sizeOf(texts: readonly string[]): number {
  return texts.reduce((sum, text) => sum + text.length, 0)
}
