import type { ComponentChild } from 'preact'
import type { ClusterReport } from '../page-data.ts'
import type { Tools } from './actions.ts'
import type { Address } from './address.ts'
import type { RequestError } from './api.ts'

/** One entry of the navigation, with what it has read. The page makes all screens again for another user. */
export interface Screen {
  /** The first words of its addresses. The navigation links to the first one, which is also the class of `main`. */
  readonly words: readonly [string, ...string[]]
  /** The title in the navigation. Absent: only links lead to the screen. */
  readonly title?: string
  /** The pause between two calls of `poll`. */
  readonly pollMs?: number
  /** One of its addresses was opened. */
  open(address: Address): void
  /** Another screen was opened. */
  close?(): void
  /** Reads again what changes by itself. Called only while the screen is visible, and one call at a time. */
  poll?(): Promise<void>
  /** Reads everything again after a change or a login. Without it, `poll` does. */
  refresh?(): void
  /** Why its last read failed. For the kind `login`, the page shows the login form in its place. */
  error(): RequestError | undefined
  view(): ComponentChild
  /** Finds this screen's items for the search box. */
  readonly finder?: Finder
}

export interface Finder {
  /** What it finds, as a heading: "Redis keys". */
  readonly title: string
  /**
   * One bounded step of the search for names that contain the text, in any case. `from`: the `next` of the step before. Throws a
   * RequestError if it cannot search.
   */
  find(text: string, from: string | undefined, signal: AbortSignal): Promise<Finds>
}

export interface Finds {
  readonly items: readonly { readonly name: string; readonly href: string; readonly note?: string }[]
  /** How many names this step has looked at, if that is known. */
  readonly scanned?: number
  /** Where the next step begins. Absent after the last one. */
  readonly next?: string
  /** What was left out and why, in a sentence. */
  readonly gap?: string
}

/** What the page gives to its screens. */
export interface Shell {
  /** Draws the page again. */
  readonly render: () => void
  /** Undefined unless the user may change something. */
  tools(): Tools | undefined
  /** The newest report of the members. */
  cluster(): ClusterReport | undefined
  /** Changes the address without a step in the browser's history and without `open`, such as while the user types. */
  replaceAddress(text: string): void
}
