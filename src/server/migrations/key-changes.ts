import { type Entropy, randomU64, type Time } from '../../base/io/index.ts'
import {
  emptyBytes,
  finish,
  keyAfter,
  type LeaseId,
  present,
  QuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'
import {
  type Applied,
  type Compare,
  type ConsistentCoreReads,
  currentAccessVersion,
  encodeCommand,
  type KeyValue,
  type PutOperation,
  plainRange,
  prefixRange,
  type RangeOperation,
  type TransactionOperation,
} from '../../etcd/mvcc/index.ts'
import type { Group } from '../../replication/groups/index.ts'

const keysPerPage = 500
const timeoutMs = 7_000
/** The end of a lease deletes all its keys in one entry, so it gets only so many. */
const keysPerLease = 10_000
/** A lease gets new keys for this long, and lasts this much longer than their TTL. So no key expires early. */
const leaseUseSeconds = 3_600

type Core = Pick<ConsistentCoreReads, 'range' | 'catalog' | 'leaseTimes'>

/** Reads keys of this replica, and collects a transaction that holds only if none of them has changed. */
export class KeyChanges {
  readonly #core: Core
  readonly #read = new Map<string, KeyValue | undefined>()
  readonly #written = new Map<string, Uint8Array>()

  constructor(core: Core) {
    this.#core = core
  }

  get writeCount(): number {
    return this.#written.size
  }

  /** Returns what was put before, or else what is stored. Error: `leader-changed` while a snapshot replaces the keys. */
  get(key: string): Uint8Array | undefined {
    const read = (): KeyValue | undefined =>
      rangeOf(this.#core, plainRange({ key: utf8Encode(key), rangeEnd: emptyBytes }))[0]
    return this.#written.get(key) ?? this.#read.getOrInsertComputed(key, read)?.value
  }

  put(key: string, value: Uint8Array): void {
    this.#written.set(key, value)
  }

  /** Returns the transaction, or undefined if no key was read or written. */
  transaction(lease: LeaseId = 0n): TransactionOperation | undefined {
    if (this.#read.size + this.#written.size === 0) return undefined
    const compare = Array.from(this.#read, ([key, pair]): Compare => {
      const operands = { number: pair?.modRevision ?? 0, value: emptyBytes, lease: 0n }
      return { key: utf8Encode(key), rangeEnd: emptyBytes, target: 'mod', result: 'equal', ...operands }
    })
    const success = Array.from(this.#written, ([key, value]): PutOperation => {
      return {
        kind: 'put',
        key: utf8Encode(key),
        value,
        lease,
        previous: false,
        ignoreValue: false,
        ignoreLease: false,
      }
    })
    return { kind: 'transaction', compare, success, failure: [] }
  }
}

/** Returns the first keys with a prefix that come after the key `after`. */
export function keysUnder(
  core: Core,
  prefix: string,
  after?: Uint8Array,
  limit: number = keysPerPage,
): Uint8Array[] {
  const first = utf8Encode(prefix)
  const interval = {
    key: after === undefined ? first : keyAfter(after),
    rangeEnd: present(prefixRange(first).end, 'text'),
  }
  return rangeOf(core, { ...plainRange(interval), limit, keysOnly: true }).map(({ key }) => key)
}

/** Yields the keys with a prefix that are text, in pages. Other work has a turn between two pages. */
export async function* pagesOfKeys(
  core: Core,
  time: Time,
  prefix: string,
  signal: AbortSignal,
): AsyncGenerator<string[], void> {
  for (let after: Uint8Array | undefined; ; await time.yieldBulkTurn()) {
    signal.throwIfAborted()
    const keys = keysUnder(core, prefix, after)
    yield keys.flatMap((key) => utf8Decode(key) ?? [])
    if (keys.length < keysPerPage) return
    after = keys.at(-1)
  }
}

function rangeOf(core: Core, operation: RangeOperation): readonly KeyValue[] {
  const result = finish(core.range(operation))
  if (result.kind === 'refused') throw new QuorateError(result.code, result.detail)
  return result.pairs
}

interface LeaseNode {
  readonly group: Pick<Group<Applied>, 'propose'>
  readonly core: Core
  readonly time: Time
  readonly entropy: Entropy
}

/** Gives keys a time to live, with few leases. */
export class SharedLeases {
  readonly #node: LeaseNode
  readonly #ttlSeconds: number
  #last: { readonly id: LeaseId; readonly untilMs: number; keyCount: number } | undefined

  constructor(node: LeaseNode, ttlSeconds: number) {
    this.#node = node
    this.#ttlSeconds = ttlSeconds + leaseUseSeconds
  }

  /** Resolves with a lease for this many more keys. Errors: those of a proposal. */
  async leaseFor(keyCount: number): Promise<LeaseId> {
    const { group, core, time, entropy } = this.#node
    const [last, nowMs] = [this.#last, time.monotonicMs()]
    // A client may have revoked it.
    if (
      last !== undefined &&
      nowMs < last.untilMs &&
      last.keyCount < keysPerLease &&
      core.leaseTimes(last.id, nowMs)
    ) {
      last.keyCount += keyCount
      return last.id
    }
    const id = (randomU64(entropy) >> 1n) | 1n
    const write = { kind: 'leaseGrant', id, ttlSeconds: this.#ttlSeconds, hasDeadline: true } as const
    const command = encodeCommand({
      session: undefined,
      accessVersion: currentAccessVersion(core.catalog),
      write,
    })
    const { result } = (await group.propose(command, { timeoutMs })).result
    if (result.kind === 'refused') throw new QuorateError(result.code, result.detail)
    this.#last = { id, untilMs: nowMs + 1_000 * leaseUseSeconds, keyCount }
    return id
  }
}
