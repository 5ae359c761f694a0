// Whole documents and the values at a path, for the code outside of the JSON commands: DUMP, PEEK, and search indexes.
import type { Steps } from '../../base/util/index.ts'
import { lengthOf, rootOf, runsOf, valueAt } from './children.ts'
import { storeTree } from './edits.ts'
import { Budget, orRefusal, type Refusal, Refused, replyBytesMax } from './limits.ts'
import { type Parsed, parseJson } from './parser.ts'
import { DirectWriter, type DocumentStore, Draft, rootId, type StoredParts, withBudget } from './parts.ts'
import type { Path } from './path-parser.ts'
import { replyTooLarge, textOf } from './printer.ts'
import { select } from './selection.ts'
import { isContainer, isNode } from './slots.ts'

/**
 * Returns the compact JSON text of each value that a path matches, as UTF-8 with one character for each byte.
 * The document must not change during the steps. The result is a refusal if the path passes a limit.
 * Several calls share a limit if their parts come from `withBudget`.
 */
export function valuesAt(parts: StoredParts, path: Path): Steps<readonly string[] | Refusal> {
  return orRefusal(
    textsAt(new Draft(parts.budget === undefined ? withBudget(parts, new Budget()) : parts), path),
  )
}

function* textsAt(draft: Draft, path: Path): Steps<readonly string[]> {
  if (path.keys !== undefined) {
    const slot = valueAt(draft, path.keys)
    return slot === undefined ? [] : [isNode(slot) ? yield* textOf(draft, slot) : slot]
  }
  const texts: string[] = []
  let bytes = 0
  for (const { slot } of yield* select(draft, path)) {
    const text = yield* textOf(draft, slot)
    texts.push(text)
    bytes += text.length
    if (bytes > replyBytesMax) throw replyTooLarge()
    draft.work.pace(0)
    if (draft.work.takePause()) yield
  }
  return texts
}

/** Returns the compact JSON text of a whole document. */
export function documentText(parts: StoredParts): Steps<string> {
  const draft = new Draft(parts)
  return textOf(draft, rootOf(draft))
}

/** Checks that a text can become the document of a key. Returns the steps that write it, which cannot fail, or the refusal. */
export function prepareDocument(
  store: DocumentStore,
  key: string,
  text: string,
): Steps<{ write(): Steps<void> } | Refusal> {
  return orRefusal(
    (function* () {
      const parsed = yield* parseJson(text)
      checkWhole(store, key, parsed)
      return { write: () => writeWhole(store, key, parsed) }
    })(),
  )
}

/** Throws `Refused` if `writeWhole` may not follow. */
export function checkWhole(store: DocumentStore, key: string, { tree, valueCount }: Parsed): void {
  const refusal = store.refusalOf(key, typeof tree === 'string' ? 1 : valueCount)
  if (refusal !== undefined) throw new Refused(refusal)
}

/** Makes a value the document of a key, which keeps its TTL. */
export function* writeWhole(store: DocumentStore, key: string, { tree }: Parsed): Steps<void> {
  const writer = new DirectWriter(store, key)
  writer.end(yield* storeTree(writer, tree, rootId))
}

/** Returns the number of rows that `outlineOf` has for a document. */
export function outlineLengthOf(parts: StoredParts): number {
  const draft = new Draft(parts)
  const root = rootOf(draft)
  return isContainer(root) ? Math.max(1, lengthOf(draft, root)) : 1
}

/** Returns the rows [first, end) that show a document to people: the path and text of each child of the root, or of the root. */
export function* outlineOf(
  parts: StoredParts,
  first: number,
  end: number,
): Steps<(readonly [path: string, text: string])[]> {
  const draft = new Draft(parts)
  const root = rootOf(draft)
  const rows: (readonly [string, string])[] = []
  for (const { names, slots } of runsOf(draft, root, first, end)) {
    for (const [at, slot] of slots.entries()) {
      const key = names?.[at] ?? `${first + rows.length}`
      rows.push([/^"\w+"$/.test(key) ? `$.${key.slice(1, -1)}` : `$[${key}]`, yield* textOf(draft, slot)])
    }
  }
  return rows.length === 0 && first === 0 ? [['$', yield* textOf(draft, root)]] : rows
}
