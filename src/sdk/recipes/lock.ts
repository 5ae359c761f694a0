import { concatBytes, isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { KeyValue } from '../../etcd/mvcc/index.ts'
import { type CompareInput, checkOptions, type Key, refuseOptions } from '../api/index.ts'
import { booleanValue } from '../arguments/index.ts'
import {
  becomeOwner,
  type Contender,
  isInLine,
  linePrefix,
  readOwner,
  sharedValue,
  untilChanged,
} from './contender.ts'
import { type CoordinationEnvironment, persist, Wait } from './environment.ts'
import { lockWaitMsDefault, ttlSecondsDefault, type WaitOptions, waitMsOf } from './options.ts'
import { textOf } from './values.ts'

/** A lock waits for up to 60 seconds by default. */
export interface LockOptions extends WaitOptions {
  /** Seconds until others can have it if this program dies or loses its connection. Default: 10. */
  readonly ttlSeconds?: number | undefined
  /** Share the lock with others that ask for a shared one. An exclusive contender waits for all of them. */
  readonly shared?: boolean | undefined
}

/**
 * A lock that this program has. It is kept until it is released or lost. Others can take it once `signal` has been aborted, and a
 * program cannot always stop in time. So whatever the lock protects should refuse a `fencingToken` below the highest that it has
 * seen.
 */
export interface Lock extends AsyncDisposable {
  /** Grows with each owner of this lock. */
  readonly fencingToken: number
  /** Aborted when the lock is released or lost. */
  readonly signal: AbortSignal
  /** Whether the lock is still held. It reads the clock, so it is right even just after the program was paused. */
  readonly isHeld: boolean
  /** For the `compare` of a transaction that must only happen while the lock is held. */
  readonly condition: CompareInput
  /** Deletes the key of the lock. Succeeds if the lock was lost, or if the cluster cannot be reached: then its lease expires. */
  release(): Promise<void>
}

/** A lock whose owner has a value that others can read. */
export interface Leadership extends Lock {
  /** Replaces the value. Error `lease-not-found`: this program no longer leads. */
  proclaim(value: Key): Promise<void>
}

export interface Leader {
  readonly value: string
  readonly fencingToken: number
}

const optionNames = ['ttlSeconds', 'waitMs', 'signal']
const lockOptionNames = [...optionNames, 'shared']

export async function lock(
  environment: CoordinationEnvironment,
  name: Key,
  options: LockOptions = {},
): Promise<Lock> {
  checkOptions('lock', options, lockOptionNames)
  const { ttlSeconds = ttlSecondsDefault, signal } = options
  const shared = booleanValue(options.shared, 'lock: shared')
  const waitMs = waitMsOf('lock', options.waitMs, lockWaitMsDefault)
  const contend = { ttlSeconds, waitMs, signal, isShared: shared }
  return new Ownership(environment, await becomeOwner(environment, name, shared ? sharedValue : '', contend))
}

export async function withLock<T>(
  environment: CoordinationEnvironment,
  name: Key,
  work: (lock: Lock) => Promise<T>,
  options?: LockOptions,
): Promise<T> {
  const held = await lock(environment, name, options)
  try {
    const result = await work(held)
    if (!held.isHeld) throw held.signal.reason
    return result
  } finally {
    await held.release()
  }
}

export async function elect(
  environment: CoordinationEnvironment,
  name: Key,
  value: Key,
  options: Omit<LockOptions, 'shared'> = {},
): Promise<Leadership> {
  checkOptions('elect', options, optionNames)
  const { ttlSeconds = ttlSecondsDefault, signal } = options
  const waitMs = waitMsOf('elect', options.waitMs, Number.POSITIVE_INFINITY)
  return new Ownership(
    environment,
    await becomeOwner(environment, name, value, { ttlSeconds, waitMs, signal }),
  )
}

export async function leader(environment: CoordinationEnvironment, name: Key): Promise<Leader | undefined> {
  return leaderOf((await readOwner(environment, linePrefix(name))).owner)
}

function leaderOf(pair: KeyValue | undefined): Leader | undefined {
  return pair === undefined ? undefined : { value: textOf(pair), fencingToken: pair.createRevision }
}

/** Yields the leader, and again after each change. It watches only the leader's key, or the whole line while there is none. */
export async function* watchLeader(
  environment: CoordinationEnvironment,
  name: Key,
  options: Pick<WaitOptions, 'signal'> = {},
): AsyncGenerator<Leader | undefined, undefined> {
  checkOptions('watchLeader', options, ['signal'])
  const prefix = linePrefix(name)
  const wait = new Wait(environment.time, options.signal)
  wait.endAfter(Number.POSITIVE_INFINITY, '')
  const { signal } = wait
  let lastRevision: number | undefined
  try {
    for (;;) {
      const result = await persist(environment, signal, () => readOwner(environment, prefix, signal))
      const pair = result.owner
      const revision = pair?.modRevision ?? 0
      if (revision !== lastRevision) yield leaderOf(pair)
      lastRevision = revision
      const range =
        pair === undefined
          ? { key: prefix, prefix: true }
          : { key: pair.key, rangeEnd: concatBytes([pair.key, Uint8Array.of(0)]) }
      await untilChanged(environment, { ...range, fromRevision: result.revision + 1, signal })
    }
  } catch (error) {
    // Like a watch, it ends with its signal and with the connection.
    if (!signal.aborted && !isQuorateError(error, 'stopped')) throw error
  } finally {
    wait.done()
  }
}

export class Ownership implements Leadership {
  readonly #environment: CoordinationEnvironment
  readonly #own: Contender

  constructor(environment: CoordinationEnvironment, own: Contender) {
    this.#environment = environment
    this.#own = own
  }

  get fencingToken(): number {
    return this.#own.createRevision
  }

  get signal(): AbortSignal {
    return this.#own.lease.signal
  }

  get isHeld(): boolean {
    return this.#own.lease.isAlive
  }

  get condition(): CompareInput {
    return isInLine(this.#own)
  }

  async proclaim(value: Key, options?: unknown): Promise<void> {
    refuseOptions('proclaim', options)
    const { key } = this.#own
    const { succeeded } = await this.#environment.store.transaction({
      compare: [this.condition],
      success: [{ kind: 'put', key, value, ignoreLease: true }],
    })
    if (!succeeded) throw new QuorateError('lease-not-found', 'this program no longer leads')
  }

  async release(options?: unknown): Promise<void> {
    refuseOptions('release', options)
    return this.#own.lease.release()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }
}
