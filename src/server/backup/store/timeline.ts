// The timeline stores increments in numbered objects, its pieces. A piece is `sized head | frames`; the head is checked JSON.
import type { ListedObject, ObjectStore } from '../../../base/io/index.ts'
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
import { type Cursor, pendingSeries, type Replay } from '../increments/index.ts'
import { decodeChecked, encodeChecked } from './checked-json.ts'
import { type Stamp, wrongPiecesMax } from './clock-steps.ts'
import { encrypted, type Objects, storedBytesOf } from './encryption.ts'
import type { TimelineLink } from './store-index.ts'
import { downloadWhole } from './stored-directory.ts'

/** What the last piece of an increment says about it. */
export interface Commit {
  /** The id of the increment. The cluster records it before the piece is written, and so recognizes its own timeline. */
  readonly mark: string
  /** The increment has the writes that were acknowledged before `beganMs`, and none that was sent after `endedMs`. */
  readonly beganMs: number
  readonly endedMs: number
  /** See `Stamp`. */
  readonly stepMs?: number | undefined
  /** The size of all increments up to this one. */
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

export interface Replayed {
  /** The commit of the last replayed increment, with corrected times. */
  readonly commit: Commit
  /** Whether the timeline has no later increment. */
  readonly isNewest: boolean
}

interface Piece extends PieceHead {
  readonly frames: Uint8Array
}

interface LostPiece {
  readonly number: number
  readonly problem: string
}

export const timelinePrefix = 'timeline/'
/** The target size of a piece. A piece can be larger, because it ends only after a whole part of the increment. */
export const pieceBytes: number = 32 * 1024 * 1024
const pieceBytesMax = 8 * pieceBytes
const pieceFormat = 1
const pieceForm = /^timeline\/(\d{12})$/
const headShape: JsonShape = { format: 'number' }
/** How many pieces are read ahead at most. They are few, because each can be full. */
const prefetchedMax = 4
/** One frame of the encryption. It has the head of a piece, unless there are thousands of partitions. */
const startBytes = 64 * 1024
const prefetchedHeadsMax = 16
/** After more lost pieces than this, a writer begins anew with a base. */
const searchedPiecesMax = 1_000

/** The log of increments. Errors of all methods: those of the store, `data-damaged`, `format-unsupported`. */
export class Timeline {
  readonly url: string
  /** The sizes of the pieces written through this object, by key. `ReadBack` reads and clears the map. */
  readonly writtenBytes: Map<string, number> = new Map()
  readonly #secret: Uint8Array | undefined
  readonly #store: ObjectStore
  readonly #objects: Objects
  /** A view of the store that downloads little more than `startBytes` of each piece. */
  readonly #starts: Objects

  constructor(store: ObjectStore, secret: Uint8Array | undefined) {
    this.url = store.url
    this.#secret = secret
    this.#store = store
    this.#objects = encrypted(createOnly(store), secret)
    const range = { start: 0, end: startBytes + 1024 }
    this.#starts = encrypted({ ...createOnly(store), download: (key) => store.download(key, range) }, secret)
  }

