// JSON.GET and JSON.MGET, which reply with JSON text.
import { type Steps, StringSet } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { valueAt } from './children.ts'
import { Refused, replyBytesMax } from './limits.ts'
import { type DocumentStore, Draft } from './parts.ts'
import { type Path, parsePath } from './path-parser.ts'
import { compact, Printer, replyTooLarge, type Style } from './printer.ts'
import { type Args, defaultPath, errors, pathIn, type Run, refusing, wrongCount } from './requests.ts'
import { quoted } from './scalars.ts'
import { type Match, select } from './selection.ts'
import { type Run as Children, isNode } from './slots.ts'

interface GetOptions {
  readonly style: Style
  /** The distinct paths, and the number of all. */
  readonly texts: StringSet
  readonly pathCount: number
}

const optionSizeMax = 'NOESCAPE'.length
const getInSteps = refusing(getAll)

/** JSON.GET. One short value at one place is the usual request, and needs no steps. */
export const get: Run = (store, args) => {
  const text = args[1] ?? defaultPath
  const path = args.length > 2 || (text[0] !== '$' && text[0] !== '.') ? undefined : parsePath(text)
  if (path === undefined || 'error' in path || path.keys === undefined) return getInSteps(store, args)
  const parts = store.partsOf(args[0] as string)
  if (parts === undefined) return null
  const slot = valueAt(new Draft(parts), path.keys)
  if (slot === undefined || isNode(slot)) return getInSteps(store, args)
  return path.isLegacy ? slot : `[${slot}]`
}

export const getMany: Run = refusing(function* (store, args) {
  const path = pathIn(args.at(-1) as string)
  const texts: (string | null)[] = []
  let bytes = 0
  for (const key of args.slice(0, -1)) {
    const parts = store.partsOf(key)
    const text = parts === undefined ? undefined : yield* textAt(new Draft(parts), path, compact)
    texts.push(text ?? null)
    bytes += text?.length ?? 0
    if (bytes > replyBytesMax) throw replyTooLarge()
    yield
  }
  return texts
})

function* getAll(store: DocumentStore, args: Args): Steps<Reply> {
  const { style, texts, pathCount } = yield* readOptions(args)
  const paths: Path[] = []
  for (const text of texts) {
    if (paths.push(pathIn(text)) > 1) yield
  }
  const parts = store.partsOf(args[0] as string)
  if (parts === undefined) return null
  const draft = new Draft(parts)
  if (pathCount <= 1) return (yield* textAt(draft, paths[0] ?? pathIn(defaultPath), style)) ?? errors.noPath
  // Several paths give an object. One JSONPath among them makes each result a list.
  const isLegacy = paths.every((path) => path.isLegacy)
  const printer = new Printer(draft, style)
  const names = [...texts].map(quoted)
  yield* printer.container(true, [{ names, slots: names }], 0, function* (at) {
    const matches = yield* select(draft, paths[at] as Path)
    if (!isLegacy) return yield* printer.container(false, runsOf(matches), 1)
    if (matches[0] === undefined) throw new Refused(errors.noPath.error)
    yield* printer.value(matches[0].slot, 1)
  })
  return printer.text()
}

/** Returns the white space and the paths of JSON.GET. As in Redis, options may stand anywhere after the key. */
function* readOptions(args: Args): Steps<GetOptions> {
  const style = { ...compact }
  const texts = new StringSet()
  let pathCount = 0
  for (let at = 1; at < args.length; at++) {
    const arg = args[at] as string
    const option = arg.length > optionSizeMax ? '' : arg.toLowerCase()
    if (option === 'indent' || option === 'newline' || option === 'space') {
      if (++at === args.length) throw new Refused(wrongCount('get').error)
      style[option] = args[at] as string
    } else if (option === 'format' && at + 1 < args.length) throw new Refused(errors.noFormat.error)
    else if (option !== 'noescape') {
      texts.add(arg)
      pathCount++
    }
    if (at % 256 === 0) yield
  }
  return { style, texts, pathCount }
}

/** Returns the list of a JSONPath's matches, or the first match of an older path. Undefined if the latter has none. */
function* textAt(draft: Draft, path: Path, style: Style): Steps<string | undefined> {
  const matches = yield* select(draft, path)
  const printer = new Printer(draft, style)
  if (!path.isLegacy) yield* printer.container(false, runsOf(matches), 0)
  else if (matches[0] === undefined) return undefined
  else yield* printer.value(matches[0].slot, 0)
  return printer.text()
}

function* runsOf(matches: readonly Match[]): Iterable<Children> {
  for (const { slot } of matches) yield { names: undefined, slots: [slot] }
}
