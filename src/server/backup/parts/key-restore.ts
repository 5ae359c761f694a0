import {
  bytesFromLatin1,
  copyBytes,
  emptyBytes,
  equalBytes,
  type LeaseId,
  latin1FromBytes,
  present,
} from '../../../base/util/index.ts'
import {
  type Compare,
  decodeRangeResponse,
  decodeTxnResponse,
  encodeLeaseGrantRequest,
  encodeRangeRequest,
  encodeTxnRequest,
  type KeyValue,
  plainRangeRequest,
  type RequestOp,
  type ResponseOp,
} from '../../../etcd/codec/index.ts'
import { prefixRange, type StateItem } from '../../../etcd/mvcc/index.ts'
import {
  counted,
  type KeyFate,
  type KeySurvey,
  keyFateOf,
  leaseFateOf,
  type PlanOptions,
  planKeys,
  shownName,
} from '../part-plans/index.ts'
import { inParallel, type PartCluster, type PartRestore, packed, persistently } from './part-restore.ts'
import { type Digest, nameUnder, type SavedKey, type SavedKeys } from './saved-keys.ts'

/** Prefixes have a character for each byte. */
interface KeyOptions extends PlanOptions {
  readonly saved: SavedKeys
  readonly prefix: string
  readonly target: string
  readonly digest: Digest
  /** Reads the backup again. */
  withItems(use: (items: Iterable<StateItem>) => Promise<void>): Promise<void>
}

interface Change {
  readonly key: Uint8Array
  /** That which the plan has seen. 0: the key did not exist. */
  readonly modRevision: number
  /** Undefined deletes the key. */
  readonly put: { readonly value: Uint8Array; readonly lease: LeaseId } | undefined
}

/** The default limits of a transaction are 128 operations and 1.5 MiB. */
const transaction = { changesMax: 100, bytesMax: 1024 * 1024, atOnce: 4 }
const page = { firstKeys: 16, keysMax: 1_000, bytes: 4 * 1024 * 1024 }
/** What the quota adds for each put. */
const keyBytes = 256
const shownConflictsMax = 10
const zero = Uint8Array.of(0)

/** Compares the target with the saved keys. Errors: those of the cluster. */
export async function prepareKeys(cluster: PartCluster, options: KeyOptions): Promise<PartRestore> {
  const copy = new KeyRestore(cluster, options)
  return {
    plan: planKeys(await copy.survey(), cluster.rooms.keys),
    run: () => copy.run(),
    progress: () => `${copy.doneCount} of ${counted(copy.plannedCount, 'key')} restored`,
  }
}

/**
 * Each change is a transaction of its own within a larger one, and happens only if its key is as the plan has seen it. So a retry
 * adds no revision, and a write of a client in between stays.
 */
class KeyRestore {
  doneCount = 0
  readonly #cluster: PartCluster
  readonly #options: KeyOptions
  /** The mod revision of each key that changes, by its name after the prefix. */
  readonly #puts = new Map<string, number>()
  readonly #deletions = new Map<string, number>()
  readonly #grants = new Map<LeaseId, Promise<unknown>>()
  #overtakenCount = 0

  constructor(cluster: PartCluster, options: KeyOptions) {
    this.#cluster = cluster
    this.#options = options
  }

  get plannedCount(): number {
    return this.#puts.size + this.#deletions.size
  }

