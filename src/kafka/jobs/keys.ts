/** The keys of a queue. Their values are JSON: see docs/internals/formats/jobs.md. */
import { isQuorateError, type LeaseId, present, QuorateError } from '../../base/util/index.ts'
import { GroupCommit, type Guess, ignorePending, type RecordInput, type Transaction } from './group-commit.ts'
import type { Move } from './rules.ts'

const format = 1
const seatDigits = 12

/** The calls of a node or client that jobs use. */
export interface JobKeys {
  count(prefix: string): Promise<number>
  runTransaction<T>(work: (keys: Transaction) => Promise<T>): Promise<T>
  follow<Value>(prefix: string, read: (text: string) => Value): Promise<Followed<Value>>
  holdLease(ttlSeconds: number): Promise<HeldLease>
}

export interface HeldLease {
  readonly id: LeaseId
  readonly signal: AbortSignal
  release(): Promise<void>
}

interface StoredSeat {
  readonly concurrency: number
  readonly running: number
}

/** Settings and dead letters need only transactions. */
export type KeyAccess = Pick<JobKeys, 'runTransaction'> & Partial<JobKeys>

export interface Followed<Value> extends ReadonlyMap<string, Value> {
  readonly problems: ReadonlyMap<string, unknown>
  readonly signal: AbortSignal
  onChange(listener: () => void): unknown
  close(): void
}

/** What a change does with its key. */
export interface Change<Value> {
  /** Returns the text of the key. Without `keepMs` it stays. 0 deletes the key. */
  put(value: Value, keepMs?: number): string
  delete(): void
  /** Adds a job in the same transaction. */
  append(move: Move): void
}

/** Reads a key and changes it in one transaction. `work` runs again after a conflict. */
export interface KeyChanger {
  change<Value extends object, Result>(
    key: string,
    work: (value: Value | undefined, change: Change<Value>) => Result,
    guess?: Guess,
  ): Promise<Result>
}

export class QueueKeys implements KeyChanger {
  readonly prefix: string
  /** Workers follow the keys with this prefix. */
  readonly control: string
  readonly settings: string
  readonly schedules: string
  /** The priorities other than normal that have a topic. */
  readonly priorities: string
  /** The workers that share a limit on concurrency. */
  readonly seats: string
  readonly permits: string
  /** The statuses of jobs. */
  readonly ids: string
  /** The last removal of dead letters. */
  readonly removal: string
  readonly #keys: KeyAccess | undefined
  readonly #topics: Readonly<Record<Move['to'], string>>
  readonly #commits = new GroupCommit((work) => this.#required().runTransaction(work))

  /** Without `keys`, each call fails with `unimplemented`. */
  constructor(keys: KeyAccess | undefined, topics: Readonly<Record<Move['to'], string>>) {
    this.#keys = keys
    this.#topics = topics
    this.prefix = `${topics.normal}/`
    this.control = `${this.prefix}control/`
    this.settings = `${this.control}settings`
    this.schedules = `${this.control}schedules/`
    this.priorities = `${this.control}priorities`
    this.seats = `${this.control}seats/`
    this.permits = `${this.prefix}permits`
    this.ids = `${this.prefix}ids/`
    this.removal = `${this.prefix}removal`
  }

  /** With its quotes, the key of one job is no prefix of another's. */
  ofJob(id: string): string {
    return this.ids + JSON.stringify(id)
  }

