/**
 * The elements of an array node, or the names of an object node, as a counted B-tree whose pages are parts. So a change at any
 * index writes one short page on each level. The top page has the id of the node.
 *
 *     page = "L" [entry ("\n" entry)*] | "I" count ":" id ("\n" count ":" id)*
 *
 * Only the top page can be empty. Pages are not merged, so the height is that of the greatest length so far.
 */
import { present, type Steps } from '../../base/util/index.ts'
import { countWhile } from '../structures/index.ts'
import type { Draft, PartWriter } from './parts.ts'

interface Page {
  readonly isLeaf: boolean
  /** In a leaf: slots or names, which have no line end because they are canonical. Otherwise: `count:id` for each child. */
  readonly entries: readonly string[]
}

/** A page that was read. */
interface ReadPage extends Page {
  /** For each child of an inner page: the index after its last entry. */
  readonly ends: readonly number[]
}

/** A page with more than one entry has at most this many bytes of them. */
const pageBytesMax = 512
const none: readonly never[] = []
const cachedCountMax = 256

/** Inner pages by their text. Each access to a long array passes them, and parsing one takes longer than the rest. */
const innerPages = new Map<string, ReadPage>()

export function countOf(draft: Draft, id: string): number {
  const { entries, ends } = readPage(draft, id)
  return ends.at(-1) ?? entries.length
}

/** Returns the entry at an index, or undefined if there is none. */
export function entryAt(draft: Draft, id: string, index: number): string | undefined {
  const { isLeaf, entries, ends } = readPage(draft, id)
  if (isLeaf) return entries[index]
  const at = childAt(ends, index)
  return entryAt(draft, idBelow(entries[at] as string), index - startOf(ends, at))
}

/** Yields the entries at the indexes [first, end), a page at a time. The sequence must not change meanwhile. */
export function* entriesOf(
  draft: Draft,
  id: string,
  first: number,
  end: number,
): Iterable<readonly string[]> {
  const { isLeaf, entries, ends } = readPage(draft, id)
  if (isLeaf)
    return yield first <= 0 && end >= entries.length ? entries : entries.slice(Math.max(0, first), end)
  for (let at = childAt(ends, first); at < entries.length && startOf(ends, at) < end; at++)
    yield* entriesOf(
      draft,
      idBelow(entries[at] as string),
      first - startOf(ends, at),
      end - startOf(ends, at),
    )
}

/** Writes a new sequence. */
export function* writeSequence(
  writer: PartWriter,
  id: string,
  entries: readonly string[],
  isLeaf = true,
): Steps<void> {
  let top: Page = { isLeaf, entries }
  while (!fitsPage(top.entries))
    top = { isLeaf: false, entries: yield* writePages(writer, writer.newId(), top) }
  writePage(writer, id, top)
}

/** Replaces the entries at the indexes [first, end) by `inserted`. */
export function* splice(
  draft: Draft,
  id: string,
  first: number,
  end: number,
  inserted: readonly string[],
): Steps<void> {
  const before = readPage(draft, id)
  let top = yield* spliced(draft, before, first, end, inserted)
  if (top === before) return
  while (!top.isLeaf && top.entries.length === 1) {
    const child = idBelow(top.entries[0] as string)
    top = readPage(draft, child)
    draft.set(pagePart(child), undefined)
  }
  yield* writeSequence(draft, id, top.entries, top.isLeaf || top.entries.length === 0)
}

export function* removeSequence(draft: Draft, id: string): Steps<void> {
  const { isLeaf, entries } = readPage(draft, id)
  draft.set(pagePart(id), undefined)
  if (draft.work.takePause()) yield
  if (!isLeaf) for (const child of entries) yield* removeSequence(draft, idBelow(child))
}

