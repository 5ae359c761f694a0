import { ByteReader, ByteWriter, QuorateError, utf8Encode } from '../../base/util/index.ts'
import type { Compaction } from './compaction.ts'
import type { KeySpace } from './key-space.ts'
import type { Tables } from './tables.ts'

/**
 * The only row of `meta`: the applied index and other numbers of the state. It is part of every batch, together with
 * the changes up to that index. So a crash leaves a consistent state that knows its position in the log.
 */
export const metaKey: Uint8Array = utf8Encode('state')
/** Format version of the store. An older store is rebuilt from snapshot and log, whose formats do not depend on it. */
const stateVersion = 3

export interface AppliedPosition {
  index: number
  term: number
  /** True during the installation of a snapshot. The state is then incomplete and useless after a crash. */
  isRestoring: boolean
}

export function encodeMeta(
  applied: AppliedPosition,
  keys: KeySpace,
  tables: Tables,
  compaction: Compaction,
): Uint8Array {
  const writer = new ByteWriter(128)
  writer.u8(stateVersion)
  writer.u8(applied.isRestoring || keys.deferred.count > 0 ? 1 : 0)
  writer.u53(applied.index)
  writer.u53(applied.term)
  writer.u32(keys.digest)
  writer.u53(keys.revision)
  writeRevision(writer, keys.compactRevision)
  writer.u32(keys.layers.nextLayer)
  writer.u32(tables.contentHash)
  writer.u53(tables.rowCount)
  writeRevision(writer, compaction.finishedRevision)
  return writer.copy()
}

/** Writes a revision, or -1 for "never". */
export function writeRevision(writer: ByteWriter, revision: number): void {
  writer.u53(revision + 1)
}

export function readRevision(reader: ByteReader): number {
  return reader.u53() - 1
}

/** Loads the meta row. Errors: `format-unsupported`; `data-damaged` for an incomplete state, which the caller rebuilds. */
export function decodeMeta(
  bytes: Uint8Array,
  applied: AppliedPosition,
  keys: KeySpace,
  tables: Tables,
  compaction: Compaction,
): void {
  const reader = new ByteReader(bytes)
  const version = reader.u8()
  if (version !== stateVersion) {
    throw new QuorateError(
      'format-unsupported',
      `the state has version ${version}, supported is ${stateVersion}`,
    )
  }
  if (reader.u8() !== 0) {
    throw new QuorateError(
      'data-damaged',
      'the state is incomplete: the installation of a snapshot or a large deletion was interrupted',
    )
  }
  applied.index = reader.u53()
  applied.term = reader.u53()
  keys.digest = reader.u32()
  keys.revision = reader.u53()
  keys.compactRevision = readRevision(reader)
  keys.layers.nextLayer = reader.u32()
  tables.contentHash = reader.u32()
  tables.rowCount = reader.u53()
  compaction.finishedRevision = readRevision(reader)
  reader.finish('the meta row')
}