  async survey(): Promise<KeySurvey> {
    const { saved, target, digest } = this.#options
    const nowMs = this.#cluster.time.wallMs()
    const leftOut = { leased: 0, expired: 0 }
    const unseen = new Map<string, SavedKey>()
    for (const [name, key] of saved.keys) {
      const fate = key.lease === 0n ? 'restored' : leaseFateOf(saved.leases.get(key.lease), nowMs)
      if (fate === 'restored') unseen.set(name, key)
      else leftOut[fate]++
    }
    const counts: Record<KeyFate, number> = {
      equal: 0,
      add: 0,
      overwrite: 0,
      delete: 0,
      keep: 0,
      conflict: 0,
    }
    const conflicts: string[] = []
    let bytes = 0
    const decide = (name: string, found: KeyValue | undefined): void => {
      const key = unseen.get(name)
      const fate = keyFateOf(key, found && { digest: digest(found.value), lease: found.lease }, this.#options)
      unseen.delete(name)
      counts[fate]++
      if (fate === 'conflict' && conflicts.length < shownConflictsMax)
        conflicts.push(shownName(target + name))
      if (fate === 'delete') this.#deletions.set(name, found?.modRevision ?? 0)
      if (fate !== 'add' && fate !== 'overwrite') return
      this.#puts.set(name, found?.modRevision ?? 0)
      bytes += keyBytes + target.length + name.length + (key?.valueBytes ?? 0)
    }
    for await (const found of this.#targetKeys())
      decide(latin1FromBytes(found.key).slice(target.length), found)
    for (const name of unseen.keys()) decide(name, undefined)
    return { target: shownName(target), leftOut, counts, conflicts, bytes }
  }

  async run(): Promise<string> {
    await this.#options.withItems((items) =>
      inParallel(
        packed(this.#changes(items), sizeOfChange, transaction.bytesMax),
        transaction.atOnce,
        (changes) => this.#write(changes),
      ),
    )
    const overtaken = `; ${counted(this.#overtakenCount, 'key')} that clients have changed meanwhile stay as they are`
    return `restored ${counted(this.doneCount - this.#overtakenCount, 'key')}${this.#overtakenCount > 0 ? overtaken : ''}`
  }

  async *#targetKeys(): AsyncGenerator<KeyValue, void, void> {
    const first = bytesFromLatin1(this.#options.target)
    const { end } = prefixRange(first)
    let limit = page.firstKeys
    for (let key: Uint8Array | undefined = first.length > 0 ? first : zero; key !== undefined; ) {
      const request = encodeRangeRequest({ ...plainRangeRequest, key, rangeEnd: end ?? zero, limit })
      const { kvs, more } = decodeRangeResponse(await this.#call('/etcdserverpb.KV/Range', request))
      yield* kvs
      const last = kvs.at(-1)
      key = more && last !== undefined ? bytesFromLatin1(`${latin1FromBytes(last.key)}\0`) : undefined
      const bytes = kvs.reduce((sum, pair) => sum + pair.key.length + pair.value.length, 1)
      limit = Math.min(Math.max(1, Math.floor((kvs.length * page.bytes) / bytes)), page.keysMax)
    }
  }

  *#changes(items: Iterable<StateItem>): Iterable<Change> {
    const { saved, prefix, target } = this.#options
    for (const item of items) {
      const name = nameUnder(prefix, item)
      if (item.kind !== 'change' || name === undefined) continue
      const [key, modRevision] = [saved.keys.get(name), this.#puts.get(name)]
      if (modRevision === undefined || key?.revision !== item.revision) continue
      // The reader may use the memory of the value again.
      yield {
        key: bytesFromLatin1(target + name),
        modRevision,
        put: { value: copyBytes(item.record.value), lease: key.lease },
      }
    }
    for (const [name, modRevision] of this.#deletions)
      yield { key: bytesFromLatin1(target + name), modRevision, put: undefined }
  }

  async #write(changes: readonly Change[]): Promise<void> {
    const { time } = this.#cluster
    const isLive = ({ put }: Change): boolean => this.#deadlineOf(put?.lease ?? 0n) > time.wallMs()
    const live = changes.filter(isLive)
    await Promise.all(live.map(({ put }) => put?.lease && this.#grant(put.lease)))
    const request = encodeTxnRequest({ compare: [], success: live.map(guarded), failure: [] })
    try {
      const { responses } = decodeTxnResponse(await this.#call('/etcdserverpb.KV/Txn', request))
      this.#overtakenCount += live.filter((change, at) => isOvertaken(change, responses[at])).length
      this.doneCount += live.length
    } catch (error) {
      // A lease has ended on the way.
      if (live.every(isLive)) throw error
      await this.#write(live)
    }
  }

  #deadlineOf(lease: LeaseId): number {
    if (lease === 0n) return Number.POSITIVE_INFINITY
    return present(this.#options.saved.leases.get(lease)?.deadlineMs, 'a restored lease has a deadline')
  }

  /** The lease keeps its id, so an earlier run has granted the same one. In the saved cluster it usually still exists. */
  #grant(id: LeaseId): Promise<unknown> {
    const { time } = this.#cluster
    const attempt = (): Promise<unknown> => {
      const ttl = Math.max(1, Math.ceil((this.#deadlineOf(id) - time.wallMs()) / 1_000))
      const request = encodeLeaseGrantRequest({ id, ttl })
      return this.#cluster.call('/etcdserverpb.Lease/LeaseGrant', request, ['quorate-deadline', 'true'])
    }
    const granting =
      this.#grants.get(id) ??
      persistently(time, attempt).catch((error: unknown) => {
        if (!String(error).includes('etcdserver: lease already exists')) throw error
      })
    this.#grants.set(id, granting)
    return granting
  }

  #call(path: string, request: Uint8Array): Promise<Uint8Array> {
    return persistently(this.#cluster.time, () => this.#cluster.call(path, request))
  }
}

/** No change counts for less than its share of a full transaction. */
function sizeOfChange({ key, put }: Change): number {
  return Math.max(3 * key.length + (put?.value.length ?? 0), transaction.bytesMax / transaction.changesMax)
}

function guarded({ key, modRevision, put }: Change): RequestOp {
  const unset = { version: 0, createRevision: 0, value: emptyBytes, lease: 0n, rangeEnd: emptyBytes }
  const isEqualMod = { result: 0, target: 2 }
  const compare: Compare = { ...unset, ...isEqualMod, key, modRevision }
  const write: RequestOp =
    put === undefined
      ? { kind: 'requestDeleteRange', requestDeleteRange: { key, rangeEnd: emptyBytes, prevKv: false } }
      : {
          kind: 'requestPut',
          requestPut: { key, ...put, prevKv: false, ignoreValue: false, ignoreLease: false },
        }
  const read: RequestOp = { kind: 'requestRange', requestRange: { ...plainRangeRequest, key } }
  return { kind: 'requestTxn', requestTxn: { compare: [compare], success: [write], failure: [read] } }
}

/** False also if an earlier attempt has made the change. */
function isOvertaken({ put }: Change, response: ResponseOp | undefined): boolean {
  const [read] =
    response?.kind === 'responseTxn' && !response.responseTxn.succeeded ? response.responseTxn.responses : []
  if (read?.kind !== 'responseRange') return false
  const [found] = read.responseRange.kvs
  return found === undefined || put === undefined ? found !== put : !equalBytes(found.value, put.value)
}