/** Changes the pages below this one, and returns what it must become: `page` itself if no count has changed. */
function* spliced(
  draft: Draft,
  page: ReadPage,
  first: number,
  end: number,
  inserted: readonly string[],
): Steps<Page> {
  const { isLeaf, entries, ends } = page
  if (isLeaf) return { isLeaf, entries: entries.slice(0, first).concat(inserted, entries.slice(end)) }
  const [firstChild, lastChild] = [childAt(ends, first), childAt(ends, Math.max(first, end - 1))]
  let changed: string[] = []
  for (let at = firstChild; at <= lastChild; at++) {
    const [child, start] = [entries[at] as string, startOf(ends, at)]
    const before = readPage(draft, idBelow(child))
    const [from, to] = [Math.max(0, first - start), Math.min(end, ends[at] as number) - start]
    const after = yield* spliced(draft, before, from, to, at === firstChild ? inserted : none)
    changed = changed.concat(after === before ? child : yield* writePages(draft, idBelow(child), after))
    if (draft.work.takePause()) yield
  }
  if (firstChild === lastChild && changed.length === 1 && changed[0] === entries[firstChild]) return page
  return { isLeaf, entries: entries.slice(0, firstChild).concat(changed, entries.slice(lastChild + 1)) }
}

/**
 * Writes the entries into as many pages as they need, of which the first gets `id`. Returns the entries for their parent.
 * A page that has just overflowed is split in halves. A full page beside a nearly empty one would split again at once.
 */
function* writePages(writer: PartWriter, id: string, { isLeaf, entries }: Page): Steps<string[]> {
  if (entries.length === 0) writer.set(pagePart(id), undefined)
  const total = bytesUpTo(entries, 2 * pageBytesMax)
  const fullBytes = total > pageBytesMax && total <= 2 * pageBytesMax ? total / 2 : pageBytesMax
  const children: string[] = []
  for (let first = 0, end = 0; first < entries.length; first = end) {
    for (let bytes = 0; end < entries.length && bytes < fullBytes; end++) {
      bytes += (entries[end] as string).length + 1
      if (bytes > pageBytesMax && end > first) break
    }
    const [own, page] = [first === 0 ? id : writer.newId(), { isLeaf, entries: entries.slice(first, end) }]
    writePage(writer, own, page)
    children.push(`${countIn(page)}:${own}`)
    if (writer.work.takePause()) yield
  }
  return children
}

function fitsPage(entries: readonly string[]): boolean {
  return entries.length <= 1 || bytesUpTo(entries, pageBytesMax) <= pageBytesMax
}

/** Returns the size of the entries with their separators. It stops counting above `bytesMax`. */
function bytesUpTo(entries: readonly string[], bytesMax: number): number {
  let bytes = 0
  for (let at = 0; at < entries.length && bytes <= bytesMax; at++) bytes += (entries[at] as string).length + 1
  return bytes
}

function readPage(draft: Draft, id: string): ReadPage {
  const text = present(draft.get(pagePart(id)), 'a page that is referred to exists')
  if (text[0] === 'L')
    return { isLeaf: true, entries: text.length === 1 ? none : text.slice(1).split('\n'), ends: none }
  const known = innerPages.get(text)
  if (known !== undefined) return known
  const entries = text.slice(1).split('\n')
  const ends: number[] = []
  for (const child of entries) ends.push((ends.at(-1) ?? 0) + countBelow(child))
  const page = { isLeaf: false, entries, ends }
  if (innerPages.size === cachedCountMax) innerPages.clear()
  innerPages.set(text, page)
  return page
}

/** Returns the child of an inner page that has this index, or else the last one. */
function childAt(ends: readonly number[], index: number): number {
  return countWhile(ends.length - 1, (at) => (ends[at] as number) <= index)
}

function startOf(ends: readonly number[], child: number): number {
  return child === 0 ? 0 : (ends[child - 1] as number)
}

function writePage(writer: PartWriter, id: string, { isLeaf, entries }: Page): void {
  writer.set(pagePart(id), (isLeaf ? 'L' : 'I') + entries.join('\n'))
}

function pagePart(id: string): string {
  return `/${id}`
}

function countIn({ isLeaf, entries }: Page): number {
  return isLeaf ? entries.length : entries.reduce((sum, child) => sum + countBelow(child), 0)
}

function countBelow(child: string): number {
  return Number.parseInt(child, 10)
}

function idBelow(child: string): string {
  return child.slice(child.indexOf(':') + 1)
}
