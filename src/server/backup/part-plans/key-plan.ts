import { counted, listed, type Plan, type PlanOptions, sizeText } from './plan.ts'
import {
  continuationText,
  otherRestoreText,
  restartWarnings,
  resumptionOf,
  type SavedSource,
  type UnfinishedRestore,
} from './resumption.ts'
import { type Room, shortageOf } from './room.ts'

/** Enough of a key to tell whether it is the same. */
export interface KeyFacts {
  readonly digest: string
  readonly lease: bigint
}

/** What a restore does with one key. `conflict`: the key would change, but neither --keep nor --replace was given. */
export type KeyFate = 'equal' | 'add' | 'overwrite' | 'delete' | 'keep' | 'conflict'

export interface KeySurvey extends PlanOptions, SavedSource {
  readonly target: string
  readonly marker: UnfinishedRestore | undefined
  readonly markerKey: string
  readonly nowMs: number
  /** Whether compaction has removed the revision at which the first run read the target. */
  readonly isCompacted: boolean
  /** How many saved keys under the prefix are left out, by reason. */
  readonly leftOut: { readonly leased: number; readonly expired: number }
  readonly counts: Readonly<Record<KeyFate, number>>
  /** The names of some conflicts. */
  readonly conflicts: readonly string[]
  /** How much of the store's quota the puts need. */
  readonly bytes: number
}

/**
 * Decides whether a saved key with a lease is restored. An ordinary lease says that its owner is alive, so its keys are left out:
 * a lock would come back that nobody holds. A lease with a deadline is only a TTL, so its keys are restored until then.
 */
export function leaseFateOf(
  lease: { readonly deadlineMs?: number } | undefined,
  nowMs: number,
): 'restored' | keyof KeySurvey['leftOut'] {
  if (lease?.deadlineMs === undefined) return 'leased'
  return lease.deadlineMs > nowMs ? 'restored' : 'expired'
}

/**
 * Decides what happens to one key. `saved` is undefined if the backup lacks the key or it is left out. Then a `found` key with a
 * lease always stays, because it may be a lock that is held.
 */
export function keyFateOf(
  saved: KeyFacts | undefined,
  found: KeyFacts | undefined,
  { onConflict }: PlanOptions,
): KeyFate {
  if (found === undefined) return 'add'
  if (saved?.digest === found.digest && saved.lease === found.lease) return 'equal'
  if (onConflict === 'keep' || (saved === undefined && found.lease !== 0n)) return 'keep'
  if (onConflict === 'refuse') return 'conflict'
  return saved === undefined ? 'delete' : 'overwrite'
}

export function planKeys(survey: KeySurvey, room: Room): Plan {
  const { target, marker, markerKey, leftOut, counts, conflicts, bytes } = survey
  const name = target === '' ? 'all keys' : `the keys under ${target}`
  const resumption = resumptionOf(marker, survey)
  if (marker !== undefined && resumption === 'refuse')
    return {
      lines: [`target    ${name}`],
      warnings: [],
      refusal: otherRestoreText(marker, markerKey),
      isDone: false,
    }
  const continued = resumption === 'continue' ? marker : undefined
  const lines = [
    `target    ${name}${continued === undefined ? '' : `: ${continuationText(continued, survey.nowMs)}`}`,
    `adds      ${counted(counts.add, 'key')}`,
    ...(counts.overwrite > 0 ? [`REPLACES  ${counted(counts.overwrite, 'key')}`] : []),
    ...(counts.delete > 0 ? [`DELETES   ${counted(counts.delete, 'key')}`] : []),
    `leaves    ${counted(counts.equal, 'key')} with the saved value, and ${counts.keep} with another value or a lease`,
    `omits     ${counted(leftOut.leased, 'saved key')} with an ordinary lease, and ${leftOut.expired} after their TTL`,
    `writes    ${sizeText(bytes)}, and its progress to ${markerKey}`,
  ]
  const conflict =
    `the target has ${counted(counts.conflict, 'key')} that the backup lacks or has with another value: ` +
    `${listed(conflicts, counts.conflict)}. Give --keep to add only the missing keys, --replace to get exactly ` +
    'the saved ones, or --as PREFIX to restore beside them'
  const shortage = shortageOf(room, bytes)
  const remedy = 'Delete keys and compact their history, or raise --quota-backend-bytes or enlarge the disks'
  const refusal = counts.conflict > 0 ? conflict : shortage && `the keys do not fit: ${shortage}. ${remedy}`
  const isDone = marker === undefined && counts.add + counts.overwrite + counts.delete + counts.conflict === 0
  const compaction =
    'the history since the first run is compacted. No delivered key comes back, but one that the target had before, ' +
    'and that a client has deleted since, can'
  const warnings = [
    ...restartWarnings(marker, survey),
    ...(continued && survey.isCompacted ? [compaction] : []),
  ]
  return { lines, warnings, refusal, isDone }
}

/** Returns the error text for a prefix without saved keys. `names` are all keys of the backup. `lastSeen` is a value for --at. */
export function missingKeysText(
  prefix: string,
  { savedAt, names, lastSeen }: { savedAt: string; names: Iterable<string>; lastSeen: string | undefined },
): string {
  const lacks = `the backup has no key under ${prefix} as of ${savedAt}`
  if (lastSeen !== undefined) return `${lacks}. It has some at another time: add --at ${lastSeen}`
  const parent = prefix.slice(0, prefix.lastIndexOf('/', prefix.length - 2) + 1)
  const [siblings, tops] = [new Set<string>(), new Set<string>()]
  const levelOf = (name: string, start: number): string =>
    name.slice(0, name.indexOf('/', start) + 1 || undefined)
  for (const name of names) {
    tops.add(levelOf(name, 1))
    if (name.startsWith(parent)) siblings.add(levelOf(name, Math.max(parent.length, 1)))
  }
  const shown = [...(siblings.size > 0 ? siblings : tops)].sort()
  return `${lacks}. It has ${shown.length === 0 ? 'no keys' : listed(shown)}`
}
