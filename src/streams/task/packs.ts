// A pack is a record of a shuffle topic: what one commit of a task sends to one partition, as lines of fields between tabs.
//
//     pack  = head ('\n' entry)*
//     head  = '1' sender [watermark idle-until input-end]   the mark holds after the entries; its last two fields may be empty
//     entry = kind time key value                           the key is a JSON string, and the value is frozen
import { QuorateError, utf8Decode } from '../../base/util/index.ts'
import type { Mark } from './watermarks.ts'

const version = '1'
/** In characters. A longer entry is a pack of its own. */
const packLengthMax = 64 * 1024

/** A record for port 0 or 1; a partial aggregate; a record that was late in its source partition. */
export type EntryKind = '0' | '1' | 'p' | 'l'

export interface Entry {
  readonly kind: EntryKind
  readonly timeMs: number
  readonly key: string
  readonly text: string
  /** Counts through the partitions of all stages that send to this one. */
  readonly sender: number
}

export interface Pack {
  readonly sender: number
  readonly mark: Mark | undefined
  readonly entries: readonly Entry[]
}

export function entryLine(kind: EntryKind, timeMs: number, key: string, text: string): string {
  return `${kind}\t${timeMs}\t${JSON.stringify(key)}\t${text}`
}

export function readEntry(line: string, sender: number): Entry {
  const keyAt = line.indexOf('\t', 2) + 1
  const textAt = line.indexOf('\t', keyAt) + 1
  const key = JSON.parse(line.slice(keyAt, textAt - 1)) as string
  return {
    kind: line[0] as EntryKind,
    timeMs: Number(line.slice(2, keyAt - 1)),
    key,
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
export function writePacks(sender: number, lines: readonly string[], mark: Mark | undefined): string[] {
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
  const [, given, from, mark] = /^(\d+)\t(\d+)(?:\t(.+))?$/.exec(head) ?? []
  if (given !== undefined && given !== version)
    throw new QuorateError(
      'format-unsupported',
      `${place()} was written by a newer version of quorate/streams`,
    )
  const sender = Number(from)
  if (!(sender < senderCount) || !lines.every((line) => /^[01pl]\t\d+\t"/.test(line)))
    throw new QuorateError(
      'data-damaged',
      `${place()} was not written by this program with these partition counts`,
    )
  const entries = lines.map((line) => readEntry(line, sender))
  return { sender, mark: mark === undefined ? undefined : readMark(mark), entries }
}
