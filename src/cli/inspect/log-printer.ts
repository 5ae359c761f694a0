import { print, printMessage } from '../../base/terminal/index.ts'
import type { LogEntry, LogResponse } from '../../etcd/codec/index.ts'
import { hexId, type KeyArguments, shownText } from '../shared/key-arguments.ts'
import { printJson } from '../shared/output.ts'
import { bytesJson } from '../shared/record-json.ts'

const changesShown = 5
/** Longer keys and values are cut in the table, but not in JSON. */
const lettersShown = 100

type Change = LogEntry['changes'][number]

/** The known log indexes. In a data directory, later entries may have been committed, too. */
interface Marks {
  readonly commitIndex: number
  readonly appliedIndex: number | undefined
}

/** Prints log entries as a streaming table, or as JSON Lines. */
export class LogPrinter {
  readonly #isJson: boolean
  #hasTitles = false
  #leader: string | undefined

  constructor(args: Pick<KeyArguments, 'isJson'>) {
    this.#isJson = args.isJson
  }

  print(entries: readonly LogEntry[], marks: Marks): void {
    if (this.#isJson) {
      for (const entry of entries) printJson(entryJson(entry, marks))
      return
    }
    if (!this.#hasTitles) {
      printLine(['INDEX', 'TERM', 'TIME', 'KIND', 'BYTES', 'STATE', 'KEYS'])
      this.#hasTitles = true
    }
    for (const entry of entries) {
      const { index, term, timeMs, kind, size } = entry
      const time = timeMs === 0 ? '-' : new Date(timeMs).toISOString().replace(/\.\d+/, '')
      printLine([index, term, time, kind, size, stateOf(index, marks), subjectOf(entry)].map(String))
    }
  }

  /** Prints the leader if it has changed. */
  printLeader({ leader, leaderName: name, header }: LogResponse): void {
    const term = header?.raftTerm ?? 0
    const state = `${leader} ${term}`
    if (state === this.#leader) return
    this.#leader = state
    if (this.#isJson) printJson({ kind: 'leader', term, ...(leader !== 0n && { id: hexId(leader), name }) })
    else if (leader === 0n) printNote('there is no leader')
    else printNote(`${shownText(Buffer.from(name))} leads in term ${term}`)
  }

  printGap(firstIndex: number): void {
    printMessage(`quorate: the log begins with entry ${firstIndex}; a snapshot has replaced earlier ones\n`)
  }
}

/** Prints one row. The column widths fit most entries, and a wider cell shifts only its own row. */
function printLine(cells: readonly string[]): void {
  const [index = '', term = '', time = '', kind = '', size = '', state = '', subject = ''] = cells
  const numbers = `${index.padStart(7)}  ${term.padStart(4)}  ${time.padEnd(20)}`
  print(
    `${numbers}  ${kind.padEnd(13)}  ${size.padStart(6)}  ${state.padEnd(9)}  ${subject}`
      .trimEnd()
      .concat('\n'),
  )
}

function printNote(text: string): void {
  print(`-- ${text} --\n`)
}

function stateOf(index: number, { commitIndex, appliedIndex }: Marks): string {
  if (index <= (appliedIndex ?? 0)) return 'applied'
  if (index <= commitIndex) return 'committed'
  return appliedIndex === undefined ? '-' : 'waiting'
}

function subjectOf({ kind, text, changes }: LogEntry): string {
  const isMixed = kind === 'transaction'
  const shown = changes.slice(0, changesShown).map((change, i) => {
    const isFirstOtherwise = change.isOtherwise && changes[i - 1]?.isOtherwise !== true
    return `${isFirstOtherwise ? 'else ' : ''}${isMixed && change.isDelete ? 'delete ' : ''}${changeText(change)}`
  })
  const left = changes.length - shown.length
  const note = text === '' ? [] : [shownText(Buffer.from(text))]
  return [...shown, ...(left > 0 ? [`and ${left} more`] : []), ...note].join(', ')
}

function changeText({ key, rangeEnd, value }: Change): string {
  const name = shortText(key)
  if (value !== undefined) return `${name} = ${shortText(value)}`
  if (rangeEnd.length === 0) return name
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return `${name} and all after it`
  return isPrefixEnd(key, rangeEnd) ? `${name}*` : `${name} to ${shortText(rangeEnd)}`
}

/** Whether the range has the keys that begin with `key`. */
function isPrefixEnd(key: Uint8Array, rangeEnd: Uint8Array): boolean {
  const last = rangeEnd.length - 1
  return (
    last < key.length &&
    rangeEnd.every((byte, i) => byte === (key[i] ?? -1) + (i === last ? 1 : 0)) &&
    key.subarray(last + 1).every((byte) => byte === 0xff)
  )
}

function shortText(bytes: Uint8Array): string {
  // A UTF-8 character has up to four bytes. The cut must not split one.
  let end = 4 * lettersShown
  while (end > 0 && ((bytes[end] ?? 0) & 0xc0) === 0x80) end--
  const text = shownText(bytes.subarray(0, end))
  return text.length > lettersShown || bytes.length > end ? `${text.slice(0, lettersShown)}…` : text
}

function entryJson(entry: LogEntry, { commitIndex, appliedIndex }: Marks): object {
  const { index, term, kind, timeMs, size, text, changes } = entry
  return {
    index,
    term,
    kind,
    ...(timeMs > 0 && { timestamp: timeMs }),
    bytes: size,
    ...((index <= commitIndex || appliedIndex !== undefined) && { committed: index <= commitIndex }),
    ...(appliedIndex !== undefined && { applied: index <= appliedIndex }),
    ...(text !== '' && { text }),
    ...(changes.length > 0 && { changes: changes.map(changeJson) }),
  }
}

function changeJson({ key, rangeEnd, value, isDelete, isOtherwise }: Change): object {
  return {
    ...bytesJson('key', key),
    ...(rangeEnd.length > 0 && bytesJson('rangeEnd', rangeEnd)),
    ...(value !== undefined && bytesJson('value', value)),
    ...(isDelete && { delete: true }),
    ...(isOtherwise && { otherwise: true }),
  }
}
