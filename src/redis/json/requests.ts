// What the commands share: their arguments, the way from a key and a path to its matches, and the two forms of a reply.
import { afterFirstStep, type Steps, StringSet, sortInSteps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { parseInteger } from '../structures/index.ts'
import { type Change, changeAt, stepsPerChange } from './edits.ts'
import { Budget, depthMax, orRefusal, type Refusal, Refused, tooDeep } from './limits.ts'
import { type DocumentStore, Draft, type StoredParts, withBudget } from './parts.ts'
import { type Path, parsePath } from './path-parser.ts'
import { keysOf, type Match, select } from './selection.ts'

export type Args = readonly string[]

/** Runs a command. `args` follow its name, and there are enough of them. Its keys are documents or missing, except for MGET. */
export type Run = (store: DocumentStore, args: Args) => Reply | Steps<Reply>

/** The matches of a path in the document of a key. */
export interface Found {
  readonly key: string
  readonly draft: Draft
  readonly path: Path
  readonly matches: readonly Match[]
}

/** The path of a request that names none. */
export const defaultPath = '.'

/** These errors have the wording of Redis, because clients compare them. */
export const errors = {
  noKey: { error: "ERR could not perform this operation on a key that doesn't exist" },
  noPath: { error: 'ERR Path does not exist' },
  noArray: { error: 'ERR Path does not exist or not an array' },
  noObject: { error: 'ERR Path does not exist or not an object' },
  syntax: { error: 'ERR syntax error' },
  noFormat: { error: 'ERR Quorate leaves out the option FORMAT. Replies contain JSON text' },
} as const

export function wrongCount(command: string): Refusal {
  return { error: `ERR wrong number of arguments for 'json.${command}' command` }
}

export function wrongKind(expected: string): Refusal {
  return { error: `WRONGTYPE wrong type of path value - expected ${expected}` }
}

/** Returns a command whose steps may throw `Refused`. Usually they end at once, and the caller gets a plain reply. */
export function refusing(run: (store: DocumentStore, args: Args) => Steps<Reply>): Run {
  return (store, args) => afterFirstStep<Reply>(orRefusal(run(withOneBudget(store, args), args)))
}

/** Returns the store for one command. All its documents share a budget, to which the request and each distinct key add. */
function withOneBudget(store: DocumentStore, args: Args): DocumentStore {
  const budget = new Budget()
  budget.allow(args.reduce((sum, { length }) => sum + length + 1, 0))
  const counted = new StringSet()
  const partsOf = (key: string): StoredParts | undefined => {
    const parts = store.partsOf(key)
    if (parts === undefined) return undefined
    if (counted.has(key)) return { get: (name) => parts.get(name), bytes: parts.bytes, budget }
    counted.add(key)
    return withBudget(parts, budget)
  }
  return { ...store, partsOf }
}

/** Returns a parsed path. Throws `Refused`. */
export function pathIn(text: string): Path {
  const path = parsePath(text)
  if ('error' in path) throw new Refused(path.error)
  return path
}

/** Returns an index of an array. One beyond 2^53 is rounded, which keeps it outside of every array. Throws `Refused`. */
export function indexIn(text: string): number {
  const index = parseInteger(text)
  if (index === undefined) throw new Refused('ERR value is not an integer or out of range')
  return Number(index)
}

/** Returns the matches of a path, or undefined if the key has no document. */
export function* find(store: DocumentStore, key: string, path: Path): Steps<Found | undefined> {
  const parts = store.partsOf(key)
  if (parts === undefined) return undefined
  const draft = new Draft(parts)
  return { key, draft, path, matches: yield* select(draft, path) }
}

/** Like `find`, for a write. Throws `Refused` if the key is missing. */
export function* findExisting(store: DocumentStore, key: string, pathText: string): Steps<Found> {
  const found = yield* find(store, key, pathIn(pathText))
  if (found === undefined) throw new Refused(errors.noKey.error)
  return found
}

/** Throws `Refused` if a value with this many levels may not be put inside of `depth` arrays and objects. */
export function checkDepth(depth: number, levelCount: number): void {
  if (depth + levelCount > depthMax) throw tooDeep()
}

/**
 * Changes each match in the draft. `changeOf` gets the match with its index, and returns undefined to skip it. The deepest come
 * first by default, because a change of an array or object can move or remove the matches within it.
 */
export function* changeEach(
  { draft, matches }: Pick<Found, 'draft' | 'matches'>,
  changeOf: (match: Match, at: number) => Change | undefined,
  order: 'deepest first' | 'as matched' = 'deepest first',
): Steps<void> {
  // This refuses too many matches before they are sorted.
  draft.work.spend(stepsPerChange * matches.length)
  const depthAt = (at: number): number => (matches[at] as Match).depth
  const indexes = Array.from(matches.keys())
  const isInOrder = matches.length < 2 || order === 'as matched'
  for (const at of isInOrder
    ? indexes
    : yield* sortInSteps(indexes, (one, other) => depthAt(other) - depthAt(one))) {
    const match = matches[at] as Match
    const change = changeOf(match, at)
    if (change !== undefined) yield* changeAt(draft, keysOf(match), change)
    else if (draft.work.takePause()) yield
  }
}

/** Writes the changes of a command that may have added something. Throws `Refused` before it writes. */
export function save(store: DocumentStore, { draft, key }: Pick<Found, 'draft' | 'key'>): Steps<void> {
  draft.check(store, key)
  return draft.save(store, key)
}
