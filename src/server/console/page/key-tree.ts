import { type ComponentChild, h } from 'preact'
import type { LevelEntry } from '../page-data.ts'
import { type Address, addressText } from './address.ts'
import { mayChange, RequestError, readLevel } from './api.ts'
import { fromBase64, nameOf, toAddress, toBase64 } from './bytes.ts'
import { countOf, countText } from './format.ts'
import { selectView } from './list-parts.ts'
import { requestErrorOf } from './reading.ts'

/** The loaded part of one folder. */
interface Folder {
  readonly entries: readonly LevelEntry[]
  readonly next: string | undefined
  readonly isLoading: boolean
  readonly error: RequestError | undefined
}

type Row = { readonly depth: number; readonly parent: string | undefined } & (
  | {
      readonly kind: 'folder'
      readonly id: string
      readonly label: string
      readonly count: number
      readonly isOpen: boolean
    }
  | { readonly kind: 'key'; readonly id: string; readonly label: string; readonly hasLease: boolean }
  | { readonly kind: 'more'; readonly id: string; readonly folder: string; readonly isLoading: boolean }
  | { readonly kind: 'note'; readonly id: string; readonly text: string }
)

const unread: Folder = { entries: [], next: undefined, isLoading: false, error: undefined }
const searchDelayMs = 250
/** Polls pause this many times as long as they take, so that a large tree does not keep the node busy. */
const pollPauseFactor = 10
/** The first of these characters that a key has is its separator. */
const usualSeparators = '/:'
const folds: readonly (readonly [string, string])[] = [
  [usualSeparators, 'Fold at / or :'],
  ...[...'/:.-_|'].map((separator) => [separator, `Fold at ${separator}`] as const),
  ['none', 'Do not fold'],
]

/** The tree of keys. It reads a folder when it is opened, page by page. */
export class KeyTree {
  readonly #changed: () => void
  readonly #chosen: () => void
  /** By the base64 of the prefix. */
  readonly #folders = new Map<string, Folder>()
  readonly #open = new Set<string>()
  /** The searched prefix in base64. The tree shows the keys below it. */
  #root = ''
  /** The row that the arrow keys have reached. */
  #current = ''
  #searched = ''
  #searchTimer: number | undefined
  #fold = usualSeparators
  #nextPollMs = 0

  /** `chosen` is called when the user has changed what `address` says. */
  constructor(changed: () => void, chosen: () => void) {
    this.#changed = changed
    this.#chosen = chosen
  }

