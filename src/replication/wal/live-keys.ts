import type { Disk, Time } from '../../base/io/index.ts'
import { ByteWriter, crc32c, equalBytes, utf8Encode } from '../../base/util/index.ts'
import { scan, writeChunks } from './snapshot-file.ts'

/**
 * The file `live-keys` of a data directory. An orderly stop writes the live keys there, and the next start reads them instead of
 * the whole store. docs/internals/formats/keys.md has every byte.
 *
 *   file:   header chunk* trailer           chunk and trailer as in a snapshot file
 *   header: magic[8] version:u16 0:u16 size:u32 state[size] checksum:u32
 *
 * `state` identifies the state of the store that the keys belong to. So an outdated file need not be removed: its state does not
 * match. Checksums detect a file that a crash damaged.
 */
export interface LiveKeysFile {
  readonly disk: Disk
  readonly time: Time
  readonly path: string
}

const magic = utf8Encode('QUORKEYS')
const version = 1
const stateStart = 16
/**
 * The size of each read and write. It is large, because the node does nothing else meanwhile, and on a busy machine each
 * operation waits for its turn.
 */
const partBytes = 8 * 1024 * 1024

/** Writes the file without a sync: the next start can do without it. For `onWritten` see `writeChunks`. */
export async function writeLiveKeys(
  { disk, time, path }: LiveKeysFile,
  state: Uint8Array,
  chunks: Iterable<Uint8Array>,
  onWritten: () => void,
): Promise<void> {
  await disk.remove(path)
  const file = await disk.open(path, { create: true })
  try {
    await writeChunks(file, encodeHeader(state), chunks, { time, partBytes }, onWritten)
  } finally {
    await file.close()
  }
}

/**
 * Calls `onChunk` for each chunk, whose memory is then reused. Resolves with undefined on success, or with the reason why the
 * chunks are useless: the file is damaged or outdated.
 */
export async function readLiveKeys(
  { disk, path }: LiveKeysFile,
  state: Uint8Array,
  onChunk: (chunk: Uint8Array) => void | Promise<void>,
): Promise<string | undefined> {
  const file = await disk.open(path, { create: false })
  try {
    return (await scan(file, encodeHeader(state), onChunk, partBytes)).damage?.reason
  } finally {
    await file.close()
  }
}

/** Returns true if the header of the file is intact, and names another state than `state`. */
export async function namesOtherState({ disk, path }: LiveKeysFile, state: Uint8Array): Promise<boolean> {
  const expected = encodeHeader(state)
  const found = new Uint8Array(expected.length)
  const file = await disk.open(path, { create: false })
  try {
    await file.read(0, found)
  } finally {
    await file.close()
  }
  const named = found.subarray(stateStart, stateStart + state.length)
  return equalBytes(found, encodeHeader(named)) && !equalBytes(found, expected)
}

function encodeHeader(state: Uint8Array): Uint8Array {
  const writer = new ByteWriter(64 + state.length)
  writer.raw(magic)
  writer.u16(version)
  writer.u16(0)
  writer.u32(state.length)
  writer.raw(state)
  writer.u32(crc32c(writer.view()))
  return writer.copy()
}
