// The commands and categories that a rule can name.
import { categories } from '../admin-rules/index.ts'
import { commandFacts, subcommandsOf, whyLeftOut } from '../commands/index.ts'

/** They reach beyond the keys of a user: to the users of all protocols, to all data, or to other hosts. */
const rootOnly: ReadonlySet<string> = new Set(['acl|setuser', 'acl|deluser', 'sync', 'migrate'])

/** Redis has these besides those of `whyLeftOut`. Nobody can run them here, so a rule for them needs no check. */
const absent: ReadonlySet<string> = new Set([
  ...'array bloom cms cuckoo json search tdigest timeseries topk'.split(' ').map((name) => `@${name}`),
  ...subcommandNames('acl', 'load save'),
  ...subcommandNames(
    'cluster',
    'addslots addslotsrange bumpepoch cancelslotmigrations count-failure-reports',
  ),
  ...subcommandNames(
    'cluster',
    'delslots delslotsrange failover flushslot flushslots forget getslotmigrations',
  ),
  ...subcommandNames('cluster', 'links meet migrateslots migration myshardid replicate reset saveconfig'),
  ...subcommandNames('cluster', 'set-config-epoch setslot slot-stats syncslots'),
  ...subcommandNames('module', 'help list load loadex unload'),
  'script|debug',
])

export function isRootOnly(name: string): boolean {
  return rootOnly.has(name)
}

/** Why a rule such as `+get`, `-@write` or `+select|0` is refused. It is in lower case. */
export function problemOfCommandRule(rule: string): string | undefined {
  const [isAllowing, name] = [rule.startsWith('+'), rule.slice(1)]
  if (isAllowing && isRootOnly(name)) return 'Only the role root may run this command: see quorate user grant'
  return isKnown(name, isAllowing) ? undefined : 'Unknown command or category name in ACL'
}

function isKnown(name: string, isAllowing: boolean): boolean {
  if (absent.has(name) || whyLeftOut(name) !== undefined) return true
  if (name.startsWith('@')) return name === '@all' || categories.includes(name.slice(1))
  const [command = '', argument, ...rest] = name.toUpperCase().split('|')
  if (whyLeftOut(command) !== undefined) return true
  const facts = commandFacts.get(command)
  if (facts === undefined || argument === '' || rest.length > 0) return false
  if (argument === undefined) return true
  // As in Redis, a first argument that is no subcommand can only be allowed.
  return facts.subcommands === undefined
    ? isAllowing
    : subcommandsOf(command, facts.subcommands).has(argument)
}

function subcommandNames(command: string, words: string): readonly string[] {
  return words.split(' ').map((word) => `${command}|${word}`)
}
