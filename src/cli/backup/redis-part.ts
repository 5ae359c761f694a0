/** The part of a backup with the Redis data. Shape: `(u32 size | update*)*`. */
import { createHash } from 'node:crypto'
import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { QuorateError } from '../../base/util/index.ts'
import { decodeRedisBackupResponse, encodeRedisBackupRequest } from '../../etcd/codec/index.ts'
import { hasListOrStream, type RedisSummary } from '../../redis-leaderless/backup/index.ts'
import type { MemberClient } from '../../sdk/client/index.ts'
import { Progress } from '../shared/output.ts'

export interface RedisPart extends RedisSummary {
  /** Of the file, in hex. */
  readonly sha256: string
  readonly bytes: number
  readonly hasListsOrStreams: boolean
}

const sizeBytes = 4
/** The size limit of a snapshot chunk. */
const pieceBytesMax = 16 * 1024 * 1024

/** Resolves when the file is durable. Errors: `frame-malformed`, and those of the client. */
export async function saveRedis(client: Pick<MemberClient, 'responses'>, path: string): Promise<RedisPart> {
  const hash = createHash('sha256')
  let [bytes, hasListsOrStreams, summary] = [0, false, '']
  const file = await open(path, 'w', 0o600)
  const progress = new Progress(() => progressText(bytes, 'received'))
  try {
    for await (const message of client.responses('/quorate.Backup/Redis', encodeRedisBackupRequest({}))) {
      const { updates, ...last } = decodeRedisBackupResponse(message)
      summary = last.summary
      if (updates.length === 0) continue
      if (hasListOrStream(updates)) hasListsOrStreams = true
      const piece = Buffer.allocUnsafe(sizeBytes + updates.length)
      piece.writeUInt32LE(updates.length)
      piece.set(updates, sizeBytes)
      hash.update(piece)
      await file.appendFile(piece)
      bytes += piece.length
    }
    await file.sync()
  } finally {
    progress.end()
    await file.close()
  }
  if (summary === '') throw new QuorateError('frame-malformed', 'the Redis data that was received has no end')
  const { keyCount, absentMembers }: RedisSummary = JSON.parse(summary)
  return { sha256: hash.digest('hex'), bytes, keyCount, absentMembers, hasListsOrStreams }
}

/** Reads the whole file. Error: `data-damaged`. */
export function checkRedis(path: string, part: RedisPart): void {
  const pieces = readRedis(path, part, 'checked')
  while (pieces.next().done !== true);
}

/** Yields the pieces of the file. They are verified only at its end. `done` labels the progress. Error: `data-damaged`. */
export function* readRedis(path: string, part: RedisPart, done: string): Generator<Uint8Array, void, void> {
  const damaged = new QuorateError(
    'data-damaged',
    `${path} does not match the manifest: it is damaged or incomplete`,
  )
  const hash = createHash('sha256')
  const descriptor = openSync(path, 'r')
  let position = 0
  const read = (count: number): Buffer => {
    if (count > pieceBytesMax) throw damaged
    const bytes = Buffer.alloc(count)
    for (let at = 0; at < count; ) {
      const size = readSync(descriptor, bytes, at, count - at, position + at)
      if (size === 0) throw damaged
      at += size
    }
    position += count
    hash.update(bytes)
    return bytes
  }
  const progress = new Progress(() => progressText(position, done))
  try {
    if (fstatSync(descriptor).size !== part.bytes) throw damaged
    while (position < part.bytes) {
      yield read(read(sizeBytes).readUInt32LE())
      progress.tick()
    }
    if (hash.digest('hex') !== part.sha256) throw damaged
  } finally {
    progress.end()
    closeSync(descriptor)
  }
}

function progressText(bytes: number, done: string): string {
  return `${(bytes / 1e6).toFixed(0)} MB of Redis data ${done}`
}
