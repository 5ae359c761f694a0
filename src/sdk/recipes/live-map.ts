import {
  concatBytes,
  isQuorateError,
  printableBytes,
  QuorateError,
  utf8Decode,
} from '../../base/util/index.ts'
import type { KeyValue } from '../../etcd/mvcc/index.ts'
import { checkOptions, type Key, refuseOptions } from '../api/index.ts'
import { type CoordinationEnvironment, persist, Wait } from './environment.ts'
import { type WaitOptions, waitMsOf } from './options.ts'
import { textOf } from './values.ts'

export interface LiveMapChange<Value> {
  readonly key: string
  /** Undefined if the key was deleted. */
  readonly value: Value | undefined
  readonly previous: Value | undefined
}

/**
 * The keys with a prefix, as a Map that follows every change. It continues without a gap after a lost connection, and after a
 * compaction or a restore. Until it is closed, it keeps the program alive.
 */
export interface LiveMap<Value> extends ReadonlyMap<string, Value>, AsyncDisposable {
  /** Keys whose newest value could not be read, with the error. The map keeps their previous value. */
  readonly problems: ReadonlyMap<string, unknown>
  /** Aborted when the map no longer follows. The reason is a `QuorateError`: `cancelled` after `close`. */
  readonly signal: AbortSignal
  /** Calls `listener` after each change, in order. Returns a function that ends this. */
  onChange(listener: (change: LiveMapChange<Value>) => void): () => void
  /** Resolves as soon as `condition` holds. It is checked now and after each change. By default there is no deadline. */
  until(condition: (map: LiveMap<Value>) => boolean, options?: WaitOptions): Promise<void>
  close(): void
}

const pageLength = 1_000

/** The keys that a map follows: all with the prefix `key`, or only this key. */
interface Range {
  readonly key: Key
  readonly prefix: boolean
}

/** Resolves when the map has all present keys. */
export async function follow<Value>(
  environment: CoordinationEnvironment,
  range: Range,
  read: (text: string) => Value,
): Promise<LiveMap<Value>> {
  const map = new Following(environment, range, read)
  await map.start()
  return map
}

class Following<Value> extends Map<string, Value> implements LiveMap<Value> {
  readonly problems: Map<string, unknown> = new Map()
  readonly #environment: CoordinationEnvironment
  readonly #range: Range
  readonly #read: (text: string) => Value
  readonly #over = new AbortController()
  readonly #listeners = new Set<(change: LiveMapChange<Value>) => void>()
  /** Revision of the value of each key, also of values that could not be read. */
  readonly #revisions = new Map<string, number>()
  /** The first revision that the map may lack, at least in part. */
  #nextRevision = 0

  constructor(environment: CoordinationEnvironment, range: Range, read: (text: string) => Value) {
    super()
    this.#environment = environment
    this.#range = range
    this.#read = read
  }

  get signal(): AbortSignal {
    return this.#over.signal
  }

