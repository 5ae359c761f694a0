// The commands and categories that a rule can name.
import { categories } from '../admin-rules/index.ts'
import { commandFacts, subcommandsOf, whyLeftOut } from '../commands/index.ts'

/**
 * The commands that only root may run. They reach beyond a user's keys: to the users of all protocols, all data, or other hosts.
 */
const rootOnly: ReadonlySet<string> = new Set(['acl|setuser', 'acl|deluser', 'sync', 'migrate'])

/**
 * Commands and categories that Redis has and Quorate lacks, besides those of `whyLeftOut`. A rule may name them, to no effect.
 */
const absent: ReadonlySet<string> = new Set([
  ...'array bloom cms cuckoo tdigest timeseries topk'.split(' ').map((name) => `@${name}`),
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

/** Returns why a lower-case rule such as `+get`, `-@write` or `+select|0` is refused, or undefined if it is valid. */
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
  // As in Redis, a rule such as `select|0`, whose second part is no subcommand, can only allow, not deny.
  return facts.subcommands === undefined
    ? isAllowing
    : subcommandsOf(command, facts.subcommands).has(argument)
}

function subcommandNames(command: string, words: string): readonly string[] {
  return words.split(' ').map((word) => `${command}|${word}`)
}
