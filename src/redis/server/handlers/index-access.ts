// What a user may do with a search index. That follows from the permissions for the keys that the index covers.
import { finish } from '../../../base/util/index.ts'
import type { Refusal } from '../../search/index.ts'
import type { Login, Need } from '../access/index.ts'
import type { Request } from '../requests/index.ts'

const needs = {
  read: { of: 'keys', type: 'read', kinds: ['read'] },
  write: { of: 'keys', type: 'write', kinds: ['read', 'write'] },
} as const

/** Returns the error unless the user may read, or write, all keys that begin with one of the prefixes. */
export function refusalOfPrefixes(
  login: Login,
  request: Request,
  access: 'read' | 'write',
  prefixes: readonly string[],
): Refusal | undefined {
  if (!login.isChecked) return undefined
  const all = prefixes.map((prefix) => ({
    ...needs[access],
    name: `${prefix.replace(/[*?[\]\\]/g, '\\$&')}*`,
    isPattern: true,
  }))
  if (isAllowed(login, request, all)) return undefined
  return { error: `NOPERM this user has no permissions to ${access} all keys of the index` }
}

/** Returns the test for the documents that the user may see. Undefined if these are all. */
export function keyFilterOf(
  login: Login,
  request: Request,
  prefixes: readonly string[],
): ((key: string) => boolean) | undefined {
  if (refusalOfPrefixes(login, request, 'read', prefixes) === undefined) return undefined
  return (name) => isAllowed(login, request, [{ ...needs.read, name, isPattern: false }])
}

function isAllowed(login: Login, request: Request, all: readonly Need[]): boolean {
  return finish(login.check(request, () => all)) === undefined
}
