// All commands and subcommands, with the flags of COMMAND INFO and the ACL categories that follow from them.
import { categoriesOf, flagsOf } from '../../admin-rules/index.ts'
import { mayGrow, type Subcommand } from '../../commands/index.ts'
import { type CommandInfo, commandTable } from './command-table.ts'

/** A command or a subcommand. */
export interface Entry {
  readonly name: string
  readonly command: CommandInfo
  readonly subcommand?: Subcommand
}

export const commands: readonly Entry[] = commandTable.map((command) => ({
  name: command.name.toLowerCase(),
  command,
}))
export const entries: ReadonlyMap<string, Entry> = new Map(
  commands.flatMap((entry) => [entry, ...childrenOf(entry)]).map((entry) => [entry.name, entry]),
)

export function categoriesOfName(name: string): readonly string[] {
  const entry = entries.get(name)
  return entry === undefined ? [] : categoriesOf(name, allFlagsOf(entry))
}

/** The commands and subcommands of an ACL category. */
export function namesIn(category: string): readonly string[] {
  return [...entries.keys()].filter((name) => categoriesOfName(name).includes(category))
}

export function childrenOf({ command, subcommand: own }: Entry): readonly Entry[] {
  const subcommands = own === undefined ? [...(command.subcommands?.values() ?? [])] : []
  return subcommands.map((subcommand) => ({ name: subcommand.name, command, subcommand }))
}

export function allFlagsOf({ name, command, subcommand }: Entry): readonly string[] {
  const { kind, access, data, flags } = command
  if (command.subcommands !== undefined && (subcommand === undefined || name.endsWith('|help'))) return []
  const isPop = kind === 'blocking' && data === undefined
  const own = {
    write: access === 'write' || isPop || name === 'migrate' || subcommand?.flags.includes('paused') === true,
    readonly: access === 'read' && subcommand?.flags.includes('noKey') !== true,
    // A command has this flag even if only some option, such as STORE, makes it add data.
    denyoom: subcommand === undefined ? Boolean(data?.mayGrow) : mayGrow(name.split('|')),
    noscript: data === undefined && !flags.has('inScripts') && !isPop && kind !== 'wait',
    blocking: kind === 'blocking' || kind === 'wait',
    no_auth: flags.has('noLogin'),
  }
  return [...Object.entries(own).flatMap(([flag, isSet]) => (isSet ? [flag] : [])), ...flagsOf(name)]
}
