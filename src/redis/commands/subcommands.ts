// Subcommands: their rows in the record of a command, and the text of HELP.
import type { Reply } from '../codec/index.ts'

export interface Subcommand {
  /** The name as in COMMAND LIST, such as `client|list`. */
  readonly name: string
  /** The number of arguments, including the names of command and subcommand: exact, or the minimum if it is negative. */
  readonly arity: number
  readonly usage: string
  readonly summary: string
  readonly flags: readonly SubcommandFlag[]
}

type SubcommandFlag =
  /**
   * In the ACL category `admin`. Unless it has `anyUser` too, it needs the role root or an ACL rule that allows it; `+@all` does
   * not. To admit root alone, list it in `rootOnly` of `acl/command-names.ts`.
   */
  | 'admin'
  | 'anyUser'
  /** It needs the same permission as with `admin`, although it is not in that category. */
  | 'root'
  /** CLIENT PAUSE WRITE holds it back. */
  | 'paused'
  /**
   * Needs the access lease, as a `paused` one does. Other subcommands must work without a majority, to rescue the data of a node.
   */
  | 'leased'
  /** Uses no key, even if its command does. */
  | 'noKey'
  /** Refused after MULTI. The later commands of the transaction would not see a change of users. */
  | 'noMulti'

/** A subcommand as a record lists it. `usage` begins with its name. */
export type SubcommandRow = readonly [arity: number, usage: string, summary: string, ...SubcommandFlag[]]

const help: SubcommandRow = [2, 'HELP', 'Shows this text.', 'noKey']

/** Returns the subcommands of the rows, and HELP, by their own names in upper case. */
export function subcommandsOf(
  command: string,
  rows: readonly SubcommandRow[],
): ReadonlyMap<string, Subcommand> {
  const entries = [...rows, help].map(([arity, usage, summary, ...flags]): [string, Subcommand] => {
    const [word = ''] = usage.split(' ')
    return [word, { name: `${command}|${word}`.toLowerCase(), arity, usage, summary, flags }]
  })
  return new Map(entries)
}

/** The reply to HELP, in Redis' layout. */
export function helpOf(command: string, rows: readonly SubcommandRow[] = []): Reply {
  return [
    `${command} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`,
    ...[...rows, help].flatMap(([, usage, summary]) => [usage, `    ${summary}`]),
  ].map((status) => ({ status }))
}

/** Adds the subcommand HELP to the implementation of a command. */
export function withHelp<Target, Result>(
  command: string,
  rows: readonly SubcommandRow[],
  run: (target: Target, args: readonly string[]) => Result,
): (target: Target, args: readonly string[]) => Result | Reply {
  return (target, args) => {
    if (!/^help$/i.test(args[0] ?? '')) return run(target, args)
    if (args.length === 1) return helpOf(command, rows)
    return { error: `ERR wrong number of arguments for '${command.toLowerCase()}|help' command` }
  }
}
