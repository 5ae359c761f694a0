// A piece is `sized head | frames`, and its head is checked JSON.
import type { ObjectStore } from '../../../base/io/index.ts'
import {
  ByteReader,
  ByteWriter,
  concatBytes,
  crc32c,
  isQuorateError,
  type JsonShape,
  QuorateError,
  utf8Decode,
} from '../../../base/util/index.ts'
import type { Cursor, Replay } from '../increments/index.ts'
import { decodeChecked, encodeChecked } from './checked-json.ts'
import { encrypted, type Objects } from './encryption.ts'
import type { TimelineLink } from './store-index.ts'
import { downloadWhole } from './stored-directory.ts'

/** What the last piece of an increment says about it. */
export interface Commit {
  /** Random. The cluster notes it before the piece is written, and so recognizes its timeline. */
  readonly mark: string
  /** It has the writes that were acknowledged before `beganMs`, and none that was sent after `endedMs`. */
  readonly beganMs: number
  readonly endedMs: number
  /** Of all increments up to this one. */
  readonly totalBytes: number
  readonly cursor: Cursor
}

interface PieceHead {
  /** Pieces count from 1, without gaps. */
  readonly number: number
  /** The first piece of its increment. */
  readonly first: number
  /** The last piece of the increment before, or 0. The pieces between these two belong to failed attempts. */
  readonly previous: number
  readonly commit?: Commit | undefined
}

export interface TimelineEnd {
  /** The last piece, and the last one with a commit. 0 if there is none. */
  readonly last: number
  readonly committed: number
  readonly commit: Commit | undefined
}

interface Piece extends PieceHead {
  readonly frames: Uint8Array
}

const timelinePrefix = 'timeline/'
/** A piece ends with the part that fills it. */
export const pieceBytes: number = 32 * 1024 * 1024
const pieceBytesMax = 8 * pieceBytes
const pieceFormat = 1
const pieceForm = /^timeline\/(\d{12})$/
const headShape: JsonShape = { format: 'number' }
/** Each of them can be full. */
const prefetchedMax = 4
/** The frames of an increment wait there for its commit. */
const pendingSeries = 'pending'

/** The log of increments. Errors of all methods: those of the store, `data-damaged`, `format-unsupported`. */
export class Timeline {
  readonly url: string
  readonly #store: ObjectStore
  readonly #objects: Objects

  constructor(store: ObjectStore, secret: Uint8Array | undefined) {
    this.url = store.url
    this.#store = store
    this.#objects = encrypted(createOnly(store), secret)
  }

  /** Error `data-locked`: another writer has taken this number. */
  async write(head: PieceHead, frames: readonly Uint8Array[]): Promise<void> {
    const start = new ByteWriter()
    start.sized(encodeChecked({ format: pieceFormat, ...head, checksum: checksumOf(frames) }))
    const upload = this.#objects.upload(keyOf(head.number))
    for (const bytes of [start.view(), ...frames]) await upload.write(bytes)
    await upload.finish()
  }

