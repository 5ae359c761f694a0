/**
 * The one effect that is no blind write. A rename exchanges the contents of two names, and then empties the first. So follow each
 * content through its names: all other effects are blind writes to it. A replay is then exact over a snapshot that has each
 * content under the name that it had where the replay begins.
 */
import { StringMap } from '../../base/util/index.ts'
import type { Effect } from './effects.ts'

/** A key in a physical database. */
export interface Name {
  readonly database: number
  readonly key: string
}

/** A place in the list of all renames. Only those after a moment that somebody holds take memory. */
export interface Moment {
  next: (Moment & { readonly from: Name; readonly to: Name }) | undefined
}

export function targetOf({ field, value }: Effect): Name {
  return { database: field as number, key: value as string }
}

/** One text for a name. */
export function idOf({ database, key }: Name): string {
  return String.fromCharCode(database) + key
}

function nameOf(id: string): Name {
  return { database: id.charCodeAt(0), key: id.slice(1) }
}

/** The renames of one dataset. An undo is another one. */
export class Renames {
  now: Moment = { next: undefined }
  /** After the last effect that is committed. */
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

  /** As they were at that moment. */
  all(): Name[] {
    this.catchUp()
    return Array.from(this.#presentByFirst.keys(), nameOf)
  }

  presentOf(first: Name): Name {
    this.catchUp()
    return nameOf(this.#presentByFirst.get(idOf(first)) ?? idOf(first))
  }

  /** Call it now and then, so that no call takes long. */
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
