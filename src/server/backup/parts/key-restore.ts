import {
  bytesFromLatin1,
  copyBytes,
  equalBytes,
  type LeaseId,
  latin1FromBytes,
  present,
} from '../../../base/util/index.ts'
import {
  decodeRangeResponse,
  encodeLeaseGrantRequest,
  encodeRangeRequest,
  type KeyValue,
  plainRangeRequest,
  type RangeRequest,
  type RangeResponse,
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
  resumptionOf,
  shownName,
} from '../part-plans/index.ts'
import {
  callKeys,
  deleteOf,
  foundIn,
  ifUnchanged,
  isMarkerKey,
  type KeyMarker,
  KeyProgress,
  putOf,
  readOf,
} from './key-progress.ts'
import { type PartCluster, type PartRestore, packed, persistently } from './part-restore.ts'
import { type Digest, nameUnder, type SavedKey, type SavedKeys, sourceOf } from './saved-keys.ts'

/** Prefixes have a character for each byte. */
export interface KeyOptions extends PlanOptions {
  readonly saved: SavedKeys
  readonly savedAt: string
  readonly prefix: string
  readonly target: string
  readonly digest: Digest
  /** Reads the backup again. */
  withItems(use: (items: Iterable<StateItem>) => Promise<void>): Promise<void>
}

interface Change {
  readonly key: Uint8Array
  /** The mod revision that the plan has seen. 0: the key did not exist. */
  readonly modRevision: number
  /** The position among the saved keys. Deletions come last and have none: their condition makes them safe to repeat. */
  readonly position: number | undefined
  /** Undefined deletes the key. */
  readonly put: { readonly value: Uint8Array; readonly lease: LeaseId } | undefined
}

/** The default limits of a transaction are 128 operations and 1.5 MiB. */
const transaction = { changesMax: 100, bytesMax: 1024 * 1024 }
const page = { firstKeys: 16, keysMax: 1_000, bytes: 4 * 1024 * 1024 }
/** What the quota adds for each put. */
const keyBytes = 256
const shownConflictsMax = 10
const zero = Uint8Array.of(0)

/** Compares the target with the saved keys. Errors: those of the cluster. */
export async function prepareKeys(cluster: PartCluster, options: KeyOptions): Promise<PartRestore> {
  const progress = await KeyProgress.read(cluster, options.target)
  const copy = new KeyRestore(cluster, options, progress)
  return {
    plan: planKeys(await copy.survey(), cluster.rooms.keys),
    run: () => copy.run(),
    removeMarker: () => progress.remove(),
    progress: () => `${copy.doneCount} of ${counted(copy.plannedCount, 'key')} restored`,
  }
}

/**
 * Each change is a transaction of its own within a larger one, and happens only if its key is as the plan has seen it. So a write
 * of a client in between stays. A later run reads the target at the revision of the first run, and leaves out what is delivered.
 */
class KeyRestore {
  doneCount = 0
  readonly #cluster: PartCluster
  readonly #options: KeyOptions
  readonly #progress: KeyProgress
  /** The marker that this run continues or will create. */
  readonly #marker: KeyMarker
  readonly #isContinued: boolean
  /**
   * The keys to write, by their names without the prefix. Each has the mod revision that the cluster had for it at planning (0 if
   * it was missing), and its position among the saved keys.
   */
  readonly #puts = new Map<string, { readonly modRevision: number; readonly position: number }>()
  /** The keys to delete, with their mod revisions at planning. */
  readonly #deletions = new Map<string, number>()
  readonly #grants = new Map<LeaseId, Promise<unknown>>()
  #overtakenCount = 0
  #isCompacted = false

