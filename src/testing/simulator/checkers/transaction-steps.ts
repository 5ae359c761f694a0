/** Extracts from one recorded call which versions of keys it wrote and read. `checkTransactions` uses the result. */
import type { RecordedCall } from './history.ts'
import {
  isInSpan,
  type KeySpan,
  type ModelCompare,
  type ModelPair,
  type ModelRequest,
  type ModelResult,
  type SimpleRequest,
} from './kv-model.ts'

/** `replaced`: overwritten by a later step of the same transaction. `not made`: failed, or in the branch not taken. */
export type PutState = 'written' | 'replaced' | 'not made'

export interface TransactionSteps {
  readonly puts: readonly { readonly key: string; readonly value: string; readonly state: PutState }[]
  /** Keys for which the call wrote the existing value again, or may have. */
  readonly keeps: readonly string[]
  /** Spans in which an answered call deleted something. */
  readonly deletions: readonly KeySpan[]
  /** Versions of other calls that this call read, known by revision, value or both. */
  readonly reads: readonly { readonly key: string; readonly revision?: number; readonly value?: string }[]
  /** Spans in which the call found no other keys than `present`. */
  readonly absences: readonly { readonly span: KeySpan; readonly present: ReadonlySet<string> }[]
  /** Reads that contradict the call's own earlier steps. */
  readonly faults: readonly string[]
}

type Draft = { -readonly [Name in keyof TransactionSteps]: TransactionSteps[Name][number][] }

export function stepsOfCall({ request, outcome }: RecordedCall): TransactionSteps {
  const draft: Draft = { puts: [], keeps: [], deletions: [], reads: [], absences: [], faults: [] }
  if (outcome.kind === 'answered') {
    const made = madeSteps(draft, request, outcome.result)
    const steps = made.map(({ step }) => step)
    addMade(draft, made)
    addPuts(draft, steps, 'written')
  } else addAllBranches(draft, request, outcome.kind === 'unknown' ? 'written' : 'not made')
  return draft
}

interface MadeStep {
  readonly step: SimpleRequest
  readonly result: ModelResult | undefined
}

/** Returns the executed steps in order. Adds the other branches and the comparisons that held to the draft. */
function madeSteps(draft: Draft, request: ModelRequest, result: ModelResult | undefined): MadeStep[] {
  if (result?.kind === 'refused') {
    addAllBranches(draft, request, 'not made')
    return []
  }
  if (request.kind !== 'transaction') return [{ step: request, result }]
  const succeeded = result?.kind === 'transaction' && result.succeeded
  const results = result?.kind === 'transaction' ? result.results : []
  const [made, other] = succeeded ? [request.success, request.failure] : [request.failure, request.success]
  if (succeeded) for (const compare of request.compare) addCompare(draft, compare)
  for (const step of other) addAllBranches(draft, step, 'not made')
  return made.flatMap((step, i) => madeSteps(draft, step, results[i]))
}

/** Adds all branches of a request whose execution is unknown. */
function addAllBranches(draft: Draft, request: ModelRequest, state: PutState): void {
  if (request.kind !== 'transaction') {
    addPuts(draft, [request], state)
    return
  }
  for (const branch of [request.success, request.failure]) {
    const simple = branch.filter((step) => step.kind !== 'transaction')
    addPuts(draft, simple, state)
    for (const step of branch) if (step.kind === 'transaction') addAllBranches(draft, step, state)
  }
}

function addPuts(draft: Draft, steps: readonly SimpleRequest[], state: PutState): void {
  for (const [i, step] of steps.entries()) {
    if (step.kind !== 'put') continue
    const { key, value } = step
    const isReplaced = steps.slice(i + 1).some((later) => {
      if (later.kind === 'put') return later.key === key
      return later.kind === 'delete' && isInSpan(key, later)
    })
    if (step.ignoreValue === true && state === 'not made') continue
    if (step.ignoreValue === true) draft.keeps.push(key)
    else draft.puts.push({ key, value, state: isReplaced && state === 'written' ? 'replaced' : state })
  }
}

/** Adds what a comparison that held tells about a key. Only tests for equality tell something. */
function addCompare(draft: Draft, { key, end, target, result, operand }: ModelCompare): void {
  if (result !== 'equal' || end !== '' || target === 'lease') return
  if (target === 'value') draft.reads.push({ key, value: String(operand) })
  else if (Number(operand) === 0) draft.absences.push({ span: { key, end: '' }, present: new Set() })
  else if (target === 'mod') draft.reads.push({ key, revision: Number(operand) })
}

/** Changes that a transaction has made so far. */
interface Own {
  /** Undefined: the transaction kept an existing value, which the history does not contain. */
  readonly puts: Map<string, string | undefined>
  readonly deleted: KeySpan[]
}

function addMade(draft: Draft, made: readonly MadeStep[]): void {
  const own: Own = { puts: new Map(), deleted: [] }
  for (const { step, result } of made) {
    if (step.kind === 'put') {
      if (result?.kind === 'put' && result.previous !== undefined) addPair(draft, result.previous, own)
      own.puts.set(step.key, step.ignoreValue === true ? undefined : step.value)
    } else if (step.kind === 'delete') {
      if (result?.kind !== 'delete') continue
      for (const pair of result.previous ?? []) addPair(draft, pair, own)
      for (const key of [...own.puts.keys()]) if (isInSpan(key, step)) own.puts.delete(key)
      own.deleted.push(step)
      if (result.deleted > 0) draft.deletions.push(step)
    } else if (result?.kind === 'range' && (step.variant?.revision ?? 0) === 0) {
      addRange(draft, step, result, own)
    }
  }
}

function addPair(draft: Draft, { key, value, modRevision }: ModelPair, own: Own): void {
  const written = own.puts.get(key)
  if (own.puts.has(key)) {
    if (written === undefined || written === value) return
    draft.faults.push(`wrote ${key}=${written} and then read ${value}`)
  } else if (own.deleted.some((one) => isInSpan(key, one))) {
    draft.faults.push(`deleted ${key} and then read ${value}`)
  } else draft.reads.push({ key, revision: modRevision, value })
}

function addRange(
  draft: Draft,
  span: SimpleRequest & { readonly kind: 'range' },
  { pairs, count }: ModelResult & { readonly kind: 'range' },
  own: Own,
): void {
  if (span.variant?.keysOnly !== true) for (const pair of pairs) addPair(draft, pair, own)
  // A limit or a filter may have hidden keys that exist.
  if (pairs.length !== count) return
  const present = new Set(pairs.map(({ key }) => key))
  for (const key of own.puts.keys()) {
    if (isInSpan(key, span) && !present.has(key)) draft.faults.push(`wrote ${key} and then did not find it`)
  }
  if (own.deleted.length > 0) return
  draft.absences.push({ span, present: new Set([...present, ...own.puts.keys()]) })
}
