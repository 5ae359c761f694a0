import { Backoff, type BackoffPolicy, randomUnit } from '../../base/io/index.ts'
import { isQuorateError, type LeaseId, latin1FromBytes, QuorateError } from '../../base/util/index.ts'
import type { KeyValue } from '../../etcd/mvcc/index.ts'
import {
  type CallOptions,
  type Committer,
  type CompareInput,
  checkOptions,
  type DeleteInput,
  type Key,
  lendKeys,
  type OpenTransaction,
  type Participant,
  type PutInput,
  type PutOptions,
  type RangeInput,
  type RecordInput,
  refuseOptions,
} from '../api/index.ts'
import { jsonText, bytes as readBytes } from '../arguments/index.ts'
import type { TransactionKeys } from '../jobs/index.ts'
import { type CoordinationEnvironment, Wait } from './environment.ts'
import { invalid } from './options.ts'
import type { RetryTurns } from './retry-turns.ts'
import { type TtlLeases, ttlSecondsOf } from './ttl-leases.ts'
import { copyOf, hasModRevision, jsonOf, textOf } from './values.ts'

const attemptsMax = 30
const retries: BackoffPolicy = { firstMs: 8, maxMs: 500, jitter: { min: 0, max: 1 } }
const readSetChanged = new QuorateError('conflict', 'others have changed the keys of this transaction')

export async function runTransaction<T>(
  environment: CoordinationEnvironment,
  { leases, turns }: { readonly leases: TtlLeases; readonly turns: RetryTurns },
  work: (keys: TransactionKeys) => Promise<T>,
  options: Pick<CallOptions, 'signal'> = {},
): Promise<T> {
  checkOptions('runTransaction', options, ['signal'])
  const { time, entropy } = environment
  const wait = new Wait(time, options.signal)
  // Each call has a deadline of its own, and the function has the time that it needs.
  wait.endAfter(Number.POSITIVE_INFINITY, '')
  const { signal } = wait
  const backoff = new Backoff(retries, { time, random: () => randomUnit(entropy), signal })
  let turn: AbortController | undefined
  try {
    for (let attempt = 1; attempt <= attemptsMax; attempt++) {
      const attempted = new Attempt(environment, signal)
      try {
        const result = await lendKeys<TransactionKeys, T>(attempted, time, work)
        const isCommitted = await attempted.commit(leases)
        attempted.end(isCommitted ? undefined : readSetChanged)
        if (isCommitted) return result
      } catch (error) {
        attempted.end(isQuorateError(error, 'records-pending') ? undefined : (error ?? 'thrown'))
        signal.throwIfAborted()
        // The revision of the first read was compacted. The next attempt reads a newer one.
        if (!(attempted.hasRead && isQuorateError(error, 'revision-compacted'))) throw error
      }
      await backoff.wait()
      if (turn === undefined) {
        turn = new AbortController()
        await turns.take(attempted.updatedKeys, AbortSignal.any([signal, turn.signal]))
      }
      signal.throwIfAborted()
    }
  } finally {
    turn?.abort()
    wait.done()
  }
  const text = `others changed the keys of this transaction during each of its ${attemptsMax} attempts`
  throw new QuorateError('conflict', text)
}

const unstored = { createRevision: 0, modRevision: 0, version: 0, lease: 0n }

interface Change {
  /** Undefined if the key is deleted. */
  readonly pair: KeyValue | undefined
  readonly operation: PutInput | DeleteInput
  readonly ttlSeconds?: number | undefined
}

/** One run of the function. It records what was read, and keeps the changes until the end. */
class Attempt implements TransactionKeys, OpenTransaction {
  readonly #environment: CoordinationEnvironment
  readonly #signal: AbortSignal
  /** The revision of the first read, or 0 before it. All later reads use it. */
  #revision = 0
  #firstRead: Promise<unknown> | undefined
  /** The read set, which the commit must find unchanged: keys, and prefixes. */
  readonly #keysRead = new Map<string, CompareInput>()
  readonly #prefixesRead = new Map<string, CompareInput>()
  /** The write set, by key. */
  readonly #changes = new Map<string, Change>()
  readonly #records: (RecordInput | Promise<RecordInput>)[] = []
  /** For each key, the last work that topics and queues have deferred. */
  readonly #deferred = new Map<string, Promise<unknown>>()
  readonly #endListeners: ((error: unknown) => void)[] = []
  /** The errors of its reads and of its deferred work. */
  readonly #failures: unknown[] = []
  #committer: Committer | undefined

