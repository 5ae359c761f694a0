import type { Reply } from '../../codec/index.ts'

export const syntaxError: { readonly error: string } = { error: 'ERR syntax error' }
export const holdsTooMuch: Reply = {
  error: 'ERR The transaction has written all that it may, so this write is refused.',
}

export function notAllowed(command: string): { readonly error: string } {
  return { error: `NOPERM this user has no permissions to run the '${command}' command` }
}

export function unknownSubcommand(name: string, action: string): Reply {
  return {
    error: `ERR unknown subcommand or wrong number of arguments for '${action}'. Try ${name.toUpperCase()} HELP.`,
  }
}

export const noLogin: { readonly error: string } = { error: 'NOAUTH Authentication required.' }
