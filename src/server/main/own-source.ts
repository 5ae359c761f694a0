import { createHash } from 'node:crypto'
import { ByteQueue, concatBytes } from '../../base/util/index.ts'
import { encodeRows } from '../../kafka/backup/index.ts'
import type { ClusterSource } from '../backup/files/index.ts'
import type { WiredNode } from '../wiring/index.ts'
import { downloadOf } from './snapshot-download.ts'

const partBytes = 256 * 1024
const openMsMax = 30_000

/** What the backup services send to a client, for this member's own saves. So these need no user, certificate or port. */
export function ownSource(wired: WiredNode, signal: AbortSignal): ClusterSource {
  return {
    keys: () => keysOf(wired, signal),
    open: (offline) => rowsOf(wired, offline),
    read: (...range) => recordsOf(wired, ...range),
    redis: (offline) => wired.backUpRedis(true, offline),
  }
}

async function* keysOf(wired: WiredNode, signal: AbortSignal): AsyncGenerator<Uint8Array, void, void> {
  const download = await downloadOf(wired, () => !signal.aborted)
  try {
    const hash = createHash('sha256')
    for (let position = 0; position < download.sizeBytes; position += partBytes) {
      const part = await download.read(position, Math.min(partBytes, download.sizeBytes - position))
      hash.update(part)
      yield part
    }
    yield hash.digest()
  } finally {
    download.close()
  }
}

async function* rowsOf(
  { broker }: WiredNode,
  offline: readonly number[] | undefined,
): AsyncGenerator<Uint8Array, void, void> {
  const { rows, close } = await broker.backups.open(openMsMax, { offline })
  try {
    const lines = new ByteQueue()
    for (const line of encodeRows(rows)) {
      lines.push(line)
      while (lines.length > partBytes) yield lines.take(partBytes)
    }
    // The reader stops after the last line, so the generator waits here, and the topics stay open while it reads the records.
    yield lines.take(partBytes)
  } finally {
    close()
  }
}

async function* recordsOf(
  { broker }: WiredNode,
  partition: string,
  first: number,
  end: number,
): ReturnType<ClusterSource['read']> {
  for (let offset = first; offset < end;) {
    const part = await broker.backups.read(partition, { offset, end, bytesMax: partBytes })
    if (part === undefined) return
    offset = part.next
    yield { batches: concatBytes(part.batches), start: part.start, complete: offset >= end }
  }
}
