// The rules of PROGRAM.outlines: which of its entries count, and what they allow a task. They do no I/O.
//
// The changes of a program form one line, and each gives it a fingerprint that it has never had. A task goes on from a checkpoint
// of an earlier version, but never from one of a later version. So a sender that has begun to send to an operator does so until
// that operator is removed, whichever workers come and go: what the operator gets from each partition has no gap.
import { QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { hasSameOrder, hasSameStages, type Outline, swapBetween } from '../plan/index.ts'

export interface Entry {
  /** The topic id of a changelog. It ties the entry to its state, so the entry stops counting when that state is deleted. */
  readonly state: string
  readonly outline: Outline
  /** The last change in which the program gained or lost stages. Later entries that only have other handlers repeat it. */
  readonly change?: Change | undefined
}

export interface Change {
  /** The number of the change, from 1. */
  readonly number: number
  readonly from: { readonly state: string; readonly fingerprint: string }
  readonly fingerprint: string
  /** The names of the new stages. */
  readonly added: readonly string[]
  /** The ids of the topics of the removed stages. */
  readonly retired: readonly string[]
}

/** Returns the entries that count for this state and these stages, in a program that has never gained or lost stages. */
export function countingOutlines(entries: readonly Entry[], { state, outline }: Entry): Entry[] {
  const counting: Entry[] = []
  for (const entry of entries) {
    if (entry.change !== undefined || entry.state !== state || !hasSameStages(entry.outline, outline))
      continue
    const last = counting.at(-1)
    if (last === undefined || isEditOf(last, entry)) counting.push(entry)
  }
  return counting
}

/**
 * Returns the entries that count, from the first change of the newest state on. If two changes start from one version, the first
 * counts.
 */
export function countingChanges(entries: readonly Entry[]): Entry[] {
  let counting: Entry[] = []
  for (const entry of entries) {
    const { change } = entry
    if (change === undefined) continue
    const last = counting.at(-1)
    if (change.number === 1 && change.from.state !== counting[0]?.change?.from.state) counting = [entry]
    else if (last !== undefined && (isChangeOf(last, change) || isEditOf(last, entry))) counting.push(entry)
  }
  return counting
}

/** Returns the changes in these entries, each once, in their order. */
export function changesOf(counting: readonly Entry[]): Change[] {
  const changes = counting.flatMap(({ change }) => change ?? [])
  return changes.filter(({ number }, i) => number !== changes[i - 1]?.number)
}

/** The fingerprints of the earlier versions from which a task of this stage can go on: those since the stage was added. */
export function earlierFingerprints(changes: readonly Change[], stage: string): string[] {
  const since = changes.findLastIndex(({ added }) => added.includes(stage)) + 1
  return changes.slice(since).map(({ from }) => from.fingerprint)
}

export function writeEntry(entry: Entry): Uint8Array {
  return utf8Encode(JSON.stringify({ quorateOutline: entry.change === undefined ? 1 : 2, ...entry }))
}

/** Parses an entry. Returns undefined if no worker has written the record. Error `format-unsupported`. */
export function readEntry(value: Uint8Array | undefined): Entry | undefined {
  const text = value && utf8Decode(value)
  if (text?.startsWith('{"quorateOutline":') !== true) return undefined
  const { quorateOutline, ...entry } = JSON.parse(text)
  if (quorateOutline === 1 || quorateOutline === 2) return entry
  throw new QuorateError('format-unsupported', 'a newer version of quorate/streams has run this program')
}

function isChangeOf(last: Entry, { from }: Change): boolean {
  return from.state === last.state && from.fingerprint === last.change?.fingerprint
}

function isEditOf(last: Entry, entry: Entry): boolean {
  const isSame = entry.state === last.state && entry.change?.fingerprint === last.change?.fingerprint
  return (
    isSame &&
    hasSameOrder(last.outline, entry.outline) &&
    swapBetween(last.outline, entry.outline) === undefined
  )
}
