import type { Reply } from '../codec/index.ts'

/** The reply to the subcommand HELP, in Redis' layout. `subcommands` maps the syntax of each to a sentence. */
function helpReply(command: string, subcommands: Readonly<Record<string, string>>): Reply {
  const entries = Object.entries({ ...subcommands, HELP: 'Prints this help.' })
  return [
    `${command} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`,
    ...entries.flatMap(([syntax, sentence]) => [syntax, `    ${sentence}`]),
  ].map((status) => ({ status }))
}

/** Adds the subcommand HELP to the implementation of a command. */
export function withHelp<Target, Result>(
  command: string,
  subcommands: Readonly<Record<string, string>>,
  run: (target: Target, args: readonly string[]) => Result,
): (target: Target, args: readonly string[]) => Result | Reply {
  return (target, args) => {
    if (!/^help$/i.test(args[0] ?? '')) return run(target, args)
    if (args.length === 1) return helpReply(command, subcommands)
    return { error: `ERR wrong number of arguments for '${command.toLowerCase()}|help' command` }
  }
}
