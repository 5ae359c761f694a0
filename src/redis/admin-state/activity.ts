import type { Time } from '../../base/io/index.ts'
import { bytesFromLatin1, latin1FromBytes } from '../../base/util/index.ts'
import {
  CommandStatistics,
  RecentEntries,
  type Settings,
  Spikes,
  slowLogArguments,
} from '../admin-rules/index.ts'

interface SlowCommand {
  readonly id: number
  /** When the command ended, in Unix milliseconds. */
  readonly endedMs: number
  readonly durationMs: number
  readonly args: readonly string[]
  readonly address: string
  readonly clientName: string
}

/** An entry of ACL LOG. An equal denial within a minute raises `count` instead of adding an entry. */
interface Denial {
  readonly id: number
  readonly count: number
  /** Both in Unix milliseconds. */
  readonly firstMs: number
  readonly lastMs: number
  readonly reason: 'command' | 'key' | 'channel' | 'auth'
  readonly context: 'toplevel' | 'multi' | 'lua'
  readonly object: string
  readonly username: string
  readonly clientInfo: string
}

export type NewDenial = Omit<Denial, 'id' | 'count' | 'firstMs' | 'lastMs'>

/** The slow log copies at most this many bytes of a client's name. A slice would keep the whole name in memory. */
const clientNameSizeMax = 1_024
const denialGroupMs = 60_000
const comparedDenialCount = 10

/** What the commands on this node have done: the records behind INFO, SLOWLOG, LATENCY and ACL LOG. */
export class Activity {
  /** The statistics of each command or subcommand, by its name in lower case. */
  readonly commands: Map<string, CommandStatistics> = new Map()
  /** The number of error replies with each error code. */
  readonly errors: Map<string, number> = new Map()
  readonly slowLog: RecentEntries<SlowCommand> = new RecentEntries()
  readonly denials: RecentEntries<Denial> = new RecentEntries()
  /** The history of each event of the latency monitor. */
  readonly spikes: Map<string, Spikes> = new Map()
  readonly #time: Time
  readonly #settings: Settings
  /** Caches the last lookup of `statisticsOf`. Each command looks up twice, and most commands are the same as the one before. */
  #lastName = ''
  #last = new CommandStatistics()
  #denialCount = 0

  constructor(time: Time, settings: Settings) {
    this.#time = time
    this.#settings = settings
  }

  /** Returns the statistics of a command. `name` must be that of a known command, so that the map stays bounded. */
  statisticsOf(name: string): CommandStatistics {
    if (name !== this.#lastName) {
      this.#last = this.commands.get(name) ?? this.#begin(name)
      this.#lastName = name
    }
    return this.#last
  }

  #begin(name: string): CommandStatistics {
    const statistics = new CommandStatistics()
    this.commands.set(name, statistics)
    return statistics
  }

  /** CONFIG RESETSTAT. */
  reset(): void {
    this.commands.clear()
    this.#lastName = ''
    this.errors.clear()
  }

  addSlow(command: Omit<SlowCommand, 'id' | 'endedMs'>): void {
    const args = slowLogArguments(command.args)
    const clientName = latin1FromBytes(bytesFromLatin1(command.clientName.slice(0, clientNameSizeMax)))
    const entry = { ...command, args, clientName, id: this.slowLog.addedCount, endedMs: this.#time.wallMs() }
    this.slowLog.add(entry, this.#settings.current.slowLogSizeMax)
  }

  addSpike(event: 'command' | 'fast-command', durationMs: number): void {
    const spikes = this.spikes.get(event) ?? new Spikes()
    this.spikes.set(event, spikes)
    spikes.add(this.#time.wallMs(), durationMs)
  }

  addDenial(denial: NewDenial): void {
    const { entries } = this.denials
    const lastMs = this.#time.wallMs()
    const isSame = (other: Denial): boolean =>
      lastMs - other.lastMs < denialGroupMs &&
      (['reason', 'context', 'object', 'username'] as const).every((field) => other[field] === denial[field])
    const at = entries.slice(0, comparedDenialCount).findIndex(isSame)
    const same = at < 0 ? undefined : entries.splice(at, 1)[0]
    const { id, count, firstMs } = same ?? { id: this.#denialCount++, count: 0, firstMs: lastMs }
    this.denials.add(
      { ...denial, id, count: count + 1, firstMs, lastMs },
      this.#settings.current.aclLogSizeMax,
    )
  }
}
