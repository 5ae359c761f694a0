// ACL SETUSER and ACL DELUSER. Each is one change of the catalog.
import { bytesFromLatin1, isQuorateError, present, utf8Decode, utf8Encode } from '../../../base/util/index.ts'
import type { PasswordLogin } from '../../../cluster/auth/index.ts'
import type { CatalogReads } from '../../../cluster/catalog/index.ts'
import {
  excessOfArguments,
  type HashedPassword,
  passwordsIn,
  planDeleteUsers,
  planSetUser,
  readSetUser,
  type UserPlan,
} from '../../acl/index.ts'
import type { Reply } from '../../codec/index.ts'
import type { Login } from '../access/index.ts'
import type { Client } from '../clients/index.ts'
import { notAllowed, type Replies } from '../requests/index.ts'

const notEnforced = {
  error:
    'ERR Access control is off, so no rule would be enforced. Switch it on: see docs/operate/security.md',
}

export function setUser(client: Client, args: readonly string[]): Replies {
  const { login } = client
  const read = refusalOf(login, 'acl|setuser') ?? readSetUser(args)
  if ('error' in read) return [read]
  const { name: user, rules } = read
  const run = async (): Promise<readonly Reply[]> => {
    const passwords = new Map<string, HashedPassword>()
    for (const password of passwordsIn(rules))
      passwords.set(password, await hashed(login, { user, password }))
    return commit(client, 'acl|setuser', (catalog) => planSetUser(catalog, user, rules, passwords))
  }
  return run().catch(failure)
}

export function deleteUsers(client: Client, args: readonly string[]): Replies {
  const { login } = client
  const refusal = refusalOf(login, 'acl|deluser') ?? excessOfArguments('acl|deluser', args)
  if (refusal !== undefined) return [refusal]
  const names = args.flatMap((name) => utf8Decode(bytesFromLatin1(name)) ?? [])
  return commit(client, 'acl|deluser', (catalog) => planDeleteUsers(catalog, names)).catch(failure)
}

function refusalOf(login: Login, command: string): { readonly error: string } | undefined {
  if (login.access?.control.isEnabled !== true) return notEnforced
  if (!login.mayAdminister(command)) return notAllowed(command)
  if (login.access.writer === undefined)
    return { error: 'ERR A data member cannot change users. Send the command to a voter' }
  return undefined
}

/** Hashes a password. If the user has it already, its credentials are kept, because new ones would end the user's logins. */
async function hashed({ access }: Login, wanted: PasswordLogin): Promise<HashedPassword> {
  const { control, authenticator, writer } = present(access, 'access control is on')
  const before = control.user(wanted.user)?.credentials
  const isSame = before !== undefined && (await authenticator.verifyPassword(before, wanted))
  const hash = authenticator.hashForRedis(utf8Encode(wanted.password))
  if (isSame) return { hash, credentials: before }
  return {
    hash,
    credentials: await present(writer, 'this node changes users').authenticator.hashPassword(wanted.password),
  }
}

async function commit(
  { login, guard }: Client,
  command: string,
  plan: (catalog: CatalogReads) => UserPlan,
): Promise<readonly Reply[]> {
  let reply: Reply = null
  const change = (catalog: CatalogReads) => {
    // The client may have lost the role root while it waited.
    const refusal = refusalOf(login, command)
    const planned = refusal === undefined ? plan(catalog) : { changes: [], reply: refusal }
    reply = planned.reply
    return planned.changes
  }
  await login.access?.writer?.change(change, 'forbids', guard)
  return [reply]
}

function failure(error: unknown): readonly Reply[] {
  if (!isQuorateError(error)) throw error
  const { message } = error
  if (isQuorateError(error, 'invalid-argument', 'request-too-large', 'overloaded', 'access-unconfirmed'))
    return [{ error: `ERR ${message}` }]
  return [{ error: `ERR A change of users needs a majority, and may or may not take effect: ${message}` }]
}
