// Checks a request against the roles and ACL rules of a user.
import { isQuorateError, type Steps } from '../../../base/util/index.ts'
import type { AccessControl, RedisRules } from '../../../cluster/auth/index.ts'
import { isRootOnly, plainRules, Selector } from '../../acl/index.ts'
import { categoriesOfName, type Request } from '../requests/index.ts'
import { intervalOfNeed, type Need, needsOf } from './needs.ts'

type Users = Pick<AccessControl, 'user' | 'isRoot' | 'checkInterval'>

/** What a request may not use: a command by its name, or a key or channel. */
export type Denial = string | Need

/** Caches the compiled selectors of each user. An entry lasts until the next change of users. */
const compiled = new WeakMap<RedisRules['selectors'], readonly Selector[]>()

/** Returns what the request may not use, or undefined if one selector allows all of it. There is a step for each key. */
export function* denialOf(
  users: Users,
  user: string,
  request: Request,
  findNeeds: typeof needsOf = needsOf,
): Steps<Denial | undefined> {
  const sent = request.origin ?? request
  const name = sent === 'server' ? request.fullName : sent.fullName
  let denial: Denial = name
  for (const [at, selector] of selectorsOf(users, user).entries()) {
    if (sent !== 'server' && selector.grantOf(name, sent.args[1]) === 'none') continue
    const needs = findNeeds(request)
    if (needs === 'nothing') return undefined
    if (needs === 'root') return mayAdminister(users, user, name) ? undefined : request.command.lowerName
    const isMet = (need: Need): boolean => selector.allows(need) || (at === 0 && isGranted(users, user, need))
    const unmet = yield* firstUnmet(needs, isMet)
    if (unmet === undefined) return undefined
    denial = unmet
  }
  return denial
}

/** Whether the user may run an administrative command or subcommand, which needs the role root or a rule that allows it. */
export function mayAdminister(users: Users, user: string, name: string): boolean {
  const grants = selectorsOf(users, user).map((selector) => selector.grantOf(name))
  if (users.isRoot(user)) return grants.some((grant) => grant !== 'none')
  return grants.includes('full') && !isRootOnly(name)
}

function selectorsOf(users: Users, user: string): readonly Selector[] {
  const stored = (users.user(user)?.redis ?? plainRules).selectors
  const known = compiled.get(stored)
  if (known !== undefined) return known
  const selectors = stored.map((selector) => new Selector(selector, categoriesOfName))
  compiled.set(stored, selectors)
  return selectors
}

function* firstUnmet(needs: Iterable<Need>, isMet: (need: Need) => boolean): Steps<Need | undefined> {
  for (const need of needs) {
    if (!isMet(need)) return need
    yield
  }
  return undefined
}

/** Whether the roles of the user cover the need. */
function isGranted(users: Users, user: string, need: Need): boolean {
  if (users.user(user)?.roles.length === 0) return false
  try {
    const interval = intervalOfNeed(need)
    for (const kind of need.kinds) users.checkInterval(user, kind, interval)
    return true
  } catch (error) {
    if (isQuorateError(error, 'permission-denied')) return false
    throw error
  }
}
