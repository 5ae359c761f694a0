import { nearest } from '../../../base/util/index.ts'
import type { RestoreAction, RestoreResponses, SavedTopic } from '../../../kafka/backup/index.ts'
import { counted, listed, type Plan, sizeText } from './plan.ts'
import { type Room, shortageOf } from './room.ts'

interface TopicFacts {
  readonly saved: SavedTopic
  readonly target: string
  readonly found: RestoreResponses['inspect']
  readonly action: RestoreAction
  readonly replaces: boolean
  readonly room: Room
}

export function planTopic(facts: TopicFacts): Plan {
  const { saved, target, found, action } = facts
  const { partitions, configuration, places, schemas } = saved
  const offsets = partitions.reduce((sum, { start, end }) => sum + end - start, 0)
  const groups = [...new Set(places.map(({ group }) => group))].sort()
  const settings = Object.entries(configuration).map(([name, value]) => `${name}=${value}`)
  const fate = target === saved.name ? 'go on where they were' : 'start anew, because the name is another one'
  const missing = [...schemas.keys()].filter((id) => found.schemas[id] === undefined).map(String)
  const lines = [
    `records   ${counted(partitions.length, 'partition')}, ${counted(offsets, 'offset')}, ${sizeText(bytesAfter(saved, []))}`,
    `settings  ${settings.join(' ') || 'the defaults'}`,
    `groups    ${groups.length === 0 ? 'none' : `${listed(groups)}: they ${fate}`}`,
    `target    ${targetText(facts)}`,
  ]
  const schemaWarning =
    `the schema registry lacks the ids ${listed(missing)} of this topic's subjects. ` +
    'Consumers cannot decode such records until you import these schemas with their ids'
  const isOwnState = partitions[0]?.name === `${found.topic?.id}-0`
  const ownWarning =
    'this is a state of the topic that exists now. For one that was deleted before, give an earlier --at'
  const hasNewer = partitions.some(({ end }, number) => (found.topic?.ends[number] ?? 0) > end)
  const isDone = action === 'nothing' && !(facts.replaces && hasNewer)
  return {
    lines,
    warnings: [...(missing.length > 0 ? [schemaWarning] : []), ...(isOwnState ? [ownWarning] : [])],
    refusal: isDone ? undefined : refusalOf(facts),
    isDone,
  }
}

function targetText({ saved, target, found, action }: TopicFacts): string {
  const left = sizeText(bytesAfter(saved, found.topic?.ends ?? []))
  switch (action) {
    case 'create':
      return `creates ${target}; its clients wait until it is complete`
    case 'continue':
      return `continues the interrupted restore of ${target}: about ${left} are left`
    case 'restart':
      return `begins ${target} anew, because its interrupted restore was of another state`
    case 'replace':
      return `DELETES ${target} with its records and committed offsets first; its clients then wait`
    case 'nothing':
      return `${target} was restored from this state before; to do it again, delete the topic first`
    case 'refuse':
      return `${target} exists`
  }
}

function refusalOf({ saved, target, found, action, room }: TopicFacts): string | undefined {
  // The topic is restored already, so this run may only be the repetition of a finished one, and must delete nothing.
  if (action === 'nothing')
    return `clients have written to ${target} since that restore. To give up their records too, delete the topic first`
  if (action === 'refuse')
    return (
      `the topic ${target} exists, perhaps because a client has created it again. ` +
      'Give --as NAME to restore beside it, or --replace to delete it with its records'
    )
  const other = [...saved.schemas].filter(([id, checksum]) => (found.schemas[id] ?? checksum) !== checksum)
  if (other.length > 0)
    return (
      `the schema registry has other schemas under the ids ${listed(other.map(([id]) => String(id)))}, ` +
      'so consumers would decode the records wrongly. Restore into a cluster with the saved schemas, or with none'
    )
  const shortage = shortageOf(room, bytesAfter(saved, action === 'continue' ? (found.topic?.ends ?? []) : []))
  const credit = action === 'replace' || action === 'restart' ? `, such as ${target}` : ''
  return (
    shortage &&
    `the topic does not fit: ${shortage}. Delete topics first${credit}, or enlarge the disks or --disk-budget`
  )
}

/** Estimates the saved bytes after the offsets `ends`, assuming that the records of a partition have one size. */
function bytesAfter({ partitions }: SavedTopic, ends: readonly number[]): number {
  const left = partitions.map(({ start, end, files = [] }, number) => {
    const share = Math.min(Math.max(end - (ends[number] ?? 0), 0) / Math.max(end - start, 1), 1)
    return share * files.reduce((sum, { bytes }) => sum + bytes, 0)
  })
  return Math.ceil(left.reduce((sum, bytes) => sum + bytes, 0))
}

/** Returns the error text for a missing topic. `lastSeen` is the value for --at of the newest state known to have it. */
export function missingTopicText(
  name: string,
  { savedAt, names, lastSeen }: { savedAt: string; names: readonly string[]; lastSeen: string | undefined },
): string {
  const lacks = `the backup has no topic ${name} as of ${savedAt}`
  if (lastSeen !== undefined) return `${lacks}. It has one at another time: add --at ${lastSeen}`
  const near = nearest(name, names)
  const has = names.length === 0 ? 'It has no topics' : `It has ${listed(names.toSorted())}`
  return near === undefined ? `${lacks}. ${has}` : `${lacks}; did you mean ${near}? ${has}`
}
