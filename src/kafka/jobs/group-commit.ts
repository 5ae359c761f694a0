import { isQuorateError, type LeaseId } from '../../base/util/index.ts'

export interface Transaction {
  getText(key: string): Promise<string | undefined>
  /** Like `getText` for each, in one request. */
  getTexts?(keys: readonly string[]): Promise<readonly (string | undefined)[]>
  /** In place of a read. The transaction runs again unless the key has this text. */
  assumeText?(key: string, text: string | undefined): void
  put(key: string, value: string, options?: { readonly ttlSeconds?: number; readonly lease?: LeaseId }): void
  delete(key: string): void
  append(record: RecordInput): void
}

export interface RecordInput {
  readonly topic: string
  readonly partition: number | undefined
  readonly key: Uint8Array | undefined
  readonly value: Uint8Array | undefined
  readonly headers: Readonly<Record<string, Uint8Array | string>>
  readonly timeMs?: number | undefined
}

type RunTransaction = (work: (keys: Transaction) => Promise<void>) => Promise<void>

/** Gets the value of one key, and may change that key. It can run several times. */
type Work = (text: string | undefined, keys: Transaction) => void

/** What a key probably has. A right guess saves the round trip of a read, and a wrong one costs a write. */
export interface Guess {
  /** Undefined: the key does not exist. */
  readonly text: string | undefined
}

interface Member {
  readonly key: string
  readonly work: Work
  readonly guess: Guess | undefined
  readonly done: PromiseWithResolvers<void>
}

/** Half of the operations that a transaction can have by default. */
const membersMax = 64
/** After these errors nothing has changed, and the cause may be one member, its guess, or their number. */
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
  'disk-full',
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
  run(key: string, work: Work, guess?: Guess): Promise<void> {
    if (this.#open === undefined || this.#open.has(key) || this.#open.size === membersMax) {
      const group = new Map<string, Member>()
      this.#open = group
      void Promise.resolve().then(() => {
        if (this.#open === group) this.#open = undefined
        return this.#commit([...group.values()])
      })
    }
    const done = Promise.withResolvers<void>()
    this.#open.set(key, { key, work, guess, done })
    return done.promise
  }

  async #commit(members: readonly Member[]): Promise<void> {
    let attemptCount = 0
    try {
      await this.#runTransaction(async (keys) => {
        const texts = await textsOf(keys, members, attemptCount++ === 0)
        for (const { key, work } of members) work(texts.get(key), keys)
      }).catch(ignorePending)
      for (const { done } of members) done.resolve()
    } catch (error) {
      const hasOtherCause = members.length > 1 || members[0]?.guess !== undefined
      const isRefused = hasOtherCause && isQuorateError(error, ...refusals)
      for (const member of members) {
        if (isRefused) void this.#commit([{ ...member, guess: undefined }])
        else member.done.reject(error)
      }
    }
  }
}

async function textsOf(
  keys: Transaction,
  members: readonly Member[],
  mayGuess: boolean,
): Promise<ReadonlyMap<string, string | undefined>> {
  const texts = new Map<string, string | undefined>()
  const unknown: string[] = []
  for (const { key, guess } of members) {
    if (mayGuess && guess !== undefined && keys.assumeText !== undefined) {
      keys.assumeText(key, guess.text)
      texts.set(key, guess.text)
    } else unknown.push(key)
  }
  if (unknown.length === 0) return texts
  const read = await (keys.getTexts?.(unknown) ?? Promise.all(unknown.map((key) => keys.getText(key))))
  for (const [at, key] of unknown.entries()) texts.set(key, read[at])
  return texts
}

/** The transaction is committed, and its records follow. */
export function ignorePending(error: unknown): void {
  if (!isQuorateError(error, 'records-pending')) throw error
}
