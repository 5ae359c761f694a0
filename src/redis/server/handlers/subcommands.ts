import { helpOf, type Subcommand, whyLeftOut } from '../../commands/index.ts'
import type { Client, Engine } from '../clients/index.ts'
import { notAllowed, type Request, type Work } from '../requests/index.ts'

/** The handlers of subcommands by their names in upper case. Each gets the arguments after that name, whose number is checked. */
export type Subcommands = Readonly<
  Record<string, (client: Client, args: readonly string[], engine: Engine) => Work>
>

/** An error message shows at most this many bytes of an unknown name. */
const shownSizeMax = 128

/**
 * Runs a request whose command has subcommands. It checks the arity and the permission, and answers HELP. A command that can run
 * at a leader must pass its `engine`.
 */
export function runSubcommand(
  handlers: Subcommands,
  client: Client,
  request: Request,
  engine: Engine = client.server.local,
): Work {
  const { args, command, subcommand } = request
  const action = (args[1] ?? '').slice(0, shownSizeMax)
  const word = action.toUpperCase()
  if (subcommand === undefined || (handlers[word] === undefined && word !== 'HELP')) {
    const reason = whyLeftOut(`${command.name}|${word}`)
    const advice = reason === undefined ? `. Try ${command.name} HELP.` : `: ${reason}`
    return [{ error: `ERR unknown subcommand '${action}'${advice}` }]
  }
  const { name, arity } = subcommand
  if (arity < 0 ? args.length < -arity : args.length !== arity)
    return [{ error: `ERR wrong number of arguments for '${name}' command` }]
  if (needsRoot(subcommand) && !client.login.mayAdminister(name)) return [notAllowed(name)]
  return handlers[word]?.(client, args.slice(2), engine) ?? [helpOf(command.name, command.facts.subcommands)]
}

export function needsRoot({ flags }: Subcommand): boolean {
  return flags.includes('root') || (flags.includes('admin') && !flags.includes('anyUser'))
}
