// ACL SETUSER and ACL DELUSER. Each is one change of the catalog.
import { bytesFromLatin1, isQuorateError, present, utf8Decode } from '../../base/util/index.ts'
import type { Credentials, PasswordLogin } from '../../cluster/auth/index.ts'
import type { CatalogReads } from '../../cluster/catalog/index.ts'
import { planDeleteUsers, planSetUser, readUserRules, type UserPlan } from '../admin/index.ts'
import type { Reply } from '../codec/index.ts'
import type { Client } from './client.ts'
import { notAllowed } from './errors.ts'
import type { Login } from './login.ts'
import type { Replies } from './store.ts'

/** Two entries for each user must fit into one change of the catalog. */
const argumentCountMax = 400
const argumentSizeMax = 1_024
const notEnforced: Reply = {
  error:
    'ERR Access control is off, so no rule would be enforced. Switch it on: see docs/operate/security.md',
}

export function setUser({ login }: Client, args: readonly string[]): Replies {
  const refusal = refusalOf(login, 'acl|setuser', args)
  if (refusal !== undefined) return [refusal]
  const user = utf8Decode(bytesFromLatin1(args[0] ?? ''))
  if (user === undefined || user === '') return [{ error: 'ERR Usernames must be UTF-8, and not empty' }]
  if (user.includes(' ') || user.includes('\0'))
    return [{ error: "ERR Usernames can't contain spaces or null characters" }]
  const rules = readUserRules(args.slice(1))
  if ('error' in rules) return [rules]
  const { password } = rules
  const run = async (): Promise<readonly Reply[]> => {
    const credentials = password === undefined ? undefined : await credentialsFor(login, { user, password })
    return commit(login, 'acl|setuser', (catalog) => planSetUser(catalog, user, rules, credentials))
  }
  return run().catch(failure)
}

export function deleteUsers({ login }: Client, args: readonly string[]): Replies {
  const refusal = refusalOf(login, 'acl|deluser', args)
  if (refusal !== undefined) return [refusal]
  const names = args.flatMap((name) => utf8Decode(bytesFromLatin1(name)) ?? [])
  return commit(login, 'acl|deluser', (catalog) => planDeleteUsers(catalog, names)).catch(failure)
}

function refusalOf(login: Login, command: string, args: readonly string[]): Reply | undefined {
  if (login.access?.control.isEnabled !== true) return notEnforced
  if (!login.isAdministrator) return notAllowed(command)
  if (login.access.writer === undefined)
    return { error: 'ERR A data member cannot change users. Send the command to a voter' }
  if (args.length > argumentCountMax || args.some((arg) => arg.length > argumentSizeMax))
    return {
      error: `ERR '${command}' takes at most ${argumentCountMax} arguments of ${argumentSizeMax} bytes`,
    }
  return undefined
}

/** The user's credentials if they are for this password, because new ones would end its logins. */
async function credentialsFor({ access }: Login, wanted: PasswordLogin): Promise<Credentials> {
  const { control, authenticator, writer } = present(access, 'access control is on')
  const before = control.user(wanted.user)?.credentials
  const isSame = before !== undefined && (await authenticator.verifyPassword(before, wanted))
  return isSame
    ? before
    : present(writer, 'this node changes users').authenticator.hashPassword(wanted.password)
}

async function commit(
  login: Login,
  command: string,
  plan: (catalog: CatalogReads) => UserPlan,
): Promise<readonly Reply[]> {
  let reply: Reply = null
  await login.access?.writer?.change((catalog) => {
    // The client may have lost the role root while it waited.
    const refusal = refusalOf(login, command, [])
    const planned = refusal === undefined ? plan(catalog) : { changes: [], reply: refusal }
    reply = planned.reply
    return planned.changes
  })
  return [reply]
}

function failure(error: unknown): readonly Reply[] {
  if (!isQuorateError(error)) throw error
  const { message } = error
  if (isQuorateError(error, 'invalid-argument', 'request-too-large', 'overloaded', 'access-unconfirmed'))
    return [{ error: `ERR ${message}` }]
  return [{ error: `ERR A change of users needs a majority, and may or may not take effect: ${message}` }]
}