  async start(): Promise<void> {
    const wait = new Wait(this.#environment.time, undefined)
    try {
      await persist(this.#environment, wait.signal, () => this.#list())
    } finally {
      wait.done()
    }
    void this.#follow()
  }

  onChange(listener: (change: LiveMapChange<Value>) => void, options?: unknown): () => void {
    refuseOptions('onChange', options)
    // The wrapper lets the same listener be added twice.
    const entry = (change: LiveMapChange<Value>): void => listener(change)
    this.#listeners.add(entry)
    return () => void this.#listeners.delete(entry)
  }

  async until(condition: (map: LiveMap<Value>) => boolean, options: WaitOptions = {}): Promise<void> {
    checkOptions('until', options, ['waitMs', 'signal'])
    const wait = new Wait(this.#environment.time, options.signal)
    wait.endWith(this.signal)
    wait.endAfter(waitMsOf('until', options.waitMs, Number.POSITIVE_INFINITY), 'the condition did not hold')
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const check = (): void => {
      try {
        if (condition(this)) resolve()
      } catch (error) {
        reject(error)
      }
    }
    const end = this.onChange(check)
    const abort = (): void => reject(wait.signal.reason)
    wait.signal.addEventListener('abort', abort)
    try {
      check()
      if (wait.signal.aborted) abort()
      await promise
    } finally {
      end()
      wait.done()
    }
  }

  close(options?: unknown): void {
    refuseOptions('close', options)
    this.#over.abort(new QuorateError('cancelled', 'the map was closed'))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close()
  }

  async #follow(): Promise<void> {
    const { signal } = this
    let isComplete = true
    while (!signal.aborted) {
      try {
        if (!isComplete) await persist(this.#environment, signal, () => this.#list())
        isComplete = true
        await persist(this.#environment, signal, () => this.#watch())
      } catch (error) {
        if (signal.aborted) return
        isComplete = false
        if (isQuorateError(error, 'revision-compacted')) continue
        const isOurs = isQuorateError(error)
        this.#over.abort(isOurs ? error : new QuorateError('cancelled', 'a listener threw', { cause: error }))
        // A listener's error stays unhandled, as with Node's event emitters.
        if (!isOurs) throw error
      }
    }
  }

  /** Reads all pairs at one revision, and reports the differences as changes. */
  async #list(): Promise<void> {
    const { key, prefix } = this.#range
    const range = prefix ? {} : { rangeEnd: nextKey(key) }
    const pairs: KeyValue[] = []
    let revision = 0
    for (let more = true; more;) {
      const after = pairs.at(-1)?.key
      try {
        const page = await this.#environment.store.list(key, { ...range, limit: pageLength, revision, after })
        pairs.push(...page)
        ;({ revision, more } = page)
      } catch (error) {
        if (revision === 0 || !isQuorateError(error, 'revision-compacted')) throw error
        // The revision of the earlier pages was compacted, so the list starts again at the current revision.
        pairs.length = 0
        revision = 0
      }
    }
    const present = new Set(pairs.map((pair) => nameOf(pair.key)))
    for (const name of [...this.#revisions.keys()]) if (!present.has(name)) this.#remove(name)
    // After a restore from a backup, the present value can have a lower revision than the one in the map.
    for (const pair of pairs) if (pair.modRevision !== this.#revisions.get(nameOf(pair.key))) this.#take(pair)
    this.#nextRevision = revision + 1
  }

  /** Takes changes until the watch fails. It may repeat the last revision, whose changes are not reported again. */
  async #watch(): Promise<never> {
    const { key, prefix } = this.#range
    const { signal } = this
    const events = this.#environment.store.watch(key, { prefix, fromRevision: this.#nextRevision, signal })
    for await (const { kind, pair } of events) {
      const name = nameOf(pair.key)
      if (kind !== 'put') this.#remove(name)
      else if (pair.modRevision > (this.#revisions.get(name) ?? 0)) this.#take(pair)
      this.#nextRevision = pair.modRevision
    }
    signal.throwIfAborted()
    throw new QuorateError('stopped', 'the connection to the cluster was closed')
  }

  #take(pair: KeyValue): void {
    const name = nameOf(pair.key)
    this.#revisions.set(name, pair.modRevision)
    const previous = this.get(name)
    let value: Value
    try {
      value = this.#read(textOf(pair))
    } catch (error) {
      this.problems.set(name, error)
      return
    }
    this.problems.delete(name)
    this.set(name, value)
    this.#report({ key: name, value, previous })
  }

  #remove(name: string): void {
    if (!this.#revisions.delete(name)) return
    this.problems.delete(name)
    const previous = this.get(name)
    if (this.delete(name)) this.#report({ key: name, value: undefined, previous })
  }

  #report(change: LiveMapChange<Value>): void {
    for (const listener of [...this.#listeners]) listener(change)
  }
}

/** A key as text. One that is not UTF-8 is shown with escapes. */
function nameOf(key: Uint8Array): string {
  return utf8Decode(key) ?? printableBytes(key)
}

function nextKey(key: Key): Key {
  return typeof key === 'string' ? `${key}\0` : concatBytes([key, Uint8Array.of(0)])
}
