import { randomU64 } from '../../base/io/index.ts'
import { concatBytes, equalBytes, QuorateError, utf8Encode } from '../../base/util/index.ts'
import { checkOptions, type Key, type RangeInput, refuseOptions } from '../api/index.ts'
import { jsonText } from '../arguments/index.ts'
import {
  becomeOwner,
  type Contender,
  goneError,
  isInLine,
  linePrefix,
  moveTo,
  oldestIn,
  pairsOf,
  type Turn,
  untilChanged,
} from './contender.ts'
import { type CoordinationEnvironment, persist } from './environment.ts'
import { type Lock, type LockOptions, Ownership } from './lock.ts'
import { ttlSecondsDefault, waitMsOf } from './options.ts'
import { jsonOf } from './values.ts'

const jobsAdvice = 'for delays and retries, use jobs() in place of queue()'

/** Work for several programs. Items are taken in the order in which they were added. */
export interface Queue<Item> {
  add(item: Item): Promise<void>
  /** Waits for an unclaimed item. By default it waits without a limit. */
  take(options?: Omit<LockOptions, 'shared'>): Promise<QueueJob<Item>>
}

/** An item that this program has taken. If it is released or lost before `done`, another program gets it. */
export interface QueueJob<Item> extends Lock {
  readonly item: Item
  /** How many times the item has been taken, including this time. */
  readonly attempt: number
  /** Removes the item from the queue. Error `lease-not-found`: it was lost, and another program may have it. */
  done(): Promise<void>
}

/**
 * An item is the key NAME/items/ID, and its worker holds NAME/claims/ID with a lease. Idle workers stand in the line NAME/line/,
 * and only the first may make a claim. So no two compete for the same item.
 */
export function openQueue<Item>(
  environment: CoordinationEnvironment,
  name: Key,
  options?: unknown,
): Queue<Item> {
  refuseOptions('queue', options, jobsAdvice)
  const prefix = linePrefix(name)
  const part = (text: string): Uint8Array => concatBytes([prefix, utf8Encode(text)])
  const keys: Keys = { claims: part('claims/'), items: part('items/'), itemsEnd: part('items0') }
  return {
    async add(item, options?: unknown) {
      refuseOptions('queue.add', options, jobsAdvice)
      const key = concatBytes([keys.items, utf8Encode(randomU64(environment.entropy).toString(16))])
      // Not retried after a lost response: a worker may have finished the item by then.
      await environment.store.put(key, jsonText(item, 'queue.add: the item'))
    },
    async take(options = {}) {
      checkOptions('take', options, ['ttlSeconds', 'waitMs', 'signal'])
      const { ttlSeconds = ttlSecondsDefault, signal } = options
      const waitMs = waitMsOf('take', options.waitMs, Number.POSITIVE_INFINITY)
      let taken: Uint8Array | undefined
      const claimNext = async (turn: Turn): Promise<Contender> => {
        for (;;) {
          const item = await nextItem(environment, keys, turn)
          const claim = concatBytes([keys.claims, item.subarray(keys.items.length)])
          // The put changes nothing but the version of the item, which counts the attempts.
          const moved = await moveTo(environment, turn, claim, {
            compare: [
              { key: item, target: 'version', result: 'greater' },
              { key: claim, target: 'version' },
            ],
            success: [{ kind: 'put', key: item, ignoreValue: true }],
          })
          taken = item
          if (moved !== undefined) return moved
        }
      }
      const contend = { ttlSeconds, waitMs, signal, movesTo: keys.claims }
      const own = await becomeOwner(environment, part('line'), '', contend, claimNext)
      try {
        const pair = taken === undefined ? undefined : await environment.store.get(taken)
        if (pair === undefined) throw goneError()
        return new Job<Item>(environment, own, pair.key, jsonOf<Item>(pair), pair.version - 1)
      } catch (error) {
        await own.lease.release()
        throw error
      }
    },
  }
}

interface Keys {
  readonly claims: Uint8Array
  readonly items: Uint8Array
  /** The end of the range with all claims and items. */
  readonly itemsEnd: Uint8Array
}

/** Waits for an item without a claim, and returns its key. */
async function nextItem(
  environment: CoordinationEnvironment,
  { claims, items, itemsEnd }: Keys,
  { own, signal, waiting }: Turn,
): Promise<Uint8Array> {
  const read = (range: RangeInput): ReturnType<typeof environment.store.transaction> =>
    persist(environment, signal, () =>
      environment.store.transaction(
        { compare: [isInLine(own)], success: [{ ...range, keysOnly: true }] },
        { signal },
      ),
    )
  for (;;) {
    const claimed = await read({ kind: 'range', key: claims, prefix: true })
    const ids = pairsOf(claimed, 0).map(({ key }) => key.subarray(claims.length))
    // Only this program can add a claim now. So if any item is free, one of the oldest `ids.length + 1` items is.
    const waitingItems = await read({ ...oldestIn(items), limit: ids.length + 1 })
    if (!claimed.succeeded || !waitingItems.succeeded) throw goneError()
    const free = pairsOf(waitingItems, 0).find(
      ({ key }) => !ids.some((id) => equalBytes(id, key.subarray(items.length))),
    )
    if (free !== undefined) return free.key
    waiting()
    await untilChanged(environment, {
      key: claims,
      rangeEnd: itemsEnd,
      fromRevision: claimed.revision + 1,
      signal,
    })
  }
}

class Job<Item> extends Ownership implements QueueJob<Item> {
  readonly item: Item
  readonly attempt: number
  readonly #environment: CoordinationEnvironment
  readonly #key: Uint8Array

  constructor(
    environment: CoordinationEnvironment,
    own: Contender,
    key: Uint8Array,
    item: Item,
    attempt: number,
  ) {
    super(environment, own)
    this.#environment = environment
    this.#key = key
    this.item = item
    this.attempt = attempt
  }

  async done(options?: unknown): Promise<void> {
    refuseOptions('done', options)
    const { succeeded } = await this.#environment.store.transaction({
      compare: [this.condition],
      success: [{ kind: 'deleteRange', key: this.#key }],
    })
    await this.release()
    if (!succeeded)
      throw new QuorateError('lease-not-found', 'this item was lost; another program may have it')
  }
}
