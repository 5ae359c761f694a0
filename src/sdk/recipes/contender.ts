import { concatBytes, isQuorateError, QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { KeyValue, TransactionResult } from '../../etcd/mvcc/index.ts'
import type { CompareInput, Key, OperationInput, RangeInput, WatchOptions } from '../api/index.ts'
import { bytes as readBytes } from '../arguments/index.ts'
import { type CoordinationEnvironment, persist, Wait } from './environment.ts'
import { KeptLease } from './kept-lease.ts'
import { invalid } from './options.ts'

/**
 * Locks and elections are lines of contenders, as in etcd: each contender is a key "NAME/LEASE" with its lease in hexadecimal.
 * The one that was created first is the owner. The others wait, and each watches only the one before it.
 *
 * A contender whose value is `sharedValue` shares the lock with others like it, and waits only for those that do not. For etcd's
 * clients it is an owner like any other.
 */
export interface Contender {
  readonly lease: KeptLease
  /** "NAME/", which all keys of the line begin with. */
  readonly prefix: Uint8Array
  readonly key: Uint8Array
  /** The order of the contender in the line, and its fencing token. */
  readonly createRevision: number
}

export interface ContendOptions {
  readonly ttlSeconds: number
  readonly waitMs: number
  readonly signal: AbortSignal | undefined
  /** True if the contender wants a shared lock. Its value cannot tell: a candidate of an election may also have `sharedValue`. */
  readonly isShared?: boolean
  /** The prefix of the key that `proceed` gives the lease in place of its key in the line. */
  readonly movesTo?: Uint8Array
}

/** What `proceed` gets when its contender has become the first of the line. */
export interface Turn {
  readonly own: Contender
  readonly signal: AbortSignal
  /** Starts the deadline `waitMs`. `proceed` must call it before it waits for other programs. */
  waiting(): void
}

export const sharedValue = 'shared'
const slash = 0x2f
/** If a read finds only keys that do not count as contenders, it is repeated with a limit this many times as high. */
const limitGrowth = 16

/**
 * Adds a contender to the line, and resolves with it when it is the owner. `proceed` may then exchange its key for another key of
 * the same lease. After a failure, no key is left.
 */
export async function becomeOwner(
  environment: CoordinationEnvironment,
  name: Key,
  value: Key,
  { ttlSeconds, waitMs, signal, isShared = false, movesTo }: ContendOptions,
  proceed = async ({ own }: Turn): Promise<Contender> => own,
): Promise<Contender> {
  const prefix = linePrefix(name)
  const wait = new Wait(environment.time, signal)
  let lease: KeptLease | undefined
  try {
    lease = await KeptLease.open(environment, ttlSeconds, wait.signal)
    wait.endWith(lease.signal)
    const waiting = (): void => wait.endAfter(waitMs, 'others had it')
    const first = await enter(environment, lease, { prefix, value, movesTo }, wait.signal)
    if (!first.isFirst) await waitForTurn(environment, first, isShared, { signal: wait.signal, waiting })
    const own = await proceed({ own: first, signal: wait.signal, waiting })
    lease.guard(own.key, own.createRevision)
    // The program may have been paused since the response was sent.
    if (!lease.isAlive) throw lease.signal.reason
    return own
  } catch (error) {
    await lease?.release()
    throw error
  } finally {
    wait.done()
  }
}

/** Returns "NAME/", the prefix of all keys of the line. */
export function linePrefix(name: Key): Uint8Array {
  const bytes = readBytes(name, 'the name')
  if (bytes.length === 0) throw invalid('the name is empty')
  return concatBytes([bytes, utf8Encode('/')])
}

/** Selects the key with the prefix that was created first. */
export function oldestIn(prefix: Uint8Array): RangeInput {
  return { kind: 'range', key: prefix, prefix: true, limit: 1, sortTarget: 'create', sortOrder: 'ascend' }
}

/** False for other keys below the name: those without a lease, and those of a longer name such as NAME/daily. */
function isContender(prefix: Uint8Array, { key, lease }: KeyValue): boolean {
  return lease !== 0n && !key.includes(slash, prefix.length)
}

/** Returns the contender that was created first, and the revision of the read. */
export async function readOwner(
  { store }: CoordinationEnvironment,
  prefix: Uint8Array,
  signal?: AbortSignal,
): Promise<{ readonly owner: KeyValue | undefined; readonly revision: number }> {
  for (let limit = 1; ; limit *= limitGrowth) {
    const result = await store.transaction({ success: [{ ...oldestIn(prefix), limit }] }, { signal })
    const pairs = pairsOf(result, 0)
    const owner = pairs.find((pair) => isContender(prefix, pair))
    if (owner !== undefined || pairs.length < limit) return { owner, revision: result.revision }
  }
}

/** Returns a condition that holds while the contender's key exists. An owner stays the owner until its key is deleted. */
export function isInLine({ key, createRevision }: Pick<Contender, 'key' | 'createRevision'>): CompareInput {
  return { key, target: 'create', number: createRevision }
}

/** Adds the lease to the line. It is idempotent, because no other lease has this key. */
async function enter(
  environment: CoordinationEnvironment,
  lease: KeptLease,
  {
    prefix,
    value,
    movesTo,
  }: { readonly prefix: Uint8Array; readonly value: Key; readonly movesTo: Uint8Array | undefined },
  signal: AbortSignal,
): Promise<Contender & { readonly isFirst: boolean }> {
  const key = lease.keyIn(prefix)
  const findOwner = oldestIn(prefix)
  const compare: CompareInput[] = [{ key, target: 'create' }]
  // An attempt that timed out may be applied after `moveTo`. Its key would then block the line until the lease ends.
  if (movesTo !== undefined)
    compare.push({ key: movesTo, prefix: true, target: 'lease', result: 'notEqual', lease: lease.id })
  const result = await persist(environment, signal, () =>
    environment.store.transaction(
      {
        compare,
        success: [{ kind: 'put', key, value, lease: lease.id }, findOwner],
        failure: [{ kind: 'range', key }, findOwner],
      },
      { signal },
    ),
  )
  const createRevision = result.succeeded ? result.revision : pairsOf(result, 0)[0]?.createRevision
  const [owner] = pairsOf(result, 1)
  if (createRevision === undefined || owner === undefined) throw goneError()
  return { lease, prefix, key, createRevision, isFirst: owner.createRevision === createRevision }
}

export function goneError(): QuorateError {
  return new QuorateError('lease-not-found', 'its key was deleted by somebody else, or its lease has ended')
}

async function waitForTurn(
  environment: CoordinationEnvironment,
  own: Contender,
  isShared: boolean,
  { signal, waiting }: Omit<Turn, 'own'>,
): Promise<void> {
  const earlier: RangeInput = {
    ...oldestIn(own.prefix),
    sortOrder: 'descend',
    createRevisionMax: own.createRevision - 1,
  }
  const isInTheWay = (pair: KeyValue): boolean =>
    isContender(own.prefix, pair) && !(isShared && utf8Decode(pair.value) === sharedValue)
  for (let limit = 1; ;) {
    const result = await persist(environment, signal, () =>
      environment.store.transaction(
        { compare: [isInLine(own)], success: [{ ...earlier, limit }] },
        { signal },
      ),
    )
    if (!result.succeeded) throw goneError()
    const pairs = pairsOf(result, 0)
    const previous = pairs.find(isInTheWay)
    if (previous !== undefined) {
      waiting()
      await untilChanged(environment, { key: previous.key, fromRevision: result.revision + 1, signal })
    } else if (pairs.length < limit) return
    else limit *= limitGrowth
  }
}

/** Resolves when the key is deleted, when a key of a range changes, or when a compaction hides whether that happened. */
export async function untilChanged(
  environment: CoordinationEnvironment,
  { key, ...options }: { readonly key: Uint8Array } & WatchOptions & { readonly signal: AbortSignal },
): Promise<void> {
  const isRange = options.prefix === true || options.rangeEnd !== undefined
  await persist(environment, options.signal, async () => {
    try {
      for await (const { kind } of environment.store.watch(key, options))
        if (kind === 'delete' || isRange) return
    } catch (error) {
      // The next read shows what has happened since.
      if (!isQuorateError(error, 'revision-compacted')) throw error
    }
  })
}

export function pairsOf({ results }: TransactionResult, i: number): readonly KeyValue[] {
  const result = results[i]
  return result?.kind === 'range' ? result.pairs : []
}

/**
 * Takes a contender out of its line and gives its lease the key `to`, with other changes, if the conditions hold. Returns
 * undefined if they do not. It is idempotent, because no other lease makes this key.
 */
export async function moveTo(
  environment: CoordinationEnvironment,
  { own, signal }: Turn,
  to: Uint8Array,
  also: { readonly compare?: readonly CompareInput[]; readonly success?: readonly OperationInput[] } = {},
): Promise<Contender | undefined> {
  const { compare = [], success = [] } = also
  const lease = own.lease.id
  const result = await persist(environment, signal, () =>
    environment.store.transaction(
      {
        compare: [isInLine(own), ...compare],
        success: [
          { kind: 'deleteRange', key: own.key },
          { kind: 'put', key: to, value: '', lease },
          ...success,
        ],
        failure: [{ kind: 'range', key: to }],
      },
      { signal },
    ),
  )
  const existing = pairsOf(result, 0).find((pair) => pair.lease === lease)
  const createRevision = result.succeeded ? result.revision : existing?.createRevision
  return createRevision === undefined ? undefined : { ...own, key: to, createRevision }
}
