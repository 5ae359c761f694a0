// The rules for the data of groups that an increment could not read.
import { utf8Encode } from '../../../base/util/index.ts'
import type { OfflineGroup } from '../../../kafka/backup/index.ts'
import type { ShardStart } from '../../../redis/slots/index.ts'
import { slotCount } from '../../../redis/structures/index.ts'
import type { RowKind } from './row-set.ts'

/** The data of an offline group: a partition group, a Redis shard, or the unsharded Redis databases. */
export interface OfflinePart extends Partial<OfflineGroup> {
  readonly group: number
  /** The backup has its writes up to this time. Undefined: it has no copy, so a restore leaves the part empty. */
  readonly savedMs?: number | undefined
  /** The first slot of a shard, and the one after its last. */
  readonly redisSlots?: readonly [first: number, end: number]
  /** The shards that have split from this shard since `savedMs`. The backup has their keys in this shard. */
  readonly children?: readonly number[]
  readonly hasDatabases?: true
}

/** The fields of a `Cursor` that this file needs. */
interface Places {
  readonly partitions: Readonly<Record<string, unknown>>
  readonly redis: Readonly<Record<number, unknown>>
  readonly older?: readonly OfflinePart[]
}

/** The row that lists the offline parts as JSON. It exists only while a group is offline. */
export const offlinePartsRow: RowKind<string> = { prefix: 'older', nameOf: () => '', encode: utf8Encode }

/** The groups that are not read for these parts. */
export function groupsOf(parts: readonly OfflinePart[]): number[] {
  return parts.flatMap(({ group, children = [] }) => [group, ...children])
}

export function partitionGroupsIn(parts: readonly OfflinePart[]): OfflineGroup[] {
  return parts.flatMap(({ group, partitions, topics = {}, coordinatorSlots = [] }) =>
    partitions === undefined ? [] : [{ group, partitions, topics, coordinatorSlots }],
  )
}

/** False for a partition group that has neither partitions nor coordinator slots. */
export function hasData({ partitions, coordinatorSlots = [] }: OfflinePart): boolean {
  return partitions === undefined || partitions.length + coordinatorSlots.length > 0
}

/** Whether `parts` has the group of `part` with the same `savedMs`. */
export function isAmong(
  part: OfflinePart,
  parts: readonly Pick<OfflinePart, 'group' | 'savedMs'>[],
): boolean {
  return parts.some(({ group, savedMs }) => group === part.group && savedMs === part.savedMs)
}

/** Returns the earliest `savedMs` of the parts, or undefined if one of them has no copy. */
export function oldestMsOf(parts: readonly Pick<OfflinePart, 'savedMs'>[]): number | undefined {
  const times = parts.flatMap(({ savedMs }) => savedMs ?? [])
  return times.length < parts.length ? undefined : Math.min(...times)
}

/**
 * Returns `part` with its `savedMs`. That is `lastMs`, the time of the last increment, unless its data was already among the
 * offline parts `before`, perhaps in another group. Then it is the earliest time of those parts.
 */
export function dated(
  part: OfflinePart,
  before: readonly OfflinePart[],
  lastMs: number | undefined,
): OfflinePart {
  const own = new Set([...(part.partitions ?? []), ...(part.coordinatorSlots ?? [])])
  const related = before.filter(
    ({ group, partitions = [], coordinatorSlots = [] }) =>
      group === part.group || [...partitions, ...coordinatorSlots].some((each) => own.has(each)),
  )
  return { ...part, savedMs: related.length === 0 ? lastMs : oldestMsOf(related) }
}

/** Returns the cursor without the positions of offline parts that have no copy, so that these are read from their start. */
export function withoutUnsaved<Cursor extends Places>(cursor: Cursor): Cursor {
  const unsaved = (cursor.older ?? []).filter(({ savedMs }) => savedMs === undefined)
  const names = new Set(unsaved.flatMap(({ group, partitions }) => partitions ?? String(group)))
  const without = <Place>(places: Readonly<Record<string, Place>>): Record<string, Place> =>
    Object.fromEntries(Object.entries(places).filter(([name]) => !names.has(name)))
  return { ...cursor, partitions: without(cursor.partitions), redis: without(cursor.redis) }
}

/**
 * Returns the offline parts among the shards. A shard that is not `known` has split from the one before it since the last
 * increment, so the backup has its keys in that parent. If the parent or a child is offline, none of them may replace that copy.
 */
export function offlineShards(
  shards: readonly ShardStart[],
  offline: readonly number[],
  known: ReadonlySet<number>,
): OfflinePart[] {
  const families: { readonly parent: ShardStart; readonly children: number[] }[] = []
  for (const shard of shards) {
    const last = families.at(-1)
    if (last !== undefined && known.has(last.parent.group) && !known.has(shard.group))
      last.children.push(shard.group)
    else families.push({ parent: shard, children: [] })
  }
  return families.flatMap(({ parent: { group, first }, children }, at): OfflinePart[] => {
    if (![group, ...children].some((each) => offline.includes(each))) return []
    return [{ group, redisSlots: [first, families[at + 1]?.parent.first ?? slotCount], children }]
  })
}