  /** Error `data-locked`: another writer has taken this number. */
  async write(head: PieceHead, frames: readonly Uint8Array[]): Promise<void> {
    const start = new ByteWriter()
    start.sized(encodeChecked({ format: pieceFormat, ...head, checksum: checksumOf(frames) }))
    const upload = this.#objects.upload(keyOf(head.number))
    const parts = [start.view(), ...frames]
    for (const part of parts) await upload.write(part)
    await upload.finish()
    const bytes = parts.reduce((sum, { length }) => sum + length, 0)
    this.writtenBytes.set(keyOf(head.number), storedBytesOf(bytes, this.#secret))
  }

  /**
   * Finds the end of the timeline. `link` is that of the newest base. If `damage` is set, the last increment is lost, and the
   * commit is that of an earlier one.
   */
  async end(link: TimelineLink | undefined): Promise<TimelineEnd & { readonly damage?: string }> {
    const last = await this.#last(link)
    try {
      return await this.#endAt(last)
    } catch (error) {
      if (!isQuorateError(error, 'data-damaged')) throw error
      return { last, ...(await this.#lastWholeCommit(last)), damage: error.message }
    }
  }

  /** The commit of the last increment. Undefined if its head cannot be read. */
  async newest(link: TimelineLink | undefined): Promise<Commit | undefined> {
    return await this.#commitUpTo(await this.#last(link))
  }

  /**
   * Returns for each base the last increment that a replay reaches, before a piece is missing or the next base takes over.
   * Undefined if there is none, or its head cannot be read. It reads only a few heads, so it does not notice other damage.
   */
  async reaches(links: readonly TimelineLink[]): Promise<readonly (Commit | undefined)[]> {
    const numbers = await Array.fromAsync(this.#numbersFrom(links[0]?.first ?? 1))
    const stored = new Set(numbers)
    const reachOf = async ({ first, exact }: TimelineLink, at: number): Promise<Commit | undefined> => {
      const reached = await this.#lastConnected(stored, first, links[at + 1]?.exact ?? numbers.at(-1) ?? 0)
      return reached < exact ? undefined : await this.#commitUpTo(reached)
    }
    const commits: (Commit | undefined)[] = []
    for (let at = 0; at < links.length; at += prefetchedHeadsMax) {
      const batch = links.slice(at, at + prefetchedHeadsMax)
      commits.push(...(await Promise.all(batch.map((link, offset) => reachOf(link, at + offset)))))
    }
    return commits
  }

  /** Returns the last of the pieces from `first` to `last` that no missing piece separates from `first`, or else 0. */
  async #lastConnected(stored: ReadonlySet<number>, first: number, last: number): Promise<number> {
    let reached = 0
    let lost: { readonly number: number } | undefined
    for (let number = first; number <= last; number++) {
      if (!stored.has(number)) {
        lost ??= { number }
        continue
      }
      if (lost !== undefined) {
        const head = await this.#readHead(number)
        if (head === undefined || isMiddlePiece(head)) continue
        if (needsLost(head, lost)) break
        lost = undefined
      }
      reached = number
    }
    return reached
  }

  /** The commit of the last increment that ends in this piece or before it. */
  async #commitUpTo(number: number): Promise<Commit | undefined> {
    const head = await this.#readHead(number)
    return head?.commit ?? (head && (await this.#readHead(head.previous)))?.commit
  }

  async #lastWholeCommit(last: number): Promise<Omit<TimelineEnd, 'last'>> {
    const numbers: number[] = []
    for await (const number of this.#numbersFrom(Math.max(1, last - searchedPiecesMax))) numbers.push(number)
    for (const number of numbers.reverse()) {
      const commit = (await this.#read(number).catch(ignoreDamage))?.commit
      if (commit !== undefined) return { committed: number, commit }
    }
    return { committed: 0, commit: undefined }
  }

  async #endAt(last: number): Promise<TimelineEnd> {
    if (last === 0) return { last, committed: 0, commit: undefined }
    const { previous, commit } = await this.#read(last)
    if (commit !== undefined) return { last, committed: last, commit }
    return {
      last,
      committed: previous,
      commit: previous === 0 ? undefined : (await this.#read(previous)).commit,
    }
  }

  /** Returns the stamps from `wrongPiecesMax` pieces before a base to as many after `atMs`. Damaged pieces are left out. */
  async stamps(link: TimelineLink, atMs: number): Promise<readonly Stamp[]> {
    const numbers: number[] = []
    for await (const number of this.#numbersFrom(Math.max(1, link.first - wrongPiecesMax)))
      numbers.push(number)
    const stamps: Stamp[] = []
    let laterCount = 0
    for (let at = 0; at < numbers.length && laterCount <= wrongPiecesMax; at += prefetchedHeadsMax) {
      const heads = numbers.slice(at, at + prefetchedHeadsMax).map((number) => this.#readHead(number))
      for (const head of await Promise.all(heads)) {
        if (head?.commit === undefined) continue
        const { endedMs, stepMs } = head.commit
        stamps.push({ number: head.number, isFirst: head.previous === 0, endedMs, stepMs })
        laterCount = endedMs > atMs && head.number > link.exact ? laterCount + 1 : 0
      }
    }
    return stamps
  }

  /** Replays the increments after a base that had ended by `atMs`. `shiftsMs` corrects their times, by their last piece. */
  async replay(
    link: TimelineLink,
    { atMs, shiftsMs }: { readonly atMs: number; readonly shiftsMs: ReadonlyMap<number, number> },
    replay: Replay,
  ): Promise<Replayed> {
    const { spool } = replay
    let reached: { readonly number: number; readonly commit: Commit } | undefined
    for await (const { number, first, previous, commit, frames } of this.#pieces(link, shiftsMs)) {
      if (number === first) spool.clear(pendingSeries)
      if (commit === undefined) {
        spool.append(pendingSeries, frames)
        continue
      }
      if (first < link.first || previous !== (reached?.number ?? previous))
        throw this.#damaged(number, 'it does not continue the piece before')
      if (number > link.exact && commit.endedMs > atMs) {
        if (reached === undefined || reached.number < link.exact) break
        return { commit: reached.commit, isNewest: false }
      }
      for (const earlier of spool.read(pendingSeries)) replay.add(earlier)
      replay.add(frames)
      reached = { number, commit }
      if (number >= link.exact) replay.reached(commit.endedMs)
      // Stops here without reading the next piece, which may be damaged.
      if (number >= link.exact && commit.endedMs >= atMs) return { commit, isNewest: false }
    }
    if (reached === undefined || reached.number < link.exact)
      throw this.#damaged(link.exact, 'it ends no increment')
    return { commit: reached.commit, isNewest: true }
  }

  /** Reads a piece as a restore does, and yields its size. */
  async *verify(key: string): AsyncGenerator<number, void, void> {
    yield (await this.#read(Number(key.slice(timelinePrefix.length)))).frames.length
  }

  async *piecesBefore(number: number): AsyncGenerator<ListedObject, void, void> {
    for await (const object of this.#store.list(timelinePrefix)) {
      if (object.key >= keyOf(number)) return
      if (pieceForm.test(object.key)) yield object
    }
  }

  async #last(link: TimelineLink | undefined): Promise<number> {
    const { first = 1, exact = 0 } = link ?? {}
    let last = exact
    for await (const number of this.#numbersFrom(first)) last = Math.max(last, number)
    return last
  }

  async *#numbersFrom(first: number): AsyncGenerator<number, void, void> {
    for await (const { key } of this.#store.list(timelinePrefix, keyOf(first - 1))) {
      const number = pieceForm.exec(key)?.[1]
      if (number !== undefined) yield Number(number)
    }
  }

  /** Leaves out lost pieces if a later increment continues from before them. An error says how far a restore can go. */
  async *#pieces(
    link: TimelineLink,
    shiftsMs: ReadonlyMap<number, number>,
  ): AsyncGenerator<Piece, void, void> {
    let advice = ''
    let lost: { readonly number: number; readonly error: QuorateError } | undefined
    for await (const read of this.#readAhead(link)) {
      if ('problem' in read) {
        lost ??= { number: read.number, error: new QuorateError('data-damaged', read.problem + advice) }
        continue
      }
      const piece = shifted(read, shiftsMs.get(read.number) ?? 0)
      if (lost !== undefined) {
        if (isMiddlePiece(piece)) continue
        if (needsLost(piece, lost)) break
        lost = undefined
      }
      if (piece.commit && piece.number >= link.exact)
        advice = `. The backup is whole up to --at ${new Date(piece.commit.endedMs).toJSON()}`
      yield piece
    }
    if (lost !== undefined) throw lost.error
  }

  /** Yields the pieces in order. The smaller they are, the more of them are read ahead. */
  async *#readAhead(link: TimelineLink): AsyncGenerator<Piece | LostPiece, void, void> {
    const last = await this.#last(link)
    const reads: Promise<Piece | LostPiece>[] = []
    let [next, aheadCount] = [link.first, 1]
    for (;;) {
      while (next <= last && reads.length < aheadCount) {
        const number = next++
        const read = this.#read(number).catch((error: unknown) => {
          if (!isQuorateError(error, 'data-damaged')) throw error
          return { number, problem: error.message }
        })
        read.catch(() => undefined)
        reads.push(read)
      }
      const piece = await reads.shift()
      if (piece === undefined) return
      const bytes = 'frames' in piece ? piece.frames.length : 0
      aheadCount = Math.min(aheadCount + 1, prefetchedMax, Math.ceil(pieceBytes / bytes))
      yield piece
    }
  }

  /** Undefined if the piece cannot be read. A replay that needs it says why. */
  async #readHead(number: number): Promise<PieceHead | undefined> {
    try {
      const chunks: Uint8Array[] = []
      let bytes = 0
      for await (const chunk of this.#starts.download(keyOf(number))) {
        chunks.push(chunk)
        bytes += chunk.length
        if (bytes >= startBytes) break
      }
      const head = this.#decodeHead(new ByteReader(concatBytes(chunks)), number)
      return head.number === number ? head : undefined
    } catch (error) {
      if (isQuorateError(error, 'frame-malformed')) return await this.#read(number).catch(ignoreUnreadable)
      return ignoreUnreadable(error)
    }
  }

  /** Error `frame-malformed`: the bytes end before the head does. */
  #decodeHead(reader: ByteReader, number: number): PieceHead & { readonly checksum: number } {
    const path = `${this.url}/${keyOf(number)}`
    const text = utf8Decode(reader.sized()) ?? ''
    const head = decodeChecked<PieceHead & { format: number; checksum: number }>(text, headShape, path)
    if (head.format === pieceFormat) return head
    throw new QuorateError('format-unsupported', `${path} was saved by a later version of Quorate`)
  }

  async #read(number: number): Promise<Piece> {
    const reader = new ByteReader(await downloadWhole(this.#objects, keyOf(number), pieceBytesMax))
    try {
      const head = this.#decodeHead(reader, number)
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

/** Whether the piece neither begins nor commits its increment. After a loss it is skipped: the attempt may have failed. */
function isMiddlePiece({ first, number, commit }: PieceHead): boolean {
  return first !== number && commit === undefined
}

/** Whether a piece after a lost one needs that. It does not if it begins an increment that continues from before the loss. */
function needsLost(piece: PieceHead, lost: { readonly number: number }): boolean {
  return piece.first !== piece.number || piece.previous === 0 || piece.previous >= lost.number
}

function shifted(piece: Piece, byMs: number): Piece {
  const { commit } = piece
  return {
    ...piece,
    commit: commit && { ...commit, beganMs: commit.beganMs + byMs, endedMs: commit.endedMs + byMs },
  }
}

function ignoreDamage(error: unknown): undefined {
  if (!isQuorateError(error, 'data-damaged')) throw error
  return undefined
}

function ignoreUnreadable(error: unknown): undefined {
  if (!isQuorateError(error, 'data-damaged', 'file-not-found', 'format-unsupported')) throw error
  return undefined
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

/** Both ends are included. */
export function pieceKeys(first: number, last: number): string[] {
  return Array.from({ length: last - first + 1 }, (_, at) => keyOf(first + at))
}

function keyOf(number: number): string {
  return timelinePrefix + String(number).padStart(12, '0')
}

function checksumOf(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((checksum, chunk) => crc32c(chunk, checksum), 0)
}
