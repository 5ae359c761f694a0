import { utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { aliases, type EvictionPolicy, settingsTable } from './settings-table.ts'

/** Values by name, as CONFIG GET shows them. */
export type SettingTexts = Readonly<Record<string, string>>

/** What CONFIG SET has changed in a cluster. Format: docs/internals/formats/catalog.md. */
export interface StoredSettings {
  /** Counts the changes. */
  readonly revision: number
  readonly values: SettingTexts
}

/** The settings that have an effect. */
export interface CurrentSettings {
  /** The most connections of one node. */
  readonly clientCountMax: number
  /** The limit for the data in bytes, or 0 for no limit. */
  readonly maxmemory: number
  readonly policy: EvictionPolicy
  readonly samples: number
  readonly lfu: { readonly isOn: boolean; readonly logFactor: number; readonly decayMinutes: number }
  /** The classes of keyspace notifications, such as `AKE`. */
  readonly keyspaceEvents: string
  /** The most keys in the tracking table, or 0 for no limit. */
  readonly trackingKeysMax: number
  /** A command that takes this long enters the slow log. Infinity if the slow log is off. */
  readonly slowMs: number
  readonly slowLogSizeMax: number
  /** A script that takes so long can be killed. */
  readonly busyMs: number
  readonly aclLogSizeMax: number
  /** The threshold of the latency monitor. Infinity if the monitor is off. */
  readonly spikeMs: number
  readonly tracksLatency: boolean
  readonly percentiles: readonly number[]
  /** What holds for a query that does not say otherwise. A timeout of 0 is none. */
  readonly search: Readonly<
    Record<'timeoutMs' | 'dialect' | 'searchResultsMax' | 'aggregateResultsMax', number>
  >
}

/** An error message shows at most this many bytes of a setting's name. */
const shownSizeMax = 128

/** The settings that decide whether keys are evicted. */
const limits: readonly string[] = ['maxmemory', 'maxmemory-policy']
/** The settings by which the leader of a group deletes keys, or tells subscribers of changes. */
const deciding: readonly string[] = [
  ...limits,
  'maxmemory-samples',
  'lfu-log-factor',
  'lfu-decay-time',
  'notify-keyspace-events',
]

export const settingNames: readonly string[] = [...settingsTable.keys(), ...aliases.keys()]

/** The settings on one node. A value from CONFIG SET overrides a flag, and a flag overrides the default of Redis. */
export class Settings {
  /** The parsed settings. Each change replaces the object, so comparing identities detects a change. */
  current: CurrentSettings
  stored: StoredSettings = { revision: 0, values: {} }
  readonly #flags: SettingTexts
  readonly #listeners: (() => void)[] = []

  constructor(flags: SettingTexts = {}) {
    this.#flags = flags
    this.current = this.#read()
  }

  /** The value for a name in lower case, or '' for an unknown one. */
  text(name: string): string {
    const own = aliases.get(name) ?? name
    const setting = settingsTable.get(own)
    if (setting?.parse === undefined) return this.#flags[own] ?? setting?.initial ?? ''
    // A later release may have stored a value that this one does not know.
    const given = [this.stored.values[own], this.#flags[own]]
      .map((text) => (text === undefined ? undefined : setting.parse?.(text)))
      .find((parsed) => typeof parsed === 'string')
    return given ?? setting.initial
  }

  /** Takes the settings of the cluster, unless this node has later ones. They arrive by several routes, in any order. */
  adopt(stored: StoredSettings): void {
    if (stored.revision <= this.stored.revision) return
    this.stored = stored
    this.current = this.#read()
    for (const listener of this.#listeners) listener()
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener)
  }

  #read(): CurrentSettings {
    const number = (name: string): number => Number(this.text(name))
    const policy = this.text('maxmemory-policy') as EvictionPolicy
    const slowMicroseconds = number('slowlog-log-slower-than')
    return {
      clientCountMax: number('maxclients'),
      maxmemory: number('maxmemory'),
      policy,
      samples: number('maxmemory-samples'),
      lfu: {
        isOn: policy.endsWith('-lfu'),
        logFactor: number('lfu-log-factor'),
        decayMinutes: number('lfu-decay-time'),
      },
      keyspaceEvents: this.text('notify-keyspace-events'),
      trackingKeysMax: number('tracking-table-max-keys'),
      slowMs: slowMicroseconds < 0 ? Number.POSITIVE_INFINITY : slowMicroseconds / 1_000,
      slowLogSizeMax: number('slowlog-max-len'),
      busyMs: number('busy-reply-threshold'),
      aclLogSizeMax: number('acllog-max-len'),
      spikeMs: number('latency-monitor-threshold') || Number.POSITIVE_INFINITY,
      tracksLatency: this.text('latency-tracking') === 'yes',
      percentiles: this.text('latency-tracking-info-percentiles').split(' ').filter(Boolean).map(Number),
      search: {
        timeoutMs: number('search-timeout'),
        dialect: number('search-default-dialect'),
        searchResultsMax: number('search-max-search-results'),
        aggregateResultsMax: number('search-max-aggregate-results'),
      },
    }
  }
}

/** The changes that the arguments of CONFIG SET ask for. A fixed setting may be set to its value, as some libraries do. */
export function readChanges(
  args: readonly string[],
): { readonly changes: SettingTexts } | { readonly error: string } {
  const changes: Record<string, string> = {}
  const seen = new Set<string>()
  for (let at = 0; at < args.length; at += 2) {
    const [given, text] = [args[at]?.slice(0, shownSizeMax) ?? '', args[at + 1] ?? '']
    const name = aliases.get(given.toLowerCase()) ?? given.toLowerCase()
    const setting = settingsTable.get(name)
    if (setting === undefined)
      return { error: `ERR Unknown option or number of arguments for CONFIG SET - '${given}'` }
    const failure = (problem: string): { readonly error: string } => ({
      error: `ERR CONFIG SET failed (possibly related to argument '${given}') - ${problem}`,
    })
    if (seen.has(name)) return failure('duplicate parameter')
    seen.add(name)
    const parsed = setting.parse?.(text)
    if (typeof parsed === 'object') return failure(parsed.problem)
    if (parsed !== undefined) changes[name] = parsed
    else if (text.toLowerCase() !== setting.initial) return failure("can't set immutable config")
  }
  return { changes }
}

export function withChanges({ revision, values }: StoredSettings, changes: SettingTexts): StoredSettings {
  return { revision: revision + 1, values: { ...values, ...changes } }
}

export function limitsData(changes: SettingTexts): boolean {
  return limits.some((name) => name in changes)
}

export function decidesAboutData(changes: SettingTexts): boolean {
  return deciding.some((name) => name in changes)
}

/** Whether `stored` equals `other` or is later. Two with the same revision differ only if the catalog has lost a change. */
export function includesSettings(stored: StoredSettings, other: StoredSettings): boolean {
  if (stored.revision !== other.revision) return stored.revision > other.revision
  return Object.keys({ ...stored.values, ...other.values }).every(
    (name) => stored.values[name] === other.values[name],
  )
}

export function encodeSettings(stored: StoredSettings): Uint8Array {
  return utf8Encode(JSON.stringify(stored))
}

/** Decodes stored settings. Missing or unreadable bytes give the initial state, in which nothing is changed. */
export function decodeSettings(bytes: Uint8Array | undefined): StoredSettings {
  try {
    const { revision, values } = JSON.parse((bytes && utf8Decode(bytes)) ?? '{}')
    const texts = Object.entries(values).filter(
      (entry): entry is [string, string] => typeof entry[1] === 'string',
    )
    return { revision: Number.isSafeInteger(revision) ? revision : 0, values: Object.fromEntries(texts) }
  } catch {
    return { revision: 0, values: {} }
  }
}
