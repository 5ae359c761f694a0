import type { PartitionName } from '../state/index.ts'

const digits = 20
const segmentExtension = '.log'
const indexExtension = '.index'
const numberDigits = 10
const compactedName = /^(\d{20})-(\d{10})\.log$/

export function partitionPath(directory: string, partition: PartitionName): string {
  return `${directory}/${partition}`
}

/** The names of all files of a segment begin with this. */
export function segmentStart(baseOffset: number): string {
  return String(baseOffset).padStart(digits, '0')
}

/** Sorted names of segments are in the order of their offsets. */
export function segmentName(baseOffset: number): string {
  return `${segmentStart(baseOffset)}${segmentExtension}`
}

export function segmentPath(directory: string, partition: PartitionName, baseOffset: number): string {
  return `${partitionPath(directory, partition)}/${segmentName(baseOffset)}`
}

/** The name or path of the index that belongs to the segment with this name or path. */
export function indexPath(segment: string): string {
  return `${segment.slice(0, -segmentExtension.length)}${indexExtension}`
}

/** The file that replaces the segment with this path after compaction. */
export function compactedPath(segment: string, number: number): string {
  return `${segment.slice(0, -segmentExtension.length)}-${String(number).padStart(numberDigits, '0')}${segmentExtension}`
}

/** Reads the name of a compacted segment. Undefined for other files. */
export function parseCompactedName(
  name: string,
): { readonly baseOffset: number; readonly number: number } | undefined {
  const [, baseOffset, number] = compactedName.exec(name) ?? []
  return baseOffset === undefined ? undefined : { baseOffset: Number(baseOffset), number: Number(number) }
}

/** Reads the name of a segment, compacted or not. Undefined for other files. */
export function baseOffsetOf(name: string): number | undefined {
  const baseOffset = Number(name.slice(0, digits))
  return name === segmentName(baseOffset) ? baseOffset : parseCompactedName(name)?.baseOffset
}

/** The file that compaction writes. It gets its final name when it is complete; a start deletes it. */
export function unfinishedPath(directory: string, partition: PartitionName): string {
  return `${partitionPath(directory, partition)}/compacting`
}

/** The temporary file for a compacted segment that is fetched from another member. A start deletes it. */
export function fetchedPath(directory: string, partition: PartitionName): string {
  return `${partitionPath(directory, partition)}/fetching`
}

/** The name of an empty file, which notes that the leader deleted this segment after the snapshot for which it was fetched. */
export function deletedName(baseOffset: number): string {
  return `${segmentStart(baseOffset)}.deleted`
}
