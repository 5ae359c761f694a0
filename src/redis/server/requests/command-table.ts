// The records of `redis/commands` in the form that requests use.
import {
  type Command,
  commandFacts,
  type Facts,
  type Flag,
  findCommand,
  type ServerCommand,
  type Subcommand,
  serverCommands,
  subcommandsOf,
} from '../../commands/index.ts'

/** Selects the code that executes a command. */
type Kind = ServerCommand['kind'] | 'data' | 'unknown'

/** Everything that the path of a request needs to know about its command. */
export interface CommandInfo {
  /** The command's name in upper case. */
  readonly name: string
  readonly lowerName: string
  /** The subcommands by their names in upper case. */
  readonly subcommands: ReadonlyMap<string, Subcommand> | undefined
  /** The number of arguments with the name: exact, or the minimum if it is negative. */
  readonly arity: number
  readonly kind: Kind
  /** `any`: the name does not tell, as for a script. */
  readonly access: 'read' | 'write' | 'any'
  readonly flags: ReadonlySet<Flag>
  /** Whether this is a command on data or a channel that is cheap as long as it has few arguments and needs no steps. */
  readonly isQuick: boolean
  /** Whether it uses a search index, so that `runSearchCommand` runs it instead of `data`. */
  readonly isSearch: boolean
  /** Whether the arguments after the name may be spans. */
  readonly takesSpans: boolean
  /** The implementation on a keyspace. XREAD has one too, which never blocks. */
  readonly data: Command | undefined
  /** The record of a command that has no `data`. */
  readonly server: ServerCommand | undefined
  /** The record of the command: `data` or `server`, whichever it has. */
  readonly facts: Facts
}

const unknown: Facts = { arity: 0, group: 'server' }

/** No command has a longer name. */
const nameSizeMax = 32

export const commandTable: readonly CommandInfo[] = [...commandFacts.keys()].map(describe)

/** The commands by name, in both upper and lower case, so that the usual names need no conversion. */
const byName: ReadonlyMap<string, CommandInfo> = new Map(
  commandTable.flatMap((command) =>
    [command.name, command.name.toLowerCase()].map((name) => [name, command]),
  ),
)

/** The command with this name in any letter case, or one of kind `unknown`. */
export function lookUpCommand(name: string): CommandInfo {
  const known = byName.get(name)
  if (known !== undefined) return known
  const upper = name.length > nameSizeMax ? '' : name.toUpperCase()
  return byName.get(upper) ?? describe(upper)
}

function describe(name: string): CommandInfo {
  const data = findCommand(name)
  const server = serverCommands.get(name)
  const facts = data ?? server ?? unknown
  const flags = new Set(facts.flags)
  return {
    name,
    lowerName: name.toLowerCase(),
    subcommands: facts.subcommands && subcommandsOf(name, facts.subcommands),
    arity: facts.arity,
    kind: server?.kind ?? kindOf(data),
    access: data?.isWrite ? 'write' : data !== undefined || flags.has('readOnly') ? 'read' : 'any',
    flags,
    isQuick: (data !== undefined || server?.kind === 'publish') && (flags.has('quick') || flags.has('fast')),
    isSearch: data?.group === 'search',
    takesSpans: data?.takesSpans === true,
    data,
    server,
    facts,
  }
}

function kindOf(data: Command | undefined): Kind {
  if (data === undefined) return 'unknown'
  return data.withTimeout === undefined ? 'data' : 'blocking'
}
