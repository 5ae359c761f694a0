// Tracks what a restore has delivered under a prefix, in a marker key that changes in the same transaction as the keys.
import { bytesFromLatin1, emptyBytes, latin1FromBytes, QuorateError } from '../../../base/util/index.ts'
import {
  decodeRangeResponse,
  decodeTxnResponse,
  encodeRangeRequest,
  encodeTxnRequest,
  type KeyValue,
  plainRangeRequest,
  type RequestOp,
  type ResponseOp,
  type TxnRequest,
} from '../../../etcd/codec/index.ts'
import { lostProgressText, shownName, type UnfinishedRestore } from '../part-plans/index.ts'
import { type PartCluster, persistently } from './part-restore.ts'

export interface KeyMarker extends UnfinishedRestore {
  /** The revision at which the first run read the target. */
  readonly revision: number
  /** The last saved key that is delivered, or needs no write. A position counts the saved keys from 1. */
  readonly position: number
}

const markerName = 'quorate-restore:unfinished'

/** Errors of all methods: those of the cluster, and `conflict` if the progress is lost. */
export class KeyProgress {
  /** The name of the marker key, with a character for each byte. */
  readonly key: string
  /** The marker as it was last read. */
  marker: KeyMarker | undefined
  /** The revision of the cluster when the marker was first read. */
  revision = 0
  readonly #cluster: PartCluster
  #modRevision = 0

  /**
   * Finds the marker. Readers of the target would take it for one of their keys, so it is outside the prefix if the user may
   * write there.
   */
  static async read(cluster: PartCluster, target: string): Promise<KeyProgress> {
    const inside = await new KeyProgress(cluster, target + markerName).#load()
    if (inside.marker !== undefined) return inside
    try {
      const outside = await new KeyProgress(cluster, `${markerName}:${target}`).#load()
      // Tests the write permission: without a condition the failure branch never runs, but it is checked.
      if (outside.marker === undefined)
        await outside.#transact({
          compare: [],
          success: [],
          failure: [deleteOf(bytesFromLatin1(outside.key))],
        })
      return outside
    } catch (error) {
      if (String(error).includes('etcdserver: permission denied')) return inside
      throw error
    }
  }

  private constructor(cluster: PartCluster, key: string) {
    this.#cluster = cluster
    this.key = key
  }

  /** Stores a new marker. It replaces the marker that the plan has seen, or one that has no progress yet. */
  async begin(marker: KeyMarker): Promise<void> {
    while (!(await this.#replace(marker, [], [])).succeeded)
      if ((this.marker?.position ?? 0) > 0)
        throw new QuorateError('conflict', 'another restore has begun under the prefix')
  }

  /**
   * Runs `writes` and stores the position, if the marker is as last seen. So a repeated or late request does nothing. Otherwise
   * it runs `reads`, and `marker` tells how far an earlier request has come.
   */
  async advance(
    next: KeyMarker,
    writes: readonly RequestOp[],
    reads: readonly RequestOp[],
  ): Promise<{ succeeded: boolean; responses: readonly ResponseOp[] }> {
    const result = await this.#replace(next, writes, reads)
    if (this.marker?.begunMs === next.begunMs) return result
    throw new QuorateError('conflict', lostProgressText(shownName(this.key)))
  }

  async remove(): Promise<void> {
    const key = bytesFromLatin1(this.key)
    const { begunMs } = this.marker ?? {}
    while (this.marker !== undefined && this.marker.begunMs === begunMs) {
      const { responses } = await this.#transact(
        ifUnchanged(key, this.#modRevision, [deleteOf(key)], [readOf(key)]),
      )
      this.#note(foundIn(responses[0]))
    }
  }

  async #replace(next: KeyMarker, writes: readonly RequestOp[], reads: readonly RequestOp[]) {
    const key = bytesFromLatin1(this.key)
    const put = putOf(key, { value: bytesFromLatin1(JSON.stringify(next)), lease: 0n })
    const request = ifUnchanged(
      key,
      this.#modRevision,
      [...writes, put, readOf(key)],
      [...reads, readOf(key)],
    )
    const { succeeded, responses } = await this.#transact(request)
    this.#note(foundIn(responses.at(-1)))
    return { succeeded, responses }
  }

  async #load(): Promise<this> {
    const request = encodeRangeRequest({ ...plainRangeRequest, key: bytesFromLatin1(this.key) })
    const { header, kvs } = decodeRangeResponse(await callKeys(this.#cluster, 'Range', request))
    this.revision = header?.revision ?? 0
    this.#note(kvs[0])
    return this
  }

  #note(found: KeyValue | undefined): void {
    this.#modRevision = found?.modRevision ?? 0
    try {
      this.marker = found && JSON.parse(latin1FromBytes(found.value))
    } catch {
      throw new QuorateError(
        'conflict',
        `a client has overwritten ${shownName(this.key)}, the progress of a restore: delete it`,
      )
    }
  }

  async #transact(request: TxnRequest) {
    return decodeTxnResponse(await callKeys(this.#cluster, 'Txn', encodeTxnRequest(request)))
  }
}

/** Whether the key is the marker of any restore, also of one whose prefix lies within this one. */
export function isMarkerKey(key: string): boolean {
  return key.endsWith(markerName) || key.startsWith(`${markerName}:`)
}

export function callKeys(
  cluster: PartCluster,
  method: 'Range' | 'Txn',
  request: Uint8Array,
): Promise<Uint8Array> {
  return persistently(cluster.time, () => cluster.call(`/etcdserverpb.KV/${method}`, request))
}

/** Returns a transaction that runs `success` if the key has this mod revision. 0 means that the key does not exist. */
export function ifUnchanged(
  key: Uint8Array,
  modRevision: number,
  success: readonly RequestOp[],
  failure: readonly RequestOp[],
): TxnRequest {
  const unset = { version: 0, createRevision: 0, value: emptyBytes, lease: 0n, rangeEnd: emptyBytes }
  const isEqualMod = { result: 0, target: 2 }
  return { compare: [{ ...unset, ...isEqualMod, key, modRevision }], success, failure }
}

export function putOf(
  key: Uint8Array,
  put: { readonly value: Uint8Array; readonly lease: bigint },
): RequestOp {
  return {
    kind: 'requestPut',
    requestPut: { key, ...put, prevKv: false, ignoreValue: false, ignoreLease: false },
  }
}

export function deleteOf(key: Uint8Array): RequestOp {
  return { kind: 'requestDeleteRange', requestDeleteRange: { key, rangeEnd: emptyBytes, prevKv: false } }
}

export function readOf(key: Uint8Array): RequestOp {
  return { kind: 'requestRange', requestRange: { ...plainRangeRequest, key } }
}

export function foundIn(response: ResponseOp | undefined): KeyValue | undefined {
  return response?.kind === 'responseRange' ? response.responseRange.kvs[0] : undefined
}
