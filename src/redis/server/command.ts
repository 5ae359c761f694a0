import type { Reply } from '../codec/index.ts'
import type { Work } from './contract.ts'
import type { Session } from './session.ts'

/** A command about the connection or the server. */
export interface ConnectionCommand {
  /** As in src/redis/commands/command.ts. */
  readonly arity: number
  run(session: Session, args: readonly string[]): Work
}

export const ok: Reply = { status: 'OK' }
export const syntaxError: { readonly error: string } = { error: 'ERR syntax error' }

export function notAllowed(command: string): Reply {
  return { error: `NOPERM this user has no permissions to run the '${command}' command` }
}

export function unknownSubcommand(name: string, action: string): Reply {
  return {
    error: `ERR unknown subcommand or wrong number of arguments for '${action}'. Try ${name.toUpperCase()} HELP.`,
  }
}