  async count(prefix: string): Promise<number> {
    return await present(this.#required().count?.(prefix), 'a program can count keys')
  }

  async follow<Value>(prefix: string): Promise<Followed<Value>> {
    const read = (text: string): Value => parseValue(`a key under ${prefix}`, text)
    return await present(this.#required().follow?.(prefix, read), 'a program can follow keys')
  }

  async holdLease(ttlSeconds: number): Promise<HeldLease> {
    return await present(this.#required().holdLease?.(ttlSeconds), 'a program can hold leases')
  }

  /** Returns the key of the seat, which ends with the lease. It sorts behind those of all earlier seats. */
  takeSeat(lease: LeaseId, seat: StoredSeat): Promise<string> {
    return this.runTransaction(async (keys) => {
      const number = await this.within(keys).change<{ last: number }, number>(
        `${this.prefix}seats`,
        (old, { put }) => {
          const last = (old?.last ?? 0) + 1
          put({ last })
          return last
        },
      )
      const key = this.seats + String(number).padStart(seatDigits, '0')
      keys.put(key, printValue(seat), { lease })
      return key
    })
  }

  changeSeat(key: string, lease: LeaseId, seat: StoredSeat): Promise<void> {
    return this.runTransaction(async (keys) => keys.put(key, printValue(seat), { lease }))
  }

  get<Value extends object>(key: string): Promise<Value | undefined> {
    return this.change(key, (value: Value | undefined) => value)
  }

  /** In a transaction of its own, which it may share with other keys. */
  async change<Value extends object, Result>(
    key: string,
    work: (value: Value | undefined, change: Change<Value>) => Result,
    guess?: Guess,
  ): Promise<Result> {
    let result: Result | undefined
    const apply = (text: string | undefined, keys: Transaction): void => {
      result = this.#apply(keys, key, text, work)
    }
    await this.#commits.run(key, apply, guess)
    return result as Result
  }

  /** Its changes are part of `keys`. Two of the same key must follow each other. */
  within(keys: Transaction): KeyChanger {
    return { change: async (key, work) => this.#apply(keys, key, await keys.getText(key), work) }
  }

  /** For changes of several keys. `work` runs again after a conflict. */
  async runTransaction<Result>(work: (keys: Transaction) => Promise<Result>): Promise<Result> {
    let result: Result | undefined
    const run = async (keys: Transaction): Promise<void> => {
      result = await work(keys)
    }
    await this.#required().runTransaction(run).catch(ignorePending)
    return result as Result
  }

  /** Adds a job to a transaction. */
  append(keys: Transaction, move: Move): void {
    keys.append(this.#recordOf(move))
  }

  #apply<Value extends object, Result>(
    keys: Transaction,
    key: string,
    text: string | undefined,
    work: (value: Value | undefined, change: Change<Value>) => Result,
  ): Result {
    return work(text === undefined ? undefined : parseValue(key, text), {
      put(value, keepMs) {
        const written = printValue(value)
        if (keepMs === 0) keys.delete(key)
        else keys.put(key, written, keepMs === undefined ? {} : { ttlSeconds: keepMs / 1_000 })
        return written
      },
      delete: () => keys.delete(key),
      append: (move) => this.append(keys, move),
    })
  }

  /** A dead letter keeps the time of its death. */
  #recordOf({ to, partition, record: { key, value, headers = [], timestamp } }: Move): RecordInput {
    const named = Object.fromEntries(headers.map(({ key: name, value: text }) => [name, text ?? '']))
    const input = { topic: this.#topics[to], partition, key, value, headers: named }
    return to === 'dead' ? { ...input, timeMs: timestamp } : input
  }

  #required(): KeyAccess {
    if (this.#keys !== undefined) return this.#keys
    throw new QuorateError('unimplemented', 'a client of brokers has no keys; connect to the members instead')
  }
}

/** The program cannot use the keys of its queue, and a retry will not change that. */
export function lacksKeys(error: unknown): error is QuorateError {
  return isQuorateError(error, 'unimplemented', 'permission-denied', 'user-name-empty')
}

function printValue(value: object): string {
  return JSON.stringify({ format, ...value })
}

/** Errors: `data-damaged`, `format-unsupported`. */
export function parseValue<Value>(key: string, text: string): Value {
  const { format: found, ...value } = objectOf(text)
  if (found === format) return value as Value
  if (found === undefined) throw new QuorateError('data-damaged', `no job queue has written ${key}`)
  throw new QuorateError('format-unsupported', `a newer version of quorate has written ${key}`)
}

function objectOf(text: string): Record<string, unknown> {
  try {
    return Object(JSON.parse(text))
  } catch {
    return {}
  }
}