  constructor(environment: CoordinationEnvironment, signal: AbortSignal) {
    this.#environment = environment
    this.#signal = signal
  }

  get hasRead(): boolean {
    return this.#revision > 0
  }

  /** The keys that it has both read and changed. */
  get updatedKeys(): string[] {
    return [...this.#changes.keys()].filter((key) => this.#keysRead.has(key))
  }

  async get(key: Key, options?: unknown): Promise<KeyValue | undefined> {
    refuseOptions('runTransaction: get', options)
    const bytes = bytesOf(key)
    const change = this.#changes.get(latin1FromBytes(bytes))
    if (change !== undefined) return change.pair
    const [pair] = await this.#read({ kind: 'range', key: bytes })
    this.#keysRead.set(latin1FromBytes(bytes), hasModRevision(bytes, pair?.modRevision ?? 0))
    return pair
  }

  async getText(key: Key, options?: unknown): Promise<string | undefined> {
    refuseOptions('runTransaction: getText', options)
    const pair = await this.get(key)
    return pair === undefined ? undefined : textOf(pair)
  }

  async getJson<T>(key: Key, options?: unknown): Promise<T | undefined> {
    refuseOptions('runTransaction: getJson', options)
    const pair = await this.get(key)
    return pair === undefined ? undefined : jsonOf<T>(pair)
  }

  async list(prefix: Key, options?: unknown): Promise<readonly KeyValue[]> {
    refuseOptions('runTransaction: list', options)
    const bytes = bytesOf(prefix)
    const listed = await this.#read({ kind: 'range', key: bytes, prefix: true })
    const name = latin1FromBytes(bytes)
    // The condition on the prefix detects new and changed keys. Deletions need a condition for each listed key.
    const isUnchanged = { target: 'mod', result: 'less', number: this.#revision + 1 } as const
    this.#prefixesRead.set(name, { ...isUnchanged, key: bytes, prefix: true })
    const pairs = new Map<string, KeyValue>()
    for (const pair of listed) {
      const key = latin1FromBytes(pair.key)
      this.#keysRead.set(key, hasModRevision(pair.key, pair.modRevision))
      pairs.set(key, pair)
    }
    for (const [key, { pair }] of this.#changes) {
      if (!key.startsWith(name)) continue
      if (pair === undefined) pairs.delete(key)
      else pairs.set(key, pair)
    }
    return [...pairs].sort(([left], [right]) => (left < right ? -1 : 1)).map(([, pair]) => pair)
  }

  put(key: Key, value: Key, options: Pick<PutOptions, 'lease' | 'ttlSeconds'> = {}): void {
    checkOptions('runTransaction: put', options, ['lease', 'ttlSeconds'])
    const { lease } = options
    const pair = { key: bytesOf(key), value: readBytes(value, 'runTransaction: the value') }
    this.#changes.set(latin1FromBytes(pair.key), {
      pair: { ...unstored, ...pair },
      operation: { kind: 'put', ...pair, lease },
      ttlSeconds: ttlSecondsOf('runTransaction: put', { lease, ttlSeconds: options.ttlSeconds }),
    })
  }

  putJson(key: Key, value: unknown, options?: Pick<PutOptions, 'lease' | 'ttlSeconds'>): void {
    this.put(key, jsonText(value, 'putJson: the value'), options ?? {})
  }

