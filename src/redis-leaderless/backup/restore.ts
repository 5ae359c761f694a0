import { ByteReader } from '../../base/util/index.ts'
import { hasValue, readUpdate } from '../../redis/crdt/index.ts'
import { localGroupFirst } from '../../replication/groups/index.ts'
import { snapshotHead } from '../store/index.ts'

/** The log of a restored node begins after this entry. */
const position = { index: 1, term: 1 } as const

/** The initial snapshot of a node in a new cluster. Its clock learns the timestamps from the updates. */
export function restoredRedisGroup(pieces: Iterable<Uint8Array>): {
  readonly group: number
  readonly index: number
  readonly term: number
  readonly chunks: Iterable<Uint8Array>
} {
  return { group: localGroupFirst, ...position, chunks: chunksOf(pieces) }
}

function* chunksOf(pieces: Iterable<Uint8Array>): Generator<Uint8Array, void, void> {
  yield snapshotHead({ ...position, mark: 0 })
  yield* pieces
}

/**
 * Whether a piece has a list or a stream, which only a cluster of one node can write. Decodes the whole piece. Error:
 * `frame-malformed`.
 */
export function hasListOrStream(piece: Uint8Array): boolean {
  let isFound = false
  for (const reader = new ByteReader(piece); reader.remaining > 0;) {
    const { part, register } = readUpdate(reader)
    isFound ||= (part === 'list' || part === 'stream') && hasValue(register)
  }
  return isFound
}
