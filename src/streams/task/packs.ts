// A pack is a record of a shuffle topic: what one commit of a task sends to one partition, as lines of fields between tabs.
//
//     pack  = head ('\n' entry)*
//     head  = version sender [watermark idle-until input-end]   the mark holds after the entries; its last two may be empty
//     entry = kind time['/' position] key value                 the key is JSON, and the value is frozen
//
// Only version 2 has positions and the key null. Other packs keep version 1, so workers of older releases can read them.
import { QuorateError, utf8Decode } from '../../base/util/index.ts'
import type { Mark } from './watermarks.ts'

const entryPatterns: Readonly<Record<string, RegExp>> = {
  1: /^[01pl]\t\d+\t"/,
  2: /^[01pl]\t\d+(?:\/\d+)?\t(?:"|null\t)/,
}
/** In characters. A longer entry is a pack of its own. */
const packLengthMax = 64 * 1024

/** A record for port 0 or 1; a partial aggregate; a record that was late in its source partition. */
export type EntryKind = '0' | '1' | 'p' | 'l'

export interface Line {
  readonly kind: EntryKind
  readonly timeMs: number
  /** Its place in the order of time: its own time, or the watermark if it was behind that. */
  readonly positionMs: number
  readonly key: string | undefined
  readonly text: string
}

export interface Entry extends Line {
  /** Counts through the partitions of all stages that send to this one. */
  readonly sender: number
}

export interface Pack {
  readonly sender: number
  readonly mark: Mark | undefined
  readonly entries: readonly Entry[]
}

export function needsVersion2({ timeMs, positionMs, key }: Line): boolean {
  return positionMs !== timeMs || key === undefined
}

export function entryLine({ kind, timeMs, positionMs, key, text }: Line): string {
  const times = positionMs === timeMs ? timeMs : `${timeMs}/${positionMs}`
  return `${kind}\t${times}\t${JSON.stringify(key ?? null)}\t${text}`
}

export function readEntry(line: string, sender: number): Entry {
  const keyAt = line.indexOf('\t', 2) + 1
  const textAt = line.indexOf('\t', keyAt) + 1
  const times = line.slice(2, keyAt - 1)
  const slashAt = times.indexOf('/')
  const positionMs = Number(times.slice(slashAt + 1))
  return {
    kind: line[0] as EntryKind,
    timeMs: slashAt < 0 ? positionMs : Number(times.slice(0, slashAt)),
    positionMs,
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

/** At least one pack. The last has the mark. */
export function writePacks(
  version: 1 | 2,
  sender: number,
  lines: readonly string[],
  mark: Mark | undefined,
): string[] {
  const head = `${version}\t${sender}`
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
export function readPack(bytes: Uint8Array | undefined, senderCount: number, place: () => string): Pack {
  const [head = '', ...lines] = ((bytes && utf8Decode(bytes)) ?? '').split('\n')
  const [, version = '1', from, mark] = /^(\d+)\t(\d+)(?:\t(.+))?$/.exec(head) ?? []
  const pattern = entryPatterns[version]
  if (pattern === undefined)
    throw new QuorateError(
      'format-unsupported',
      `${place()} was written by a newer version of quorate/streams`,
    )
  const sender = Number(from)
  if (!(sender < senderCount) || !lines.every((line) => pattern.test(line)))
    throw new QuorateError(
      'data-damaged',
      `${place()} was not written by this program with these partition counts`,
    )
  const entries = lines.map((line) => readEntry(line, sender))
  return { sender, mark: mark === undefined ? undefined : readMark(mark), entries }
}
