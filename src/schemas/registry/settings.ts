// The routes /config and /mode. Without a subject, they are about the whole registry.
import { requirePermission } from './permissions.ts'
import { errorCodes, Refusal, unsupported } from './refusal.ts'
import { type Call, isEmpty, isSet, readFields, shown } from './request.ts'
import type { Settings, Store } from './store.ts'

const levels = [
  'NONE',
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE',
]
const modes = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT']
/** Settings that cannot change here. A client may still send them with these values. */
const fixed: Readonly<Record<string, unknown>> = { compatibilityPolicy: 'STRICT' }

/** The settings that apply to a subject. */
export function settingsFor(
  store: Store,
  subject: string | undefined,
): Settings & { readonly compatibility: string; readonly mode: string } {
  const [own, common] = [store.settings(subject), store.settings(undefined)]
  return {
    compatibility: own.compatibility ?? common.compatibility ?? 'BACKWARD',
    normalize: own.normalize ?? common.normalize,
    validateNewSchemas: own.validateNewSchemas ?? common.validateNewSchemas,
    mode: common.mode === 'READONLY_OVERRIDE' ? common.mode : (own.mode ?? common.mode ?? 'READWRITE'),
  }
}

export function requireWritable(store: Store, subject: string | undefined): void {
  if (settingsFor(store, subject).mode.startsWith('READONLY'))
    throw new Refusal(errorCodes.notPermitted, `${titleOf(subject)} is in read-only mode`)
}

export function getConfig(call: Call, subject: string | undefined): object {
  const config = configOf(shownSettings(call, subject))
  if (config !== undefined) return config
  throw new Refusal(errorCodes.configNotSet, `${titleOf(subject)} has no compatibility level of its own`)
}

export function setConfig(call: Call, subject: string | undefined): object {
  const { store, caller } = call
  requirePermission(caller, 'alter-configs', subject)
  const {
    compatibility: level,
    compatibilityLevel,
    normalize,
    validateNewSchemas,
    ...others
  } = readFields(call)
  const foreign = Object.keys(others).find((name) => !isEmpty(others[name]) && others[name] !== fixed[name])
  if (foreign !== undefined) throw unsupported(`the setting ${shown(foreign)}`)
  const given = level ?? compatibilityLevel ?? null
  const own = store.settings(subject)
  const config = {
    normalize: readSwitch('normalize', normalize) ?? own.normalize,
    validateNewSchemas: readSwitch('validateNewSchemas', validateNewSchemas) ?? own.validateNewSchemas,
    compatibility: given === null ? own.compatibility : oneOf(levels, given, 'invalidLevel'),
  }
  requireWritable(store, subject)
  store.changeSettings(subject, config)
  return config
}

export function deleteConfig({ store, caller }: Call, subject: string | undefined): object {
  requirePermission(caller, 'alter-configs', subject)
  const config = configOf(ownSettings(store, subject))
  if (config === undefined) throw notSet(subject)
  requireWritable(store, subject)
  store.changeSettings(subject, {
    compatibility: undefined,
    normalize: undefined,
    validateNewSchemas: undefined,
  })
  return config
}

export function getMode(call: Call, subject: string | undefined): object {
  const { mode } = shownSettings(call, subject)
  if (mode !== undefined) return { mode }
  throw new Refusal(errorCodes.modeNotSet, `${titleOf(subject)} has no mode of its own`)
}

export function setMode(call: Call, subject: string | undefined): object {
  const { store, caller } = call
  requirePermission(caller, 'alter-configs', subject)
  const mode = oneOf(modes, readFields(call).mode, 'invalidMode')
  if (mode === 'IMPORT' && settingsFor(store, subject).mode !== mode && !isSet(call, 'force')) {
    const subjects = subject === undefined ? store.subjects('') : [subject]
    if (subjects.some((name) => store.versions(name).some(({ isDeleted }) => !isDeleted))) {
      const text = 'Cannot import since found existing subjects. Set force=true to import beside them'
      throw new Refusal(errorCodes.notPermitted, text)
    }
  }
  store.changeSettings(subject, { mode })
  return { mode }
}

export function deleteMode(call: Call, subject: string | undefined): object {
  const { store, caller } = call
  requirePermission(caller, 'alter-configs', subject)
  if (isSet(call, 'recursive')) throw unsupported('recursive=true')
  const { mode } = ownSettings(store, subject)
  if (mode === undefined) throw notSet(subject)
  store.changeSettings(subject, { mode: undefined })
  return { mode }
}

/** Returns the settings in the form of a reply, or undefined if nothing is set. */
function configOf({ normalize, validateNewSchemas, compatibility }: Settings): object | undefined {
  const config = { normalize, validateNewSchemas, compatibilityLevel: compatibility }
  return Object.values(config).some((value) => value !== undefined) ? config : undefined
}

function readSwitch(name: string, given: unknown): boolean | undefined {
  if (given === undefined || given === null || typeof given === 'boolean') return given ?? undefined
  throw new Refusal(errorCodes.malformed, `${name} must be true or false, not ${shown(given)}`)
}

function shownSettings(call: Call, subject: string | undefined): Settings {
  if (subject !== undefined) requirePermission(call.caller, 'describe', subject)
  return (isSet(call, 'defaultToGlobal') ? settingsFor : ownSettings)(call.store, subject)
}

/** Returns the settings of a subject without the inherited ones. For the registry, it returns them with their defaults. */
function ownSettings(store: Store, subject: string | undefined): Settings {
  return subject === undefined ? settingsFor(store, subject) : store.settings(subject)
}

function oneOf(names: readonly string[], given: unknown, error: 'invalidLevel' | 'invalidMode'): string {
  if (typeof given === 'string' && names.includes(given.toUpperCase())) return given.toUpperCase()
  throw new Refusal(errorCodes[error], `Expected one of ${names.join(', ')}, but found ${shown(given)}`)
}

function notSet(subject: string | undefined): Refusal {
  return new Refusal(errorCodes.subjectNotFound, `${titleOf(subject)} has no such setting of its own`)
}

function titleOf(subject: string | undefined): string {
  return subject === undefined ? 'The registry' : `Subject '${subject}'`
}
