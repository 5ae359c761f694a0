import type { LogFields, LogLevel } from '../../../base/io/index.ts'
import { formatId } from '../../../base/util/index.ts'
import type { LeaseRecord, RecordedCall } from '../checkers/index.ts'
import type { ServerWatchMessage } from './server-interface.ts'

/** One event of the story: a fault, or something that a server did. */
export interface Happening {
  readonly at: number
  /** True for an injected fault, false for an action of the cluster. */
  readonly isFault: boolean
  readonly text: string
}

/** A message that a watch received. */
export interface Told {
  readonly at: number
  readonly watch: string
  readonly message: ServerWatchMessage
}

/** Log events that a story shows although their level is only `info`. */
const storyEvents: ReadonlySet<string> = new Set([
  'members-changed',
  'snapshot-installed',
  'log-truncated',
  'leadership-handed-over',
  'state-from-snapshot',
  'state-repaired',
])

/** Records the events of one run for its story. It draws no random numbers and schedules nothing, so the run stays the same. */
export class Journal {
  readonly happenings: Happening[] = []
  readonly told: Told[] = []
  /** All calls of the run, in the records that the checkers read. */
  calls: readonly RecordedCall[] = []
  leases: readonly LeaseRecord[] = []
  /** Maps each member id in the logs to the machine where the member last started. */
  readonly #names = new Map<string, string>()

  /** When a check during the run first found a violation; undefined if none did. */
  brokenAt: number | undefined

  broken(at: number): void {
    this.brokenAt ??= at
  }

  fault(at: number, text: string): void {
    this.happenings.push({ at, isFault: true, text })
  }

  server(at: number, text: string): void {
    this.happenings.push({ at, isFault: false, text })
  }

  watch(at: number, watch: string, message: ServerWatchMessage): void {
    this.told.push({ at, watch, message })
  }

  /** Records a line that the server on machine `name` logged, if the story needs it. */
  logged(at: number, name: string, level: LogLevel, event: string, fields: LogFields = {}): void {
    if (event === 'node-open') this.#names.set(textOf(fields.member), name)
    if (event === 'role') this.server(at, `${name} ${this.#role(fields)}`)
    else if (level === 'error' || level === 'warn' || storyEvents.has(event)) {
      const facts = Object.entries(fields).map(([field, value]) => ` ${field}=${this.#name(textOf(value))}`)
      this.server(at, `${name} ${event}${facts.join('')}`)
    }
  }

  /** Describes a change of role in the notation of the raft case files. */
  #role({ role, term, leader, cause }: LogFields): string {
    const of = role === 'follower' && leader !== 'none' ? ` of ${this.#name(textOf(leader))}` : ''
    return `${role}${of} at term ${term}: ${cause}`
  }

  #name(text: string): string {
    return this.#names.get(text) ?? text
  }
}

function textOf(value: LogFields[string]): string {
  return typeof value === 'bigint' ? formatId(value) : String(value)
}
