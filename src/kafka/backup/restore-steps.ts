// What the restore of one topic and a running cluster say to each other, as JSON. docs/internals/formats/backups.md explains it.
import { crc32c } from '../../base/util/index.ts'
import type { AbortedTransaction } from '../state/index.ts'

/** A request of a restore. Each can be repeated, and sent to another node than the one before. */
export type RestoreStep = InspectStep | BeginStep | GroupsStep | WriteStep | FinishStep

/** Asks what the cluster has of a topic and its schemas, and changes nothing. */
export interface InspectStep {
  readonly step: 'inspect'
  readonly topic: string
  readonly schemaIds: readonly number[]
}

/** Creates the topic, hidden from clients, unless an earlier run has done so. */
export interface BeginStep {
  readonly step: 'begin'
  readonly topic: string
  /** Identifies the saved content, so that a repeated restore recognises its own topic. */
  readonly source: string
  /** A topic of this name may be deleted. */
  readonly replaces: boolean
  readonly partitions: number
  readonly configuration: Readonly<Record<string, string>>
  readonly replicationFactor?: number | undefined
}

/** Restores how far groups have read. The state of a share group is in hex. */
export interface GroupsStep {
  readonly step: 'groups'
  readonly id: string
  readonly places: readonly GroupPlace[]
}

export type GroupPlace = { readonly group: string; readonly partition: number } & (
  | { readonly offset: number; readonly metadata: string }
  | { readonly state: string }
)

/**
 * Carries a piece of whole batches that have `size` bytes together: their bytes from `position` on. A node keeps pieces in memory
 * until it has the last one. The other fields are those of `RestoreCommand`.
 */
export interface WriteStep {
  readonly step: 'write'
  readonly id: string
  readonly partition: number
  readonly after: number
  readonly startOffset: number
  readonly aborted: readonly AbortedTransaction[]
  readonly position: number
  readonly size: number
}

/** Shows the topic to clients, if its partitions have these ends. */
export interface FinishStep {
  readonly step: 'finish'
  readonly id: string
  readonly ends: readonly number[]
}

export interface RestoreResponses {
  readonly inspect: {
    readonly topic: FoundTopic | undefined
    /** The checksums of the requested schemas that the registry has, by id. */
    readonly schemas: Readonly<Record<number, number>>
  }
  readonly begin: FoundTopic
  readonly groups: object
  /** The end of the partition. Undefined before the last piece. */
  readonly write: { readonly end: number | undefined }
  readonly finish: object
}

export interface FoundTopic {
  readonly id: string
  readonly restore: TopicRestore | undefined
  /** The end offsets of the partitions, which may be stale. Empty unless a restore has created the topic. */
  readonly ends: readonly number[]
}

/** The mark in the catalog entry of a topic that comes from a backup. */
export interface TopicRestore {
  readonly source: string
  /** Clients do not see the topic yet. */
  readonly isRunning?: true
}

/**
 * What a restore does, depending on whether a topic with the target name exists. `restart` first deletes an unfinished restore
 * from another source. No client has seen that topic.
 */
export type RestoreAction = 'create' | 'continue' | 'restart' | 'replace' | 'nothing' | 'refuse'

/**
 * Returns what a restore does about the topic that it found. A finished restore is never done again, because clients may have
 * written since.
 */
export function restoreActionOf(
  found: { readonly restore?: TopicRestore | undefined } | undefined,
  { source, replaces }: Pick<BeginStep, 'source' | 'replaces'>,
): RestoreAction {
  if (found === undefined) return 'create'
  const isSame = found.restore?.source === source
  if (found.restore?.isRunning) return isSame ? 'continue' : 'restart'
  if (isSame) return 'nothing'
  return replaces ? 'replace' : 'refuse'
}

/**
 * Returns why a value from a client is no valid step, or undefined if it is one. Its numbers and texts go into commands, which
 * every replica must be able to apply.
 */
export function restoreStepProblem(step: RestoreStep): string | undefined {
  const hasForm = (counts: unknown[], texts: unknown[]): boolean =>
    counts.every((each) => Number.isSafeInteger(each) && Number(each) >= 0) &&
    texts.every((each) => typeof each === 'string')
  const all = <Item>(list: readonly Item[], isValid: (item: Item) => boolean): boolean =>
    Array.isArray(list) && list.every((item) => item !== null && isValid(item))
  const isPlace = (place: GroupPlace): boolean =>
    typeof place === 'object' && 'state' in place
      ? hasForm([place.partition], [place.group, place.state]) && /^(?:[\da-f]{2})*$/.test(place.state)
      : hasForm([place.partition, place.offset], [place.group, place.metadata])
  const isValid = (): boolean => {
    switch (step.step) {
      case 'inspect':
        return hasForm([], [step.topic]) && all(step.schemaIds, Number.isSafeInteger)
      case 'begin':
        return hasForm(
          [step.partitions, step.partitions - 1, step.replicationFactor ?? 1],
          [step.topic, step.source, ...Object.values(step.configuration ?? [null])],
        )
      case 'groups':
        return hasForm([], [step.id]) && all(step.places, isPlace)
      case 'write':
        return (
          hasForm([step.partition, step.after, step.startOffset, step.position, step.size], [step.id]) &&
          all(step.aborted, (each) => hasForm([each.producerId, each.firstOffset, each.lastOffset], []))
        )
      case 'finish':
        return hasForm([], [step.id]) && all(step.ends, Number.isSafeInteger)
      default:
        return false
    }
  }
  return isValid() ? undefined : `this release knows no such step of a restore: ${String(step.step)}`
}

export function schemaEntryName(id: number): string {
  return `schemas/id/${id}`
}

/** Returns the checksum of the text of a schema, which follows the first line of its entry. */
export function schemaChecksumOf(entry: Uint8Array): number {
  return crc32c(entry.subarray(entry.indexOf(10) + 1))
}
