import { post, RequestError } from './api.ts'
import { fromBase64 } from './bytes.ts'

/** A key or range that an entry may change. */
export interface LogChange {
  readonly key: Uint8Array
  /** Empty: only this key. */
  readonly rangeEnd: Uint8Array
  /** Only present in an entry that the visitor has opened. */
  readonly value: Uint8Array | undefined
  readonly isDelete: boolean
  /** Whether the change happens only if the conditions of the transaction do not hold. */
  readonly isOtherwise: boolean
}

export interface LogEntry {
  readonly index: number
  readonly term: number
  /** In words, such as "lease grant". */
  readonly kind: string
  /** Milliseconds since 1970; 0: unknown. */
  readonly timeMs: number
  readonly size: number
  readonly text: string
  readonly changes: readonly LogChange[]
}

interface LogMarks {
  readonly firstIndex: number
  readonly lastIndex: number
  readonly commitIndex: number
  readonly appliedIndex: number
  readonly term: number
  /** Empty: there is none. */
  readonly leader: string
}

/** The most entries that the page holds. */
const entriesMax = 100
const leadersMax = 20

/** The last entries of the log, or the earlier ones to which the visitor has gone. `refresh` adds new ones. */
export class LogBrowser {
  readonly #changed: () => void
  /** The oldest first. */
  entries: readonly LogEntry[] = []
  marks: LogMarks | undefined
  error: RequestError | undefined
  /** Whether new entries are added as they come. */
  isLive = true
  /** The observed leaders, by term. */
  leaders: ReadonlyMap<number, string> = new Map()
  /** Shown entries with their values. */
  opened: ReadonlyMap<number, LogEntry> = new Map()
  #isReading = false

  constructor(changed: () => void) {
    this.#changed = changed
  }

  async refresh(): Promise<void> {
    if (this.isLive && !this.#isReading) await this.#read(this.#next())
  }

  /** Stops or continues to show new entries. */
  setLive(isLive: boolean): void {
    this.isLive = isLive
    this.#changed()
    void this.refresh()
  }

  older(): void {
    this.isLive = false
    const first = this.entries[0]?.index ?? 1
    void this.#read(Math.max(first - entriesMax, this.marks?.firstIndex ?? 1), true)
  }

  /** Reads the values of an entry, or forgets them. */
  async open(index: number, isOpen: boolean): Promise<void> {
    if (isOpen === this.opened.has(index)) return
    const others = [...this.opened].filter(([other]) => other !== index)
    this.opened = new Map(others)
    if (isOpen) {
      const response = await readLog({ first: index, limit: 1, values: true }).catch(() => undefined)
      const entry = response?.entries[0]
      if (entry?.index === index) this.opened = new Map([...this.opened, [index, entry]])
    }
    this.#changed()
  }

  /** Returns the first index that is missing or can still be replaced. 0 asks for the last entries, if too many are missing. */
  #next(): number {
    const last = this.entries.at(-1)?.index
    if (last === undefined || this.marks === undefined) return 0
    // A response with large entries has fewer than were asked for.
    if (this.marks.lastIndex - last >= entriesMax) return 0
    return Math.min(last, this.marks.commitIndex) + 1
  }

  async #read(first: number, isEarlier = false): Promise<void> {
    this.#isReading = true
    try {
      const { entries, marks } = await readLog({ first, limit: entriesMax })
      // The response is dropped if the visitor has switched between live and earlier entries meanwhile.
      if (this.isLive !== isEarlier) this.#store(first, entries, marks, isEarlier)
      this.error = undefined
    } catch (error) {
      if (!(error instanceof RequestError)) throw error
      this.error = error
    }
    this.#isReading = false
    this.#changed()
  }

  #store(first: number, entries: readonly LogEntry[], marks: LogMarks, isEarlier: boolean): void {
    const isContinued = !isEarlier && first > 0 && (entries[0]?.index ?? first) === first
    const before = isContinued ? this.entries.filter(({ index }) => index < first) : []
    this.entries = [...before, ...entries].slice(-entriesMax)
    this.marks = marks
    if (marks.leader !== '') {
      this.leaders = new Map([...this.leaders, [marks.term, marks.leader] as const].slice(-leadersMax))
    }
    const shown = new Set(this.entries.map(({ index }) => index))
    this.opened = new Map([...this.opened].filter(([index]) => shown.has(index)))
  }
}

/** 64-bit numbers are text, and fields with 0 or nothing are missing. */
interface LogResponse {
  readonly header: { readonly raft_term?: string }
  readonly entries?: readonly {
    readonly index: string
    readonly term: string
    readonly kind: string
    readonly time_ms?: string
    readonly size?: string
    readonly text?: string
    readonly changes?: readonly {
      readonly key?: string
      readonly range_end?: string
      readonly value?: string
      readonly is_delete?: boolean
      readonly is_otherwise?: boolean
    }[]
  }[]
  readonly first_index?: string
  readonly last_index?: string
  readonly commit_index?: string
  readonly applied_index?: string
  readonly leader_name?: string
}

async function readLog(request: {
  readonly first: number
  readonly limit: number
  readonly values?: boolean
}): Promise<{ readonly entries: readonly LogEntry[]; readonly marks: LogMarks }> {
  const response = (await post('/page/v3/quorate/log', request)) as LogResponse
  return {
    entries: (response.entries ?? []).map((entry) => ({
      index: Number(entry.index),
      term: Number(entry.term),
      kind: entry.kind,
      timeMs: Number(entry.time_ms ?? 0),
      size: Number(entry.size ?? 0),
      text: entry.text ?? '',
      changes: (entry.changes ?? []).map((change) => ({
        key: fromBase64(change.key ?? ''),
        rangeEnd: fromBase64(change.range_end ?? ''),
        value: change.value === undefined ? undefined : fromBase64(change.value),
        isDelete: change.is_delete === true,
        isOtherwise: change.is_otherwise === true,
      })),
    })),
    marks: {
      firstIndex: Number(response.first_index ?? 0),
      lastIndex: Number(response.last_index ?? 0),
      commitIndex: Number(response.commit_index ?? 0),
      appliedIndex: Number(response.applied_index ?? 0),
      term: Number(response.header.raft_term ?? 0),
      leader: response.leader_name ?? '',
    },
  }
}
