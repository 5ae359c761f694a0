import type { GroupRole, PlannerSettings, Split } from './contract.ts'
import type { HeldGroup, Layout } from './layout.ts'
import { amountOf, Scale } from './scale.ts'

/** With fewer groups than this for each node, the leaders cannot be spread. More groups would cost a request more log entries. */
const groupsPerNodeMin = 2
/**
 * A group splits when its duties equal the fair share of more than this many nodes. So small clusters keep one coordinator, with
 * which transactions cost less.
 */
const dutyNodesMax = 5
/** The most replicas for each node that splits may lead to. Groups never merge, and each replica costs memory and heartbeats. */
const replicasPerNodeMax = 100
/**
 * A Redis group splits at this size at the latest, because it is saved, loaded and moved as a whole, and one thread serves it.
 */
const redisBytesMax = 256 * 1024 * 1024

/** The groups of one role that should split, the most urgent first. `coarse` are those that keep the nodes uneven. */
export function wantedSplits(
  layout: Layout,
  role: GroupRole,
  coarse: ReadonlySet<HeldGroup>,
  { splitBytes, splitLoad }: PlannerSettings,
): Map<HeldGroup, Split['reason']> {
  const nodes = layout.takers(role)
  const scale = new Scale(role, nodes)
  const groups = layout.groups.filter((group) => group.role === role)
  const running = groups.filter(({ isSplitting }) => isSplitting).length
  const splittable = groups
    .filter(({ units, isPinned, isSplitting }) => units > 1 && !isPinned && !isSplitting)
    .filter(({ holders }) => holders.every(({ groups: held }) => held.size < replicasPerNodeMax))
    .map((group) => ({ group, size: scale.size(amountOf(group)) }))
    .sort((left, right) => right.size - left.size || right.group.units - left.group.units)
    .map(({ group }) => group)
  const bytesMax = role === 'redis' ? Math.min(splitBytes, redisBytesMax) : splitBytes
  const splits = new Map<HeldGroup, Split['reason']>()
  for (const group of splittable) {
    if (group.bytes > bytesMax) splits.set(group, 'large')
    else if (group.load > splitLoad) splits.set(group, 'busy')
    else if ((group.dutyPercent ?? 0) * nodes.length > 100 * dutyNodesMax) splits.set(group, 'uneven')
  }
  for (const group of splittable) {
    if (splits.has(group)) continue
    if (groups.length + running + splits.size < groupsPerNodeMin * nodes.length) splits.set(group, 'few')
  }
  // Splits for balance wait for all others, which may already make the groups small enough.
  if (splits.size + running > 0) return splits
  return new Map(splittable.filter((group) => coarse.has(group)).map((group) => [group, 'uneven']))
}
