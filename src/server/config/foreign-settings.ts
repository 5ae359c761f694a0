import { nearest, QuorateError } from '../../base/util/index.ts'
import { type EtcdFlag, etcdFlags } from './etcd-flags.ts'
import type { Setting } from './settings.ts'

/** Commands that are clients of a cluster. All others run nodes. */
export const clientCommands: readonly string[] = [
  ...['status', 'members', 'placement', 'get', 'put', 'del', 'watch', 'lease', 'lock', 'elect', 'log'],
  ...['context', 'user', 'role', 'auth', 'redis', 'doctor'],
  ...['topic', 'group', 'webhook', 'acl', 'produce', 'consume', 'backup', 'snapshot', 'import', 'completion'],
  ...['certificates', 'run', 'jobs', 'schemas'],
]
const commands: readonly string[] = ['cluster', 'serve', 'check-config', 'help', 'version', ...clientCommands]
/** Commands of etcdctl, which users type after `quorate` by mistake. */
const etcdctlCommands: readonly string[] = ['txn', 'compaction', 'endpoint', 'alarm', 'defrag', 'check']

/** Commands that are clients read these. A server that starts in the same shell ignores them. */
const clientVariables: readonly string[] = [
  'QUORATE_BROKERS',
  'QUORATE_CONTEXT',
  'QUORATE_ENDPOINTS',
  'QUORATE_USER',
  'QUORATE_PASSWORD',
]

/**
 * Checks a setting that is not one of Quorate's flags. Returns an error if it is not allowed, a note for the operator if it has
 * no effect, and undefined if Quorate already behaves as requested.
 */
export function checkForeignSetting(
  setting: Setting,
  ownNames: readonly string[],
): QuorateError | string | undefined {
  const { written, isVariable, name, value = '' } = setting
  if (name === undefined) return new QuorateError('flag-unknown', textForWord(written))
  if (isVariable && clientVariables.includes(written)) return undefined
  const flag = findEtcdFlag(name)
  if (flag !== undefined) {
    if (flag.accepts(value)) return undefined
    return flag.isOptional ? `${written} has no effect: ${flag.reason}` : unsupported(flag, setting)
  }
  const near = nearest(name, ownNames)
  if (!isVariable) {
    const hint = near === undefined ? 'see quorate --help' : `did you mean --${near}?`
    return new QuorateError('flag-unknown', `unknown flag ${written}; ${hint}`)
  }
  // Containers often have unrelated variables that begin with the program's name. Only a probable typo is an error.
  if (near === undefined) return `${written} matches no flag and has no effect`
  const prefix = written.slice(0, written.indexOf('_') + 1)
  const text = `${written} matches no flag; did you mean ${prefix}${near.toUpperCase().replaceAll('-', '_')}?`
  return prefix === 'QUORATE_' ? new QuorateError('flag-unknown', text) : text
}

export function findEtcdFlag(name: string): EtcdFlag | undefined {
  return etcdFlags.find((flag) => flag.name === name)
}

function unsupported(flag: EtcdFlag, { written, isVariable, value = '' }: Setting): QuorateError {
  const which = `${written} ${isVariable ? 'sets' : 'is'} a flag of etcd that Quorate does not support`
  const extent = flag.accepts('') ? ' yet' : ` with the value "${value}"`
  const text = `${which}${extent}: ${flag.reason}; ${isVariable ? 'unset it' : 'leave it out'}`
  return new QuorateError('flag-unsupported', text)
}

/** The error text for a word that stands in place of a flag or a command. */
function textForWord(word: string): string {
  if (word === 'true' || word === 'false') {
    return `"${word}" is not a flag; write the value of a switch as in --flag=${word}`
  }
  const near = nearest(word, commands)
  let hint = near === undefined ? 'see quorate --help' : `did you mean quorate ${near}?`
  if (word === 'move-leader') hint = 'did you mean quorate members move-leader?'
  if (etcdctlCommands.includes(word)) hint = `use a client: etcdctl ${word} ...`
  return `"${word}" is neither a flag nor a command; ${hint}`
}
