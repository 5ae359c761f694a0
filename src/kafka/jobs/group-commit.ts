import { isQuorateError } from '../../base/util/index.ts'

export interface Transaction {
  getText(key: string): Promise<string | undefined>
  /** Like `getText` for each, in one request. */
  getTexts?(keys: readonly string[]): Promise<readonly (string | undefined)[]>
  put(key: string, value: string, options?: { readonly ttlSeconds?: number }): void
  delete(key: string): void
  append(record: RecordInput): void
}

export interface RecordInput {
  readonly topic: string
  readonly partition: number | undefined
  readonly value: Uint8Array | undefined
  readonly headers: Readonly<Record<string, Uint8Array | string>>
}

type RunTransaction = (work: (keys: Transaction) => Promise<void>) => Promise<void>

/** Gets the value of one key, and may change that key. It can run several times. */
type Work = (text: string | undefined, keys: Transaction) => void

interface Member {
  readonly key: string
  readonly work: Work
  readonly done: PromiseWithResolvers<void>
}

/** Half of the operations that a transaction can have by default. */
const membersMax = 64
/** After these errors nothing has changed, and the cause may be one member or their number. */
const refusals = [
  'request-too-large',
  'too-many-operations',
  'conflict',
  'permission-denied',
  'data-damaged',
  'format-unsupported',
  'invalid-argument',
  'lease-ttl-too-large',
  'topic-not-found',
] as const

/**
 * Lets changes of different keys share a transaction if they begin at the same time. None waits for others: the members of a
 * group end together, so their next steps form a group again.
 */
export class GroupCommit {
  readonly #runTransaction: RunTransaction
  #open: Map<string, Member> | undefined

  constructor(runTransaction: RunTransaction) {
    this.#runTransaction = runTransaction
  }

  /** Errors: those of `work` and of the transaction. */
  run(key: string, work: Work): Promise<void> {
    if (this.#open === undefined || this.#open.has(key) || this.#open.size === membersMax) {
      const group = new Map<string, Member>()
      this.#open = group
      void Promise.resolve().then(() => {
        if (this.#open === group) this.#open = undefined
        return this.#commit([...group.values()])
      })
    }
    const done = Promise.withResolvers<void>()
    this.#open.set(key, { key, work, done })
    return done.promise
  }

  async #commit(members: readonly Member[]): Promise<void> {
    const names = members.map(({ key }) => key)
    try {
      await this.#runTransaction(async (keys) => {
        const texts = await (keys.getTexts?.(names) ?? Promise.all(names.map((key) => keys.getText(key))))
        for (const [at, { work }] of members.entries()) work(texts[at], keys)
      }).catch(ignorePending)
      for (const { done } of members) done.resolve()
    } catch (error) {
      const isRefused = members.length > 1 && isQuorateError(error, ...refusals)
      for (const member of members) {
        if (isRefused) void this.#commit([member])
        else member.done.reject(error)
      }
    }
  }
}

/** The transaction is committed, and its records follow. */
function ignorePending(error: unknown): void {
  if (!isQuorateError(error, 'records-pending')) throw error
}
