/**
 * A rename is the only effect that is no blind write. It acts as if it swapped the contents of two names and then emptied the
 * first. Each content can thus be followed through its names, and all other effects are blind writes to it. So a replay over a
 * snapshot is exact if the snapshot has each content under the name that it had at the start of the replay.
 */
import { StringMap } from '../../base/util/index.ts'
import type { Effect } from './effects.ts'

/** A key in a physical database. */
export interface Name {
  readonly database: number
  readonly key: string
}

/** A position in the linked list of all renames. Only the renames after a moment that somebody still holds take memory. */
export interface Moment {
  next: (Moment & { readonly from: Name; readonly to: Name }) | undefined
}

export function targetOf({ field, value }: Effect): Name {
  return { database: field as number, key: value as string }
}

/** Returns a string that identifies a name, for use as the key of a map. */
export function idOf({ database, key }: Name): string {
  return String.fromCharCode(database) + key
}

function nameOf(id: string): Name {
  return { database: id.charCodeAt(0), key: id.slice(1) }
}

/** The renames of one dataset. The undo of a rename is recorded as another rename. */
export class Renames {
  now: Moment = { next: undefined }
  /** The moment after the last effect that is committed. */
  committed: Moment = this.now

  add(from: Name, to: Name): void {
    const next = { from, to, next: undefined }
    this.now.next = next
    this.now = next
  }
}

/** Follows the contents of the names that were part of a rename since a moment. */
export class MovedNames {
  #seen: Moment
  readonly #presentByFirst = new StringMap<string>()
  readonly #firstByPresent = new StringMap<string>()

  constructor(since: Moment) {
    this.#seen = since
  }

  /** Returns the names that were part of a rename, as they were at the starting moment. */
  all(): Name[] {
    this.catchUp()
    return Array.from(this.#presentByFirst.keys(), nameOf)
  }

  presentOf(first: Name): Name {
    this.catchUp()
    return nameOf(this.#presentByFirst.get(idOf(first)) ?? idOf(first))
  }

  /** Processes the renames since the last call. Call it regularly, so that no call takes long. */
  catchUp(): void {
    for (let rename = this.#seen.next; rename !== undefined; rename = rename.next) {
      const [from, to] = [idOf(rename.from), idOf(rename.to)]
      const [moved, replaced] = [this.#firstByPresent.get(from) ?? from, this.#firstByPresent.get(to) ?? to]
      this.#place(moved, to)
      this.#place(replaced, from)
      this.#seen = rename
    }
  }

  #place(first: string, present: string): void {
    this.#presentByFirst.set(first, present)
    this.#firstByPresent.set(present, first)
  }
}
