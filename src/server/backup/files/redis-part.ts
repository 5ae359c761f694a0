/**
 * The parts of a backup with the Redis data. Both files have the shape `(u32 size | piece)*`. In the file `redis`, a piece is
 * some updates of the always-writable database. In `consistent`, it is a chunk of a snapshot of the consistent databases.
 */
import { createHash } from 'node:crypto'
import { statSync } from 'node:fs'
import type { Disk, DiskFile } from '../../../base/io/index.ts'
import { Progress } from '../../../base/terminal/index.ts'
import { QuorateError } from '../../../base/util/index.ts'
import { hasListOrStream } from '../../../redis-leaderless/backup/index.ts'
import type { BackupMessage, BackupSummary, ImageSummary } from '../../redis/index.ts'
import { frameOf, headOf, readPieces } from './piece-file.ts'

interface PieceFile {
  /** In hex. */
  readonly sha256: string
  readonly bytes: number
}

export interface RedisParts {
  readonly redis: PieceFile & Omit<BackupSummary, 'image'> & { readonly hasListsOrStreams: boolean }
  /** Absent if the cluster has never used a consistent database. */
  readonly consistent?: PieceFile & ImageSummary
}

export interface RedisPaths {
  readonly redis: string
  readonly consistent: string
}

/** The size limit of a snapshot chunk. */
const pieceBytesMax = 16 * 1024 * 1024

/** Resolves when the files are durable. Errors: `frame-malformed`, and those of the source and the disk. */
export async function saveRedis(
  messages: AsyncIterable<BackupMessage> | Iterable<BackupMessage>,
  disk: Disk,
  paths: RedisPaths,
): Promise<RedisParts> {
  const [updates, image] = [new PieceWriter(disk, paths.redis), new PieceWriter(disk, paths.consistent)]
  const progress = new Progress(() => progressText(updates.bytes + image.bytes, 'received'))
  let [hasListsOrStreams, text] = [false, '']
  try {
    for await (const response of messages) {
      text = response.summary
      hasListsOrStreams ||= hasListOrStream(response.updates)
      if (response.updates.length > 0) await updates.add(response.updates)
      if (response.image.length > 0) await image.add(response.image)
    }
    if (text === '') throw new QuorateError('frame-malformed', 'the Redis data that was received has no end')
    const { image: ofImage, ...summary }: BackupSummary = JSON.parse(text)
    return {
      redis: { ...(await updates.finish()), ...summary, hasListsOrStreams },
      ...(ofImage && { consistent: { ...(await image.finish()), ...ofImage } }),
    }
  } finally {
    progress.end()
    await Promise.all([updates.close(), image.close()])
  }
}

/** Writes a file of pieces and hashes it. The file is created on first use. */
class PieceWriter {
  bytes = 0
  readonly #disk: Disk
  readonly #path: string
  readonly #hash = createHash('sha256')
  #file: DiskFile | undefined

  constructor(disk: Disk, path: string) {
    this.#disk = disk
    this.#path = path
  }

  async add(piece: Uint8Array): Promise<void> {
    const frame = frameOf(piece)
    this.#hash.update(frame)
    await (await this.#open()).write(this.bytes, [frame])
    this.bytes += frame.length
  }

  async finish(): Promise<PieceFile> {
    await (await this.#open()).sync()
    return { sha256: this.#hash.digest('hex'), bytes: this.bytes }
  }

  async close(): Promise<void> {
    await this.#file?.close()
  }

  async #open(): Promise<DiskFile> {
    if (this.#file === undefined) {
      // An interrupted save may have left it.
      await this.#disk.remove(this.#path)
      this.#file = await this.#disk.open(this.#path, { create: true })
    }
    return this.#file
  }
}

/** Reads the whole file. Error: `data-damaged`. */
export function checkRedis(path: string, part: PieceFile): void {
  const pieces = readRedis(path, part, 'checked')
  while (pieces.next().done !== true);
}

/** Yields the pieces of the file. They are verified only at its end. `done` labels the progress. Error: `data-damaged`. */
export function* readRedis(path: string, part: PieceFile, done: string): Generator<Uint8Array, void, void> {
  const damaged = new QuorateError(
    'data-damaged',
    `${path} does not match the manifest: it is damaged or incomplete`,
  )
  if (statSync(path).size !== part.bytes) throw damaged
  const hash = createHash('sha256')
  let readBytes = 0
  const progress = new Progress(() => progressText(readBytes, done))
  try {
    for (const piece of readPieces(path, { bytes: part.bytes, pieceBytesMax, damaged })) {
      hash.update(headOf(piece)).update(piece)
      readBytes += piece.length
      yield piece
      progress.tick()
    }
    if (hash.digest('hex') !== part.sha256) throw damaged
  } finally {
    progress.end()
  }
}

function progressText(bytes: number, done: string): string {
  return `${(bytes / 1e6).toFixed(0)} MB of Redis data ${done}`
}
