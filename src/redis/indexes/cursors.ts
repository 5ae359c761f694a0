import type { Cursor, IndexFacts, Refusal } from '../search/index.ts'
import type { LiveIndex } from './live-index.ts'

/** A cursor of FT.AGGREGATE, with its owner. */
interface OpenCursor {
  readonly cursor: Cursor
  readonly index: LiveIndex
  readonly user: string | undefined
  /** The count of changes of users when its rows were chosen. */
  readonly accessCount: number
  usedMs: number
}

const cursorCountMax = 4_096
/** Each user can have a part of the cursors, so that one user cannot take all. */
const userCountMax = 1_024
const cursorBytesMax = 256 * 1024 * 1024
/** Ids fit into a double, in which some clients keep them. */
const idMax = 2 ** 48

/** The open cursors of one leader in one term. Ids are random, so that the next leader mistakes no old cursor for its own. */
export class Cursors {
  readonly #random: () => number
  readonly #shareOf: (usualBytes: number) => number
  readonly #open = new Map<number, OpenCursor>()

  /** `shareOf` scales a limit in bytes down on a node with little memory. */
  constructor(random: () => number, shareOf: (usualBytes: number) => number) {
    this.#random = random
    this.#shareOf = shareOf
  }

  /** Returns the id of the new cursor, or the limit that forbids it. */
  add(added: OpenCursor): number | Refusal {
    this.expire(added.usedMs)
    const all = [...this.#open.values()]
    if (all.length >= cursorCountMax || all.filter(({ user }) => user === added.user).length >= userCountMax)
      return {
        error: `ERR Too many cursors: a user can have ${userCountMax}, and all users ${cursorCountMax}`,
      }
    const bytesMax = this.#shareOf(cursorBytesMax)
    if (all.reduce((sum, { cursor }) => sum + cursor.bytes, added.cursor.bytes) > bytesMax)
      return {
        error: `ERR The rows of all cursors can have at most ${bytesMax} bytes. Ask for fewer rows or fields`,
      }
    let id = 1 + Math.floor(this.#random() * idMax)
    while (this.#open.has(id)) id++
    this.#open.set(id, added)
    return id
  }

  /** Returns the cursor if it is open and belongs to this user, and counts that as a use. */
  find(id: number, user: string | undefined, nowMs: number): OpenCursor | undefined {
    const found = this.#open.get(id)
    if (found === undefined || found.user !== user || hasEnded(found, nowMs)) return undefined
    found.usedMs = nowMs
    return found
  }

  countsOf(index: LiveIndex): IndexFacts['cursors'] {
    const count = [...this.#open.values()].filter((open) => open.index === index).length
    return { count, allCount: this.#open.size, countMax: userCountMax }
  }

  remove(id: number): void {
    this.#open.delete(id)
  }

  /** Frees the cursors that have been idle for too long, or whose index has ended. */
  expire(nowMs: number): void {
    for (const [id, open] of this.#open) if (hasEnded(open, nowMs)) this.#open.delete(id)
  }

  clear(): void {
    this.#open.clear()
  }
}

function hasEnded({ cursor, index, usedMs }: OpenCursor, nowMs: number): boolean {
  return index.isClosed || nowMs - usedMs > cursor.idleMsMax
}
