import { QuorateError } from '../../base/util/index.ts'
import { type FlagName, type FlagSpec, flagSpecs } from './flag-table.ts'
import { checkForeignSetting, findEtcdFlag } from './foreign-settings.ts'
import { readBoolean } from './go-values.ts'
import { readArguments, readVariables, type Setting } from './settings.ts'

export type { FlagName }

/** The value of every flag as a string. Switches are "true" or "false". */
export type FlagValues = Readonly<Record<FlagName, string>> & {
  /** The flags that were set, with their original spelling: --name or QUORATE_NAME. All others have their defaults. */
  readonly given: ReadonlyMap<FlagName, string>
  /** Settings without effect, one sentence each for the operator. */
  readonly notes: readonly string[]
}

/**
 * Reads all flags. The command line overrides QUORATE_ variables, these override ETCD_ variables, and these the defaults. If the
 * command line repeats a flag, the last value counts. With the settings of a configuration file, only these count, as in
 * etcd. One error reports all invalid settings, one per line. Errors: `flag-unknown`, `flag-unsupported`, `flag-invalid`.
 */
export function parseFlags(
  args: readonly string[],
  variables: Readonly<Record<string, string | undefined>>,
  file?: readonly Setting[],
): FlagValues {
  const values = new Map(flagSpecs.map(({ name, fallback }) => [name, fallback]))
  const given = new Map<FlagName, string>()
  const notes: string[] = []
  const errors: QuorateError[] = []
  const ownNames = flagSpecs.map(({ name }) => name)
  const settings = [...readVariables(variables), ...readArguments(args, isSwitch)]
  if (file !== undefined) notes.push(...notesOnIgnored(settings))
  for (const setting of file ?? settings) {
    const spec = findFlag(setting.name)
    const problem = spec === undefined ? checkForeignSetting(setting, ownNames) : errorOf(spec, setting)
    if (typeof problem === 'string') notes.push(problem)
    else if (problem !== undefined) errors.push(problem)
    else if (spec !== undefined) {
      given.set(spec.name, setting.written)
      values.set(spec.name, textOf(spec, setting) ?? '')
    }
  }
  const [first] = errors
  if (first !== undefined) {
    throw new QuorateError(first.code, errors.map(({ message }) => message).join('\n'))
  }
  if (values.get('config-file') !== '') {
    throw new QuorateError('flag-unsupported', '--config-file: only a server of its own reads such a file')
  }
  if (values.get('unsafe-no-fsync') === 'true') {
    notes.push('--unsafe-no-fsync has no effect: every write is synced before it is acknowledged')
  }
  return { ...(Object.fromEntries(values) as Record<FlagName, string>), given, notes }
}

function notesOnIgnored(settings: readonly Setting[]): string[] {
  const isFlag = ({ name = 'config-file' }: Setting): boolean =>
    name !== 'config-file' && (findFlag(name) ?? findEtcdFlag(name)) !== undefined
  const ignored = settings.filter(isFlag).map(({ written }) => written)
  return ignored.length === 0
    ? []
    : [`beside a configuration file, these have no effect: ${ignored.join(', ')}`]
}

function findFlag(name: string | undefined): FlagSpec | undefined {
  return flagSpecs.find((spec) => spec.name === name)
}

export function isSwitch(name: string): boolean {
  const spec = findFlag(name)
  return spec === undefined ? findEtcdFlag(name)?.isSwitch === true : spec.value === undefined
}

/** The value as a string, "true" or "false" for a switch; undefined when it is missing or not a boolean. */
function textOf(spec: FlagSpec, { value }: Setting): string | undefined {
  return spec.value === undefined ? readBoolean(value ?? '')?.toString() : value
}

function errorOf(spec: FlagSpec, setting: Setting): QuorateError | undefined {
  if (textOf(spec, setting) !== undefined) return undefined
  const { written, value } = setting
  const text = value === undefined ? `needs a value (${spec.value})` : `must be true or false, not "${value}"`
  return new QuorateError('flag-invalid', `${written} ${text}`)
}

/** An error about a value. The message has the spelling that was used, for example the name of the environment variable. */
export function invalid({ given }: FlagValues, name: FlagName, text: string): QuorateError {
  return new QuorateError('flag-invalid', `${given.get(name) ?? `--${name}`}: ${text}`)
}

/** The parts of a value with commas. They may have spaces around them. */
export function listOf(values: FlagValues, name: FlagName): string[] {
  return values[name]
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '')
}

/** The list of flags in the text of `--help`. */
export function flagHelp(): string {
  const lines: string[] = []
  for (const section of ['Member', 'Cluster', 'Security', 'Running', 'Speed and limits'] as const) {
    lines.push(`${section}:`)
    for (const spec of flagSpecs.filter((candidate) => candidate.section === section)) {
      lines.push(`  --${spec.name}${spec.value === undefined ? '' : ` ${spec.value}`}`)
      const isPlain = spec.fallback === '' || spec.value === undefined
      lines.push(`        ${spec.help}${isPlain ? '' : ` (default: ${spec.fallback})`}`)
    }
    lines.push('')
  }
  return lines.join('\n')
}