  constructor(cluster: PartCluster, options: KeyOptions, progress: KeyProgress) {
    const { saved, savedAt, digest, onConflict } = options
    const source = sourceOf(saved, digest)
    const continued =
      resumptionOf(progress.marker, { source, savedAt, onConflict }) === 'continue'
        ? progress.marker
        : undefined
    this.#cluster = cluster
    this.#options = options
    this.#progress = progress
    this.#isContinued = continued !== undefined
    this.#marker = continued ?? {
      source,
      savedAt,
      begunMs: cluster.time.wallMs(),
      replaces: onConflict === 'replace',
      revision: progress.revision,
      position: 0,
    }
  }

  get plannedCount(): number {
    return this.#puts.size + this.#deletions.size
  }

  async survey(): Promise<KeySurvey> {
    const { saved, savedAt, target, digest, onConflict } = this.#options
    const nowMs = this.#cluster.time.wallMs()
    const leftOut = { leased: 0, expired: 0 }
    const unseen = new Map<string, SavedKey & { readonly position: number }>()
    const delivered = new Set<string>()
    let position = 0
    for (const [name, key] of saved.keys) {
      const fate = key.lease === 0n ? 'restored' : leaseFateOf(saved.leases.get(key.lease), nowMs)
      if (++position <= this.#marker.position) delivered.add(name)
      else if (fate === 'restored') unseen.set(name, { ...key, position })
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
      const isNewer = (found?.modRevision ?? 0) > this.#marker.revision
      const facts = found && { digest: digest(found.value), lease: found.lease }
      const fate = keyFateOf(key, facts, { onConflict: isNewer ? 'keep' : onConflict })
      unseen.delete(name)
      counts[fate]++
      if (fate === 'conflict' && conflicts.length < shownConflictsMax)
        conflicts.push(shownName(target + name))
      if (fate === 'delete') this.#deletions.set(name, found?.modRevision ?? 0)
      if (key === undefined || (fate !== 'add' && fate !== 'overwrite')) return
      this.#puts.set(name, { modRevision: found?.modRevision ?? 0, position: key.position })
      bytes += keyBytes + target.length + name.length + key.valueBytes
    }
    for await (const found of this.#targetKeys()) {
      const key = latin1FromBytes(found.key)
      if (!isMarkerKey(key) && !delivered.has(key.slice(target.length)))
        decide(key.slice(target.length), found)
    }
    for (const name of unseen.keys()) decide(name, undefined)
    return {
      source: this.#marker.source,
      savedAt,
      onConflict,
      target: shownName(target),
      marker: this.#progress.marker,
      markerKey: shownName(this.#progress.key),
      nowMs,
      isCompacted: this.#isCompacted,
      leftOut,
      counts,
      conflicts,
      bytes,
    }
  }

  async run(): Promise<string> {
    if (!this.#isContinued) await this.#progress.begin(this.#marker)
    await this.#options.withItems(async (items) => {
      for (const changes of packed(this.#changes(items), sizeOfChange, transaction.bytesMax))
        await this.#write(changes)
    })
    const overtaken = `; ${counted(this.#overtakenCount, 'key')} that clients have changed meanwhile stay as they are`
    return `restored ${counted(this.doneCount - this.#overtakenCount, 'key')}${this.#overtakenCount > 0 ? overtaken : ''}`
  }

  async *#targetKeys(): AsyncGenerator<KeyValue, void, void> {
    const first = bytesFromLatin1(this.#options.target)
    const { end } = prefixRange(first)
    let limit = page.firstKeys
    for (let key: Uint8Array | undefined = first.length > 0 ? first : zero; key !== undefined;) {
      const { kvs, more } = await this.#readPage({ ...plainRangeRequest, key, rangeEnd: end ?? zero, limit })
      yield* kvs
      const last = kvs.at(-1)
      key = more && last !== undefined ? bytesFromLatin1(`${latin1FromBytes(last.key)}\0`) : undefined
      const bytes = kvs.reduce((sum, pair) => sum + pair.key.length + pair.value.length, 1)
      limit = Math.min(Math.max(1, Math.floor((kvs.length * page.bytes) / bytes)), page.keysMax)
    }
  }

  /** Reads at the revision of the first plan, or at the newest one if that is compacted. */
  async #readPage(range: RangeRequest): Promise<RangeResponse> {
    const request = encodeRangeRequest({ ...range, revision: this.#isCompacted ? 0 : this.#marker.revision })
    try {
      return decodeRangeResponse(await callKeys(this.#cluster, 'Range', request))
    } catch (error) {
      if (this.#isCompacted || !String(error).includes('required revision has been compacted')) throw error
      this.#isCompacted = true
      return await this.#readPage(range)
    }
  }

  *#changes(items: Iterable<StateItem>): Iterable<Change> {
    const { saved, prefix, target } = this.#options
    for (const item of items) {
      const name = nameUnder(prefix, item)
      if (item.kind !== 'change' || name === undefined) continue
      const [key, planned] = [saved.keys.get(name), this.#puts.get(name)]
      if (planned === undefined || key?.revision !== item.revision) continue
      // The value is copied, because the reader may reuse its memory.
      yield {
        key: bytesFromLatin1(target + name),
        ...planned,
        put: { value: copyBytes(item.record.value), lease: key.lease },
      }
    }
    for (const [name, modRevision] of this.#deletions)
      yield { key: bytesFromLatin1(target + name), modRevision, position: undefined, put: undefined }
  }

  async #write(changes: readonly Change[]): Promise<void> {
    const { time } = this.#cluster
    const isLive = ({ put }: Change): boolean => this.#deadlineOf(put?.lease ?? 0n) > time.wallMs()
    const live = changes.filter(isLive)
    await Promise.all(live.map(({ put }) => put?.lease && this.#grant(put.lease)))
    let rest: readonly Change[]
    try {
      rest = await this.#commit(live)
    } catch (error) {
      // If a lease has expired during the request, the changes are tried again without its keys.
      if (live.every(isLive)) throw error
      rest = live
    }
    if (rest.length > 0) await this.#write(rest)
  }

  /** Returns the changes that must be sent again, because an earlier request has moved the marker, but not past them. */
  async #commit(changes: readonly Change[]): Promise<readonly Change[]> {
    const storedPosition = (): number => this.#progress.marker?.position ?? 0
    const isDelivered = ({ position }: Change): boolean =>
      position !== undefined && position <= storedPosition()
    const open = changes.filter((change) => !isDelivered(change))
    this.doneCount += changes.length - open.length
    const last = open.at(-1)
    if (last === undefined) return []
    const next = { ...this.#marker, position: last.position ?? this.#options.saved.keys.size }
    const reads = open.map(({ key }) => readOf(key))
    const { succeeded, responses } = await this.#progress.advance(next, open.map(guarded), reads)
    const isMade = (change: Change): boolean => succeeded || isDelivered(change)
    this.#overtakenCount += open.filter(
      (change, at) => isMade(change) && isOvertaken(change, responses[at]),
    ).length
    this.doneCount += open.filter(isMade).length
    return open.filter((change) => !isMade(change))
  }

  #deadlineOf(lease: LeaseId): number {
    if (lease === 0n) return Number.POSITIVE_INFINITY
    return present(this.#options.saved.leases.get(lease)?.deadlineMs, 'a restored lease has a deadline')
  }

  /** Grants a lease under its saved id. It may exist already: from an earlier run, or because this is the saved cluster. */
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
}

/** Returns the size for packing. Its lower bound keeps a transaction within `changesMax` changes. */
function sizeOfChange({ key, put }: Change): number {
  return Math.max(4 * key.length + (put?.value.length ?? 0), transaction.bytesMax / transaction.changesMax)
}

function guarded({ key, modRevision, put }: Change): RequestOp {
  const write = put === undefined ? deleteOf(key) : putOf(key, put)
  return { kind: 'requestTxn', requestTxn: ifUnchanged(key, modRevision, [write], [readOf(key)]) }
}

/**
 * Whether a client's write has prevented the change. `response` is that of `guarded`, or of a read. False if an earlier attempt
 * has made the change.
 */
function isOvertaken({ put }: Change, response: ResponseOp | undefined): boolean {
  if (response?.kind === 'responseTxn' && response.responseTxn.succeeded) return false
  const found = foundIn(response?.kind === 'responseTxn' ? response.responseTxn.responses[0] : response)
  return found === undefined || put === undefined ? found !== put : !equalBytes(found.value, put.value)
}
