// A pack is a record of a shuffle topic: what one commit of a task sends to one partition, as lines of fields between tabs.
//
//     pack  = head ('\n' entry)*
//     head  = version sender['/' count] [watermark idle-until input-end]   the mark holds after the entries
//     entry = kind time['/' position]['@' written] key value               the key is JSON, and the value is frozen
//
// Version 2 adds positions and the key null. Version 3 is for a source that has gained partitions, or may have: it adds their
// count, and `written`. Version 1 is only read, because shuffle topics can still hold it.
import { QuorateError, utf8Decode } from '../../base/util/index.ts'
import type { Mark } from './watermarks.ts'

const entryPatterns: Readonly<Record<string, RegExp>> = {
  1: /^[01pl]\t\d+\t"/,
  2: /^[01pl]\t\d+(?:\/\d+)?\t(?:"|null\t)/,
  3: /^[01pl]\t\d+(?:\/\d+)?(?:@\d+)?\t(?:"|null\t)/,
}
const headPattern = /^(\d+)\t(\d+)(?:\/(\d{1,6}))?(?:\t(.+))?$/
/** The longest pack, in characters. A longer entry is a pack of its own. */
const packLengthMax = 64 * 1024

/** `0` or `1`: a record for that port. `p`: a partial aggregate. `l`: a record that was late in its source partition. */
export type EntryKind = '0' | '1' | 'p' | 'l'

export interface Line {
  readonly kind: EntryKind
  readonly timeMs: number
  /** The entry's place in the order of time: its own time, or the watermark if it was behind that. */
  readonly positionMs: number
  /**
   * The timestamp of the source record. It is set only for a table with times of its own whose keys may have moved to other
   * partitions.
   */
  readonly writtenMs?: number | undefined
  readonly key: string | undefined
  readonly text: string
}

export interface Entry extends Line {
  /** The number of the sending task: see `Senders`. */
  readonly sender: number
}

export interface Pack {
  readonly sender: number
  /** The partition count of the sender's source. Only version 3 has it. */
  readonly sourceCount?: number | undefined
  readonly mark: Mark | undefined
  readonly entries: readonly Entry[]
}

export function entryLine({ kind, timeMs, positionMs, writtenMs, key, text }: Line): string {
  const placed = positionMs === timeMs ? timeMs : `${timeMs}/${positionMs}`
  const times = writtenMs === undefined ? placed : `${placed}@${writtenMs}`
  return `${kind}\t${times}\t${JSON.stringify(key ?? null)}\t${text}`
}

export function readEntry(line: string, sender: number): Entry {
  const keyAt = line.indexOf('\t', 2) + 1
  const textAt = line.indexOf('\t', keyAt) + 1
  const times = line.slice(2, keyAt - 1)
  let timeMs = Number(times)
  let positionMs = timeMs
  let writtenMs: number | undefined
  if (Number.isNaN(timeMs)) {
    const [placed = '', written] = times.split('@')
    const [time, position = time] = placed.split('/')
    timeMs = Number(time)
    positionMs = Number(position)
    if (written !== undefined) writtenMs = Number(written)
  }
  return {
    kind: line[0] as EntryKind,
    timeMs,
    positionMs,
    writtenMs,
    key: (JSON.parse(line.slice(keyAt, textAt - 1)) as string | null) ?? undefined,
    text: line.slice(textAt),
    sender,
  }
}

export function markText({ watermarkMs, idleUntilMs, inputEndMs }: Mark): string {
  return `${watermarkMs}\t${idleUntilMs ?? ''}\t${inputEndMs ?? ''}`
}

export function readMark(text: string): Mark {
  const [watermarkMs = Number.NaN, idleUntilMs, inputEndMs] = text
    .split('\t')
    .map((field) => (field === '' ? undefined : Number(field)))
  return { watermarkMs, idleUntilMs, inputEndMs }
}

/** Returns the lines as packs, at least one. The last pack has the mark. */
export function writePacks(
  { sender, sourceCount }: Pick<Pack, 'sender' | 'sourceCount'>,
  lines: readonly string[],
  mark: Mark | undefined,
): string[] {
  const head = sourceCount === undefined ? `2\t${sender}` : `3\t${sender}/${sourceCount}`
  const packs: string[] = []
  let body = ''
  for (const line of lines) {
    if (body !== '' && body.length + line.length > packLengthMax) {
      packs.push(head + body)
      body = ''
    }
    body += `\n${line}`
  }
  packs.push(mark === undefined ? head + body : `${head}\t${markText(mark)}${body}`)
  return packs
}

/** `place` names the record in errors. Errors: `format-unsupported`, `data-damaged`. */
export function readPack(bytes: Uint8Array | undefined, place: () => string): Pack {
  const [head = '', ...lines] = ((bytes && utf8Decode(bytes)) ?? '').split('\n')
  const [, version = '1', from, count, mark] = headPattern.exec(head) ?? []
  const pattern = entryPatterns[version]
  if (pattern === undefined)
    throw new QuorateError(
      'format-unsupported',
      `${place()} was written by a newer version of quorate/streams`,
    )
  const sender = Number(from)
  const isHeadRight = from !== undefined && (version === '3') === (count !== undefined)
  if (!isHeadRight || !lines.every((line) => pattern.test(line))) throw foreignPack(place())
  return {
    sender,
    sourceCount: count === undefined ? undefined : Number(count),
    mark: mark === undefined ? undefined : readMark(mark),
    entries: lines.map((line) => readEntry(line, sender)),
  }
}

export function foreignPack(place: string): QuorateError {
  return new QuorateError(
    'data-damaged',
    `${place} was not written by this program with these partition counts`,
  )
}
