import { compareBytes, emptyBytes, equalBytes, latin1FromBytes, QuorateError } from '../../base/util/index.ts'
import {
  encodeTxnRequest,
  type KeyValue,
  type RequestOp,
  type WatchResponse,
} from '../../etcd/codec/index.ts'
import type { MemberClient } from '../../sdk/client/index.ts'
import { LeaseCopy } from './lease-copy.ts'
import { hasKeys, type ImportSource, pairsOf, revisionOf } from './source.ts'

const txnPath = '/etcdserverpb.KV/Txn'
/** The default limits of a transaction are 128 operations and 1.5 MiB. */
const operationsMax = 100
const bytesMax = 1024 * 1024
const transactionsAtOnceMax = 8
const deletion = 1

/** A pair of the source; undefined if the source has deleted it. */
interface Change {
  readonly key: Uint8Array
  readonly pair: KeyValue | undefined
}

/**
 * Makes the keys of the target equal to those of the source, and keeps them so. It needs no memory of an earlier run, because it
 * compares both.
 */
export class KeyCopy {
  comparedKeys = 0
  writtenKeys = 0
  /** Everything up to this revision of the source is in the target. */
  revision = 0
  /** True once `follow` has ended because of `stop`. */
  isFinished = false
  readonly #source: ImportSource
  readonly #target: MemberClient
  readonly #leases: LeaseCopy
  /** The last revision to copy. Undefined until `stop` is called. */
  #lastRevision: number | undefined

  constructor(source: ImportSource, target: MemberClient) {
    this.#source = source
    this.#target = target
    this.#leases = new LeaseCopy(source, target)
  }

  /** Throws `flag-invalid` if the target has keys, which a copy would delete. */
  async requireEmptyTarget(): Promise<void> {
    if (!(await hasKeys(this.#target))) return
    const text =
      'the target has keys already. With --continue it gets exactly the keys of the source, and others are deleted'
    throw new QuorateError('flag-invalid', text)
  }

  /** Compares all keys as of one revision of the source, which it returns, and writes the differences. */
  async copyAll(): Promise<number> {
    const revision = await this.#source.revision()
    const wanted = this.#source.pairs(revision)
    const present = pairsOf(this.#target, await revisionOf(this.#target))
    let changes: Change[] = []
    let bytes = 0
    const add = async (change: Change): Promise<void> => {
      changes.push(change)
      bytes += change.key.length + (change.pair?.value.length ?? 0)
      if (changes.length < operationsMax * transactionsAtOnceMax && bytes < bytesMax * transactionsAtOnceMax)
        return
      await this.#write(changes)
      changes = []
      bytes = 0
    }
    let [left, right] = [await wanted.next(), await present.next()]
    while (left.done !== true || right.done !== true) {
      const order =
        left.done === true ? 1 : right.done === true ? -1 : compareBytes(left.value.key, right.value.key)
      if (left.done !== true && order <= 0) {
        const isEqual = order === 0 && right.done !== true && isSamePair(left.value, right.value)
        if (!isEqual) await add({ key: left.value.key, pair: left.value })
        left = await wanted.next()
        this.comparedKeys++
      }
      if (right.done !== true && order >= 0) {
        if (order > 0) await add({ key: right.value.key, pair: undefined })
        right = await present.next()
      }
    }
    await this.#write(changes)
    this.revision = revision
    return revision
  }

  /** Copies every change after `revision` until `stop` is called and the last ones have arrived. */
  async follow(revision: number): Promise<void> {
    if (this.#isOver()) return
    try {
      for await (const response of this.#source.changes(revision)) {
        await this.#take(response)
        if (this.#isOver()) return
      }
    } catch (error) {
      // `stop` has closed the connection, because nothing was left to copy.
      if (!this.#isOver()) throw error
    }
  }

  async #take({ events, canceled, cancelReason, compactRevision }: WatchResponse): Promise<void> {
    if (compactRevision > 0)
      throw new QuorateError('revision-compacted', `revision ${compactRevision} is compacted`)
    if (canceled)
      throw new QuorateError('invalid-argument', `the source has ended the watch: ${cancelReason}`)
    // Only the last change of a key counts: a transaction cannot change it twice.
    const changes = new Map<string, Change>()
    let revision = this.revision
    for (const { type, kv } of events) {
      if (kv === undefined) continue
      changes.set(latin1FromBytes(kv.key), { key: kv.key, pair: type === deletion ? undefined : kv })
      revision = Math.max(revision, kv.modRevision)
    }
    await this.#write([...changes.values()])
    this.revision = revision
  }

  /** Lets `follow` catch up with the source's current revision, and return. */
  stop(): void {
    this.#source.revision().then(
      (revision) => {
        this.#lastRevision = revision
        // Closing the source wakes `follow`, which may otherwise wait for a response that never comes.
        if (this.#isOver()) this.#source.close()
      },
      () => this.#source.close(),
    )
  }

  close(): void {
    this.#leases.close()
  }

  #isOver(): boolean {
    this.isFinished = this.#lastRevision !== undefined && this.revision >= this.#lastRevision
    return this.isFinished
  }

  /** Writes changes of different keys. A transaction has as many as its limits allow. */
  async #write(changes: readonly Change[]): Promise<void> {
    for (const { pair } of changes)
      if (pair !== undefined && pair.lease !== 0n) await this.#leases.ensure(pair.lease)
    let operations: RequestOp[] = []
    let bytes = 0
    const running: Promise<unknown>[] = []
    const send = (): void => {
      if (operations.length === 0) return
      running.push(
        this.#target.call(txnPath, encodeTxnRequest({ compare: [], success: operations, failure: [] })),
      )
      operations = []
      bytes = 0
    }
    for (const change of changes) {
      const size = change.key.length + (change.pair?.value.length ?? 0)
      if (operations.length === operationsMax || bytes + size > bytesMax) send()
      operations.push(operationOf(change, this.#leases))
      bytes += size
    }
    send()
    await Promise.all(running)
    this.writtenKeys += changes.length
  }
}

function operationOf({ key, pair }: Change, leases: LeaseCopy): RequestOp {
  if (pair === undefined) {
    return { kind: 'requestDeleteRange', requestDeleteRange: { key, rangeEnd: emptyBytes, prevKv: false } }
  }
  const lease = leases.has(pair.lease) ? pair.lease : 0n
  const requestPut = { key, value: pair.value, lease, prevKv: false, ignoreValue: false, ignoreLease: false }
  return { kind: 'requestPut', requestPut }
}

function isSamePair(left: KeyValue, right: KeyValue): boolean {
  return left.lease === right.lease && equalBytes(left.value, right.value)
}
