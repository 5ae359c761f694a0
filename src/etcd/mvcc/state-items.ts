import { ByteWriter, copyBytes, emptyBytes } from '../../base/util/index.ts'
import type { CatalogEntry } from '../../cluster/catalog/index.ts'
import { catalogKey, decodeCatalogEntry, encodeCatalogRow } from './catalog.ts'
import { decodeLease, encodeLease, type LeaseRecord, leaseKey } from './lease-table.ts'
import { decodeRecord, encodeRecord, type Record, revisionKey, revisionOfKey, subOfKey } from './rows.ts'
import { chunkSize, encodeHead, itemKind, SnapshotDecoder, type SnapshotHead } from './snapshot.ts'

/**
 * The content of a snapshot, one item after the other, for backups in other formats. The head comes first, the changes come in
 * the order of their revisions, and the other items in any order.
 *
 * The responses for clients that retry a request are left out: a restored cluster goes on from an earlier state, in which some of
 * these requests did not happen.
 */
export type StateItem =
  | { readonly kind: 'head'; readonly head: SnapshotHead }
  | { readonly kind: 'lease'; readonly lease: LeaseRecord }
  | { readonly kind: 'change'; readonly revision: number; readonly sub: number; readonly record: Record }
  | { readonly kind: 'catalog'; readonly entry: CatalogEntry }
  | { readonly kind: 'job'; readonly key: Uint8Array; readonly value: Uint8Array }

/** Reads a snapshot. Errors: as `SnapshotDecoder`. */
export class StateItemReader {
  #items: StateItem[] = []
  readonly #decoder = new SnapshotDecoder({
    head: (head) => void this.#items.push({ kind: 'head', head }),
    lease: (key, value) => void this.#items.push({ kind: 'lease', lease: decodeLease(key, value) }),
    session: () => undefined,
    catalog: (key, value) =>
      void this.#items.push({ kind: 'catalog', entry: decodeCatalogEntry(key, value) }),
    job: (key, value) => void this.#items.push({ kind: 'job', key, value }),
    revision: (key, value) => {
      const [revision, sub] = [revisionOfKey(key), subOfKey(key)]
      this.#items.push({ kind: 'change', revision, sub, record: decodeRecord(copyBytes(value)) })
    },
  })

  /** Returns the items that end in this chunk. */
  write(chunk: Uint8Array): readonly StateItem[] {
    this.#items = []
    this.#decoder.write(chunk)
    return this.#items
  }

  /** Throws `data-damaged` if the last item is missing. */
  finish(): void {
    this.#decoder.finish()
  }
}

/** Writes a snapshot that a node can load. */
export function* encodeStateItems(items: Iterable<StateItem>): Generator<Uint8Array, void, void> {
  const out = new ByteWriter(2 * chunkSize)
  let count = 0
  const add = (kind: number, key: Uint8Array, value: Uint8Array): void => {
    count++
    out.u8(kind)
    out.sized(key)
    out.sized(value)
  }
  for (const item of items) {
    switch (item.kind) {
      case 'head':
        add(itemKind.head, emptyBytes, encodeHead(item.head))
        break
      case 'lease':
        add(itemKind.lease, leaseKey(item.lease.id), encodeLease(item.lease))
        break
      case 'change':
        add(itemKind.revision, revisionKey(item.revision, item.sub), encodeRecord(item.record))
        break
      case 'job':
        add(itemKind.job, item.key, item.value)
        break
      case 'catalog': {
        const { name, version, value } = item.entry
        add(itemKind.catalog, catalogKey(name), encodeCatalogRow(version, value))
      }
    }
    if (out.size < chunkSize) continue
    yield* chunksOf(out.copy())
    out.reset()
  }
  const last = new ByteWriter(8)
  last.u53(count)
  add(itemKind.end, emptyBytes, last.copy())
  yield* chunksOf(out.copy())
}

/** Cuts bytes into chunks. One large value can fill several. */
function* chunksOf(bytes: Uint8Array): Generator<Uint8Array, void, void> {
  for (let at = 0; at < bytes.length; at += chunkSize) yield bytes.subarray(at, at + chunkSize)
}