  delete(key: Key, options?: unknown): void {
    refuseOptions('runTransaction: delete', options)
    const bytes = bytesOf(key)
    this.#changes.set(latin1FromBytes(bytes), {
      pair: undefined,
      operation: { kind: 'deleteRange', key: bytes },
    })
  }

  /** Keeps a copy of the record. Its fields are checked only at the commit. */
  append(record: RecordInput, options?: unknown): void {
    refuseOptions('runTransaction: append', options)
    if (typeof record !== 'object' || record === null) throw invalid('runTransaction: append needs a record')
    const { key, value, headers } = record
    const isPlain = Object.prototype.toString.call(headers) === '[object Object]'
    const copies = isPlain
      ? Object.fromEntries(Object.entries(headers ?? {}).map(([name, each]) => [name, copyOf(each)]))
      : headers
    this.#records.push({ ...record, key: copyOf(key), value: copyOf(value), headers: copies })
  }

  // ---- topics and jobs --------------------------------------------------------------------------------------------

  readonly publish: TransactionKeys['publish'] = (...given) => this.#callOf('publish', given[0])(...given)

  readonly publishTombstone: TransactionKeys['publishTombstone'] = (...given) =>
    this.#callOf('publishTombstone', given[0])(...given)

  readonly addJob: TransactionKeys['addJob'] = (...given) => this.#callOf('addJob', given[0])(...given)

  readonly cancelJob: TransactionKeys['cancelJob'] = (...given) =>
    this.#callOf('cancelJob', given[0])(...given)

  readonly postponeJob: TransactionKeys['postponeJob'] = (...given) =>
    this.#callOf('postponeJob', given[0])(...given)

  #callOf<Name extends keyof TransactionKeys>(name: Name, target: unknown): TransactionKeys[Name] {
    const participant = target as Partial<Participant<TransactionKeys>> | undefined
    const call = participant?.joinTransaction?.(this, this.#environment.store)?.[name]
    if (call !== undefined) return call
    const maker = name.startsWith('publish') ? 'topic()' : 'jobs()'
    throw invalid(`${name} needs a result of ${maker} of the same node or client as its first argument`)
  }

  appendLater(record: Promise<RecordInput>): void {
    record.catch(() => undefined)
    this.#records.push(record)
  }

  defer<Result>(key: string, work: () => Promise<Result>): Promise<Result> {
    const result = (this.#deferred.get(key) ?? Promise.resolve()).then(work)
    result.catch((error: unknown) => this.#failures.push(error))
    this.#deferred.set(key, result)
    return result
  }

  committer<Own extends Committer>(create: () => Own): Own {
    this.#committer ??= create()
    return this.#committer as Own
  }

  hasFailedWith(error: unknown): boolean {
    return this.#failures.includes(error)
  }

  onEnd(listener: (error: unknown) => void): void {
    this.#endListeners.push(listener)
  }

  // ---- the end ----------------------------------------------------------------------------------------------------

  /** Calls the listeners of `onEnd`. `error` is undefined if the attempt has committed. */
  end(error: unknown): void {
    for (const listener of this.#endListeners.splice(0)) listener(error)
  }

  /** Returns false if the read set has changed. A read-only transaction saw one revision and needs no check. */
  async commit(leases: TtlLeases): Promise<boolean> {
    const call = { signal: this.#signal }
    await Promise.all(this.#deferred.values())
    const records = await Promise.all(this.#records)
    call.signal.throwIfAborted()
    if (this.#changes.size === 0 && records.length === 0 && this.#committer === undefined) return true
    const changes = [...this.#changes.values()]
    const ttls = changes.flatMap(({ ttlSeconds }) => ttlSeconds ?? [])
    const write = async (ids: readonly LeaseId[]): Promise<boolean> => {
      let used = 0
      const transaction = {
        compare: [...this.#keysRead.values(), ...this.#prefixesRead.values()],
        success: changes.map(({ operation, ttlSeconds }) =>
          ttlSeconds === undefined ? operation : { ...operation, lease: ids[used++] },
        ),
        ...(records.length > 0 && { records }),
      }
      if (this.#committer !== undefined) return await this.#committer.commit(transaction, call.signal)
      return (await this.#environment.store.transaction(transaction, call)).succeeded
    }
    return ttls.length === 0 ? write([]) : leases.use(ttls, call, write)
  }

  async #read(range: RangeInput): Promise<readonly KeyValue[]> {
    // Later reads wait for the first, which selects the revision. The first starts without an `await`, so no other can be first
    // too.
    if (this.#firstRead !== undefined) await this.#firstRead
    const reading = this.#environment.store.transaction(
      { success: [{ ...range, revision: this.#revision }] },
      { signal: this.#signal },
    )
    reading.catch((error: unknown) => this.#failures.push(error))
    this.#firstRead ??= reading
    const { results, revision } = await reading
    if (this.#revision === 0) this.#revision = revision
    return results[0]?.kind === 'range' ? results[0].pairs : []
  }
}

function bytesOf(key: Key): Uint8Array {
  return readBytes(key, 'runTransaction: the key')
}
