import { QuorateError, utf8Encode } from '../../base/util/index.ts'
import { type CatalogChange, type CatalogReads, objectOf } from '../catalog/index.ts'
import { settingsName } from '../placement/index.ts'
import type { PlannerSettings } from '../planner/index.ts'

/** The settings of placement, which all nodes share. */
export interface PlacementSettings extends PlannerSettings {
  /** The copies of each group that has no number of its own. 0: the default, which follows the voters of group 0. */
  readonly replicas: number
  /** What a node sends for moves, and what it fetches, in bytes a second. 0: no limit. */
  readonly moveRate: number
}

export type SettingChanges = {
  readonly [Name in keyof PlacementSettings]?: PlacementSettings[Name] | undefined
}

const mebibyte = 1024 * 1024

const defaults: PlacementSettings = {
  replicas: 0,
  repairAfterMs: 300_000,
  moveRate: 64 * mebibyte,
  splitBytes: 8_192 * mebibyte,
  splitLoad: 20_000,
  isPaused: false,
}

/** For each numeric setting: its flag, its minimum and maximum, and that range in words. */
const ranges = {
  replicas: ['replicas', 0, 9, 'from 1 to 9, or 0 for the default'],
  repairAfterMs: ['repair-after', 10_000, Number.MAX_SAFE_INTEGER, 'at least 10s'],
  moveRate: ['move-rate', 0, Number.MAX_SAFE_INTEGER, 'a number of bytes, or 0 for no limit'],
  splitBytes: ['split-bytes', 64 * 1024, Number.MAX_SAFE_INTEGER, 'at least 64 KiB'],
  splitLoad: ['split-writes', 10, Number.MAX_SAFE_INTEGER, 'at least 10'],
} as const

/**
 * Returns the current settings. Values that an operator has set by a call win over flags. The flags are those of the last node
 * that started with them.
 */
export function settingsIn(catalog: CatalogReads): PlacementSettings {
  const json = objectOf(catalog.get(settingsName)?.value)
  return { ...defaults, ...validPart(json.flags), ...validPart(json.set) }
}

/** Returns the catalog changes that store these settings. Empty if the entry has them already. */
export function settingChanges(
  catalog: CatalogReads,
  source: 'flags' | 'set',
  changes: SettingChanges,
): CatalogChange[] {
  const entry = catalog.get(settingsName)
  const json = objectOf(entry?.value)
  const before = Object(json[source])
  if (entry !== undefined && Object.entries(changes).every(([name, value]) => before[name] === value))
    return []
  const value = utf8Encode(JSON.stringify({ ...json, [source]: { ...before, ...changes } }))
  return [{ name: settingsName, value, expected: entry?.version ?? 0 }]
}

/** Returns the first setting that is out of its range, as its flag and what it must be. */
export function settingProblem(
  changes: SettingChanges,
): { readonly flag: string; readonly text: string } | undefined {
  for (const [name, [flag, min, max, text]] of Object.entries(ranges)) {
    const value: unknown = Object(changes)[name]
    if (value !== undefined && !(Number.isSafeInteger(value) && Number(value) >= min && Number(value) <= max))
      return { flag, text: `must be ${text}` }
  }
  return undefined
}

/** Returns the given settings, or throws `invalid-argument` if one is out of its range. */
export function checkedSettings(changes: SettingChanges): SettingChanges {
  const problem = settingProblem(changes)
  if (problem !== undefined) throw new QuorateError('invalid-argument', `${problem.flag} ${problem.text}`)
  return validPart(changes)
}

function validPart(json: unknown): Partial<PlacementSettings> {
  const isValid = ([name, value]: [string, unknown]): boolean =>
    typeof value === typeof Object(defaults)[name] &&
    value !== undefined &&
    settingProblem({ [name]: value }) === undefined
  return Object.fromEntries(Object.entries(Object(json)).filter(isValid))
}
