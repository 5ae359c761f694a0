import { mergedPartitionsMax } from '../topic-data.ts'

/** Which records of a topic are shown. The fields are the options of its address, and the empty text is their default. */
export interface RecordChoice {
  /** The searched text, and where: "key", "value" or "headers". */
  readonly q: string
  readonly in: string
  /** "3", or a range such as "256-511". */
  readonly partition: string
  /** "oldest", "offset" or "time". Default: the newest record. */
  readonly start: string
  /** The offset or the time. An address has the time in UTC, so that it means the same everywhere. */
  readonly at: string
  /** "earlier": backward from the offset or time. */
  readonly toward: string
}

export function recordChoiceOf(options: URLSearchParams): RecordChoice {
  const of = (name: string): string => options.get(name) ?? ''
  return {
    q: of('q'),
    in: of('in'),
    partition: of('partition'),
    start: of('start'),
    at: of('at'),
    toward: of('toward'),
  }
}

export function hasPlace({ start }: RecordChoice): boolean {
  return start === 'offset' || start === 'time'
}

export function isBackward(choice: RecordChoice): boolean {
  return hasPlace(choice) ? choice.toward === 'earlier' : choice.start !== 'oldest'
}

/** The parameters of /page/scan, or what is wrong with the choice. */
export function scanQuery(choice: RecordChoice): Readonly<Record<string, string>> | string {
  const { q, partition, start, at } = choice
  const query: Record<string, string> = {
    text: q,
    in: choice.in || 'all',
    schemas: '',
    ...(isBackward(choice) && { backward: '' }),
  }
  if (partition !== '') {
    const [, first, last = first] = /^(\d{1,9})(?:-(\d{1,9}))?$/.exec(partition) ?? []
    const count = Number(last) - Number(first) + 1
    if (first === undefined || count < 1 || count > mergedPartitionsMax)
      return `"${partition}" is no partition, and no range of up to ${mergedPartitionsMax}.`
    Object.assign(query, { first, count: String(count) })
  }
  if (start === 'offset') {
    // The console shows offsets with commas.
    query.offset = at.replace(/[,_\s]/g, '')
    if (!/^\d{1,15}$/.test(query.offset)) return `"${at}" is no offset. Type a whole number from 0 on.`
  } else if (start === 'time') {
    const timeMs = /^\d{1,15}$/.test(at) ? Number(at) : Date.parse(at)
    if (Number.isNaN(timeMs)) return `"${at}" is no time.`
    query.time = String(Math.max(timeMs, 0))
  } else if (start !== '' && start !== 'oldest') return `"${start}" is no place in a topic.`
  return query
}

/** The entries of the menu of partitions: all of them, in ranges if they are too many to merge, and then each one. */
export function partitionChoices(count: number): readonly (readonly [value: string, text: string])[] {
  const ranges = Array.from({ length: Math.ceil(count / mergedPartitionsMax) }, (_, i) => {
    const [first, last] = [i * mergedPartitionsMax, Math.min((i + 1) * mergedPartitionsMax, count) - 1]
    const text = count > mergedPartitionsMax ? `Partitions ${first}–${last}` : 'All partitions'
    return [i === 0 ? '' : `${first}-${last}`, text] as const
  })
  return [...ranges, ...Array.from({ length: count }, (_, i) => [String(i), `Partition ${i}`] as const)]
}

/** "2026-01-31 14:05:09.120" in the browser's time zone. */
export function localTimeText(timeMs: number): string {
  const local = new Date(timeMs - new Date(timeMs).getTimezoneOffset() * 60_000)
  // A producer may give a record any number as its time.
  return Number.isNaN(local.getTime()) ? String(timeMs) : local.toISOString().replace('T', ' ').slice(0, -1)
}
