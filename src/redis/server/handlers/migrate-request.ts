import type { Reply } from '../../codec/index.ts'
import { parseIndex } from '../../commands/index.ts'
import { syntaxError } from '../requests/index.ts'

/** `MIGRATE host port key|"" db timeout [COPY] [REPLACE] [AUTH password | AUTH2 user password] [KEYS key...]` */
export interface MigrateRequest {
  readonly host: string
  readonly port: number
  readonly database: number
  /** The longest time without progress. */
  readonly timeoutMs: number
  readonly isCopy: boolean
  readonly replaces: boolean
  /** The arguments of AUTH at the target, or none. */
  readonly account: readonly string[]
  readonly keys: readonly string[]
}

const timeoutMsDefault = 1_000
const keyCountMax = 10_000
const hostSizeMax = 255

export const migrateIsNotAtomic: Reply = {
  error: 'ERR MIGRATE is not allowed inside a transaction or script: all clients would wait for its target',
}

/** Parses a MIGRATE request. `args` begin with the name of the command. */
export function readMigrateRequest(args: readonly string[]): MigrateRequest | { readonly refusal: Reply } {
  const [, host = '', portText = '', key = '', databaseText = '', timeoutText = ''] = args
  const refuse = (reason: string): { readonly refusal: Reply } => ({ refusal: { error: `ERR ${reason}` } })
  let [isCopy, replaces, keys] = [false, false, [key]]
  let account: readonly string[] = []
  for (let at = 6; at < args.length; at++) {
    const option = (args[at] as string).slice(0, 8).toUpperCase()
    const accountSize = option === 'AUTH' ? 1 : option === 'AUTH2' ? 2 : 0
    if (option === 'COPY') isCopy = true
    else if (option === 'REPLACE') replaces = true
    else if (accountSize > 0 && at + accountSize < args.length) {
      account = args.slice(at + 1, at + 1 + accountSize)
      at += accountSize
    } else if (option === 'KEYS') {
      if (key !== '')
        return refuse('When using MIGRATE KEYS option, the key argument must be set to the empty string')
      keys = args.slice(at + 1)
      break
    } else return { refusal: syntaxError }
  }
  const [port = 0, database, timeout] = [portText, databaseText, timeoutText].map((text) => parseIndex(text))
  if (database === undefined || timeout === undefined)
    return refuse('value is not an integer or out of range')
  if (port < 1 || port > 65_535 || host === '' || host.length > hostSizeMax)
    return refuse('Invalid host or port')
  if (keys.length > keyCountMax) return refuse(`MIGRATE takes at most ${keyCountMax} keys`)
  const timeoutMs = timeout > 0 ? timeout : timeoutMsDefault
  return { host, port, database, timeoutMs, isCopy, replaces, account, keys }
}