  get address(): string {
    const fold = this.#fold === usualSeparators ? undefined : this.#fold
    return addressText('keys', undefined, { prefix: this.#searched, fold })
  }

  /** Applies the options of an address. Missing ones stay as they are, so the way back from a key leads to the same tree. */
  open({ options }: Address): void {
    this.#searched = options.get('prefix') ?? this.#searched
    this.#root = toBase64(new TextEncoder().encode(this.#searched))
    this.#foldAt(options.get('fold') ?? this.#fold)
  }

  /** Why nothing can be shown, if that is so. */
  get error(): RequestError | undefined {
    return this.#folders.get(this.#root)?.error
  }

  /** Reads everything again that is shown, such as after a login. */
  refresh(): void {
    const shown = new Set([this.#root, ...this.#open])
    for (const prefix of this.#folders.keys()) if (!shown.has(prefix)) this.#folders.delete(prefix)
    for (const prefix of shown) void this.#load(prefix, 'refresh')
  }

  /** Finds the changes in the visible folders. */
  async poll(): Promise<void> {
    const startMs = performance.now()
    if (startMs < this.#nextPollMs) return
    const rows = [...this.#rows(this.#root, 0, undefined)]
    const opened = rows.flatMap((row) => (row.kind === 'folder' && row.isOpen ? row.id : []))
    for (const prefix of [this.#root, ...opened]) await this.#load(prefix, 'poll')
    this.#nextPollMs = startMs + pollPauseFactor * (performance.now() - startMs)
  }

  view(selected: string | undefined): ComponentChild {
    if (!this.#folders.has(this.#root)) void this.#load(this.#root, 'more')
    const rows = [...this.#rows(this.#root, 0, undefined)]
    if (!rows.some(({ id }) => id === this.#current)) this.#current = rows[0]?.id ?? ''
    return h(
      'section',
      { class: 'tree-pane', 'aria-label': 'Keys' },
      h(
        'form',
        { class: 'search key-search', role: 'search', onSubmit: (event: Event) => event.preventDefault() },
        h('input', {
          type: 'search',
          value: this.#searched,
          'aria-label': 'Show keys that begin with',
          placeholder: 'Keys that begin with …',
          autocomplete: 'off',
          autocapitalize: 'off',
          spellcheck: false,
          onInput: (event: Event) => this.#search((event.target as HTMLInputElement).value),
        }),
        selectView('Separator of folders', folds, this.#fold, (fold) => {
          this.#foldAt(fold)
          this.#chosen()
        }),
        h('button', { type: 'button', class: 'quiet', onClick: () => this.refresh() }, 'Refresh'),
        mayChange() && h('a', { class: 'button quiet', href: '#key-new' }, 'New key'),
      ),
      h(
        'div',
        {
          role: 'tree',
          class: 'tree',
          'aria-label': 'Keys',
          onKeyDown: (event: KeyboardEvent) => this.#move(event, rows),
        },
        rows.map((row) => this.#row(row, selected)),
      ),
      this.#searched !== '' &&
        h(
          'a',
          { class: 'elsewhere', href: addressText('search', undefined, { q: this.#searched }) },
          'Search all names for this, also in Redis',
        ),
    )
  }

  *#rows(prefix: string, depth: number, parent: string | undefined): Generator<Row> {
    const { entries, next, isLoading, error } = this.#folders.get(prefix) ?? unread
    const skipped = fromBase64(prefix).length
    for (const entry of entries) {
      const id = 'folder' in entry ? entry.folder : entry.key
      const bytes = fromBase64(id)
      // A key can be the prefix itself.
      const label = bytes.length > skipped && depth > 0 ? nameOf(bytes.subarray(skipped)) : nameOf(bytes)
      if ('folder' in entry) {
        const isOpen = this.#open.has(id)
        yield { kind: 'folder', id, label, depth, parent, count: entry.count, isOpen }
        if (isOpen) yield* this.#rows(id, depth + 1, id)
      } else yield { kind: 'key', id: `${id}.`, label, depth, parent, hasLease: entry.hasLease }
    }
    const common = { depth, parent }
    if (error !== undefined) yield { ...common, kind: 'note', id: `${prefix}!`, text: this.#errorText(error) }
    else if (next !== undefined)
      yield { ...common, kind: 'more', id: `${prefix}+`, folder: prefix, isLoading }
    else if (isLoading) yield { ...common, kind: 'note', id: `${prefix}!`, text: 'Reading …' }
    else if (entries.length === 0)
      yield { ...common, kind: 'note', id: `${prefix}!`, text: this.#emptyText() }
  }

  #errorText({ kind, message }: RequestError): string {
    return kind === 'forbidden' && this.#root === ''
      ? `${message} Type how the keys begin that it may read.`
      : message
  }

  #emptyText(): string {
    return this.#root === ''
      ? 'There are no etcd keys yet. Try: quorate put hello world'
      : 'No etcd key begins with this.'
  }

  #row(row: Row, selected: string | undefined): ComponentChild {
    const common = { key: row.id, style: { '--depth': row.depth } }
    if (row.kind === 'note') return h('p', { ...common, class: 'row note', 'data-row': row.id }, row.text)
    const isSelected = row.kind === 'key' && row.id === `${selected}.`
    const attributes = {
      ...common,
      role: 'treeitem',
      class: `row ${row.kind}${isSelected ? ' selected' : ''}`,
      'data-row': row.id,
      'aria-level': row.depth + 1,
      'aria-selected': row.kind === 'key' ? String(isSelected) : undefined,
      'aria-expanded': row.kind === 'folder' ? String(row.isOpen) : undefined,
      tabindex: row.id === this.#current ? 0 : -1,
      onClick: () => this.#activate(row),
      onFocus: () => {
        this.#current = row.id
      },
    }
    if (row.kind === 'more') return h('div', attributes, row.isLoading ? 'Reading …' : 'Show more')
    return h(
      'div',
      attributes,
      h('span', { class: 'name' }, row.label),
      row.kind === 'folder'
        ? h('span', { class: 'count', 'aria-label': countOf(row.count, 'key') }, countText(row.count))
        : row.hasLease && h('span', { class: 'tag' }, 'lease'),
    )
  }

  #activate(row: Row): void {
    this.#current = row.id
    if (row.kind === 'key') location.hash = `#key/${toAddress(fromBase64(row.id.slice(0, -1)))}`
    else if (row.kind === 'folder') this.#toggle(row.id)
    else if (row.kind === 'more') void this.#load(row.folder, 'more')
    this.#changed()
  }

  #toggle(prefix: string): void {
    if (this.#open.delete(prefix)) return
    this.#open.add(prefix)
    void this.#load(prefix, this.#folders.has(prefix) ? 'poll' : 'more')
  }

  /** Handles the keyboard as in the ARIA tree pattern: up, down, home, end, right to open, left to close. */
  #move(event: KeyboardEvent, rows: readonly Row[]): void {
    const items = rows.filter(({ kind }) => kind !== 'note')
    const at = items.findIndex(({ id }) => id === this.#current)
    const row = items[at]
    if (row === undefined) return
    let target: string | undefined = row.id
    const isOpen = row.kind === 'folder' && row.isOpen
    if (event.key === 'ArrowDown') target = items[at + 1]?.id
    else if (event.key === 'ArrowUp') target = items[at - 1]?.id
    else if (event.key === 'Home') target = items[0]?.id
    else if (event.key === 'End') target = items.at(-1)?.id
    else if (event.key === 'ArrowLeft' && !isOpen) target = row.parent
    else if (event.key === 'ArrowRight' && isOpen) target = items[at + 1]?.id
    else if (event.key === 'ArrowLeft' || (event.key === 'ArrowRight' && row.kind === 'folder'))
      this.#activate(row)
    else if (event.key === 'Enter' || event.key === ' ') this.#activate(row)
    else return
    event.preventDefault()
    const tree = event.currentTarget as Element
    if (target !== undefined) tree.querySelector<HTMLElement>(`[data-row="${CSS.escape(target)}"]`)?.focus()
    this.#changed()
  }

  #search(text: string): void {
    this.#searched = text
    clearTimeout(this.#searchTimer)
    this.#searchTimer = setTimeout(() => {
      this.#root = toBase64(new TextEncoder().encode(this.#searched))
      this.#chosen()
    }, searchDelayMs)
  }

  #foldAt(fold: string): void {
    if (fold === this.#fold || !folds.some(([each]) => each === fold)) return
    this.#fold = fold
    this.#folders.clear()
    this.#open.clear()
  }

  /**
   * Reads the next page of a folder, or its shown pages again. The old entries stay until then, and a poll does not show that it
   * reads.
   */
  async #load(prefix: string, reason: 'more' | 'refresh' | 'poll'): Promise<void> {
    const before = this.#folders.get(prefix) ?? unread
    if (before.isLoading && reason !== 'refresh') return
    const started = reason === 'poll' ? { ...before } : { ...before, isLoading: true, error: undefined }
    this.#folders.set(prefix, started)
    const reading =
      reason === 'more'
        ? this.#readOn(prefix, before, 0)
        : this.#readOn(prefix, unread, before.entries.length)
    const result = await reading.catch(requestErrorOf)
    // Another read has begun meanwhile.
    if (this.#folders.get(prefix) !== started) return
    this.#folders.set(
      prefix,
      result instanceof RequestError
        ? { ...(result.kind === 'offline' ? before : unread), isLoading: false, error: result }
        : result,
    )
    this.#changed()
  }

  /** The folder with its next page, and with further ones until it has `countMin` entries. */
  async #readOn(prefix: string, { entries, next }: Folder, countMin: number): Promise<Folder> {
    const page = await readLevel(fromBase64(prefix), this.#fold === 'none' ? '' : this.#fold, next)
    const folder = { ...unread, entries: [...entries, ...page.entries], next: page.next }
    const isEnough = page.next === undefined || folder.entries.length >= countMin
    return isEnough ? folder : this.#readOn(prefix, folder, countMin)
  }
}