  /** `link` is that of the newest base. `hasGap`: a piece that continues this base is missing. */
  async end(link: TimelineLink | undefined): Promise<TimelineEnd & { readonly hasGap: boolean }> {
    const { last, hasGap } = await this.#list(link)
    if (last === 0) return { last, committed: 0, commit: undefined, hasGap }
    const { previous, commit } = await this.#read(last)
    if (commit !== undefined) return { last, committed: last, commit, hasGap }
    return {
      last,
      committed: previous,
      commit: previous === 0 ? undefined : (await this.#read(previous)).commit,
      hasGap,
    }
  }

  /** Adds the increments of a base that had ended by `atMs`. Returns the last of them, and whether it is the newest of all. */
  async replay(
    link: TimelineLink,
    atMs: number,
    replay: Replay,
  ): Promise<{ readonly commit: Commit; readonly isNewest: boolean }> {
    const { spool } = replay
    let reached: { readonly number: number; readonly commit: Commit } | undefined
    for await (const { number, first, previous, commit, frames } of this.#pieces(link)) {
      if (number === first) spool.clear(pendingSeries)
      if (commit === undefined) {
        spool.append(pendingSeries, frames)
        continue
      }
      if (first < link.first || previous !== (reached?.number ?? previous))
        throw this.#damaged(number, 'it does not continue the piece before')
      if (reached !== undefined && number > link.exact && commit.endedMs > atMs)
        return { commit: reached.commit, isNewest: false }
      for (const earlier of spool.read(pendingSeries)) replay.add(earlier)
      replay.add(frames)
      reached = { number, commit }
      // The next piece may be damaged.
      if (number >= link.exact && commit.endedMs >= atMs) return { commit, isNewest: false }
    }
    if (reached === undefined || reached.number < link.exact)
      throw this.#damaged(link.exact, 'it ends no increment')
    return { commit: reached.commit, isNewest: true }
  }

  async *keysBefore(number: number): AsyncGenerator<string, void, void> {
    for await (const key of this.#store.list(timelinePrefix)) {
      if (key >= keyOf(number)) return
      if (pieceForm.test(key)) yield key
    }
  }

  async #list(link: TimelineLink | undefined): Promise<{ readonly last: number; readonly hasGap: boolean }> {
    const { first = 1, exact = 0 } = link ?? {}
    let [last, count] = [exact, 0]
    for await (const key of this.#store.list(timelinePrefix, keyOf(first - 1))) {
      const number = pieceForm.exec(key)?.[1]
      if (number === undefined) continue
      last = Math.max(last, Number(number))
      count++
    }
    return { last, hasGap: first + count <= last }
  }

  /** Most pieces are small, so it reads more of them ahead while they are. An error says how far a restore can go. */
  async *#pieces(link: TimelineLink): AsyncGenerator<Piece, void, void> {
    const { last } = await this.#list(link)
    const reads: Promise<Piece>[] = []
    let [next, aheadCount, advice] = [link.first, 1, '']
    for (;;) {
      while (next <= last && reads.length < aheadCount) {
        const read = this.#read(next++)
        read.catch(() => undefined)
        reads.push(read)
      }
      const piece = await reads.shift()?.catch((error: unknown) => {
        throw isQuorateError(error, 'data-damaged')
          ? new QuorateError(error.code, error.message + advice)
          : error
      })
      if (piece === undefined) return
      aheadCount = Math.min(aheadCount + 1, prefetchedMax, Math.ceil(pieceBytes / piece.frames.length))
      if (piece.commit && piece.number >= link.exact)
        advice = `. The backup is whole up to --at ${new Date(piece.commit.endedMs).toJSON()}`
      yield piece
    }
  }

  async #read(number: number): Promise<Piece> {
    const path = `${this.url}/${keyOf(number)}`
    const reader = new ByteReader(await downloadWhole(this.#objects, keyOf(number), pieceBytesMax))
    try {
      const head = decodeChecked<PieceHead & { format: number; checksum: number }>(
        utf8Decode(reader.sized()) ?? '',
        headShape,
        path,
      )
      if (head.format !== pieceFormat)
        throw new QuorateError('format-unsupported', `${path} was saved by a later version of Quorate`)
      const frames = reader.raw(reader.remaining)
      if (head.number === number && head.checksum === checksumOf([frames])) return { ...head, frames }
    } catch (error) {
      if (!isQuorateError(error, 'frame-malformed')) throw error
    }
    throw this.#damaged(number, 'it does not match its name and checksum')
  }

  #damaged(number: number, problem: string): QuorateError {
    return new QuorateError('data-damaged', `${this.url}/${keyOf(number)} is damaged: ${problem}`)
  }
}

/** An upload is one request, and fails with `data-locked` if the object exists. */
function createOnly(store: ObjectStore): Objects {
  return {
    url: store.url,
    download: (key) => store.download(key),
    upload(key) {
      const chunks: Uint8Array[] = []
      return {
        write: async (bytes) => void chunks.push(bytes),
        async finish() {
          const bytes = concatBytes(chunks.splice(0))
          if (await store.putIf(key, bytes, undefined)) return
          const found = await store.get(key, pieceBytesMax)
          if (found === undefined || Buffer.compare(found.bytes, bytes) !== 0)
            throw new QuorateError('data-locked', `another node has written ${store.url}/${key} first`)
        },
        abort: async () => undefined,
      }
    },
  }
}

function keyOf(number: number): string {
  return timelinePrefix + String(number).padStart(12, '0')
}

function checksumOf(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((checksum, chunk) => crc32c(chunk, checksum), 0)
}
