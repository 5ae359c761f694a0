// Translates ACL SETUSER and ACL DELUSER into changes of the cluster's users. The patterns of a user are the permissions of a
// role of its own. A user of the cluster is always on, has one password, may run all commands but the administrative ones, and
// has the same permissions for keys and channels. Rules that describe another user are refused.
import { bytesFromLatin1, equalBytes, latin1FromBytes, utf8Decode } from '../../base/util/index.ts'
import {
  type Credentials,
  decodeRole,
  decodeUser,
  encodeRole,
  encodeUser,
  isSamePassword,
  type KeyInterval,
  type Permission,
  rolePrefix,
  userPrefix,
} from '../../cluster/auth/index.ts'
import type { CatalogChange, CatalogReads } from '../../cluster/catalog/index.ts'
import type { Reply } from '../codec/index.ts'
import { intervalOf, patternOf } from './key-patterns.ts'

type Refusal = { readonly error: string }

export interface UserPlan {
  /** They must happen together. A refusal has none. */
  readonly changes: readonly CatalogChange[]
  readonly reply: Reply
}

/** What a user must have in the end, with the rule that gives it. */
type Essential = 'on' | '>password' | '+@all'

/** The rules of one request, added up. */
interface UserRules {
  readonly given: Set<Essential>
  /** The parts of the present user that do not stay. */
  readonly cleared: Set<Essential | 'keys' | 'channels'>
  password: string | undefined
  keys: Permission[]
  channels: KeyInterval[]
}

const essentials: readonly Essential[] = ['on', '>password', '+@all']
const ownRolePrefix = 'redis-acl/'
const synonyms: ReadonlyMap<string, string> = new Map([
  ['allkeys', '~*'],
  ['allchannels', '&*'],
  ['allcommands', '+@all'],
])
const onePassword = "A user has one password: replace it with 'resetpass >password'"
const reasons: readonly (readonly [rules: RegExp, reason: string])[] = [
  [/^off$/i, 'A user cannot be switched off: delete it, or replace its password'],
  [/^nopass$/i, 'No user accepts every password'],
  [/^[<#!]/, onePassword],
  [
    /^([+-]|nocommands$)/i,
    "Permissions are for keys, not commands: use '+@all', and '%R~' for keys that are only read",
  ],
  [/^(\(|clearselectors$)/i, 'A user has no selectors'],
  [/^(skip-)?sanitize-payload$/i, 'Payloads are always checked'],
]

/** Reads the arguments after the name of the user. */
export function readUserRules(args: readonly string[]): UserRules | Refusal {
  const rules: UserRules = {
    given: new Set(),
    cleared: new Set(),
    password: undefined,
    keys: [],
    channels: [],
  }
  for (const arg of args) {
    const reason = addRule(rules, synonyms.get(arg.toLowerCase()) ?? arg)
    const shown = /^[<>#!]/.test(arg) ? `${arg[0]}...` : arg
    if (reason !== undefined) return { error: `ERR Error in ACL SETUSER modifier '${shown}': ${reason}` }
  }
  return rules
}

/** `credentials` are those for `rules.password`: the present ones, if the user has that password already. */
export function planSetUser(
  catalog: CatalogReads,
  name: string,
  rules: UserRules,
  credentials: Credentials | undefined,
): UserPlan {
  const { given, cleared } = rules
  const role = ownRolePrefix + name
  const [userValue, roleValue] = [
    catalog.get(userPrefix + name)?.value,
    catalog.get(rolePrefix + role)?.value,
  ]
  const user = userValue && decodeUser(userValue)
  const others = user?.roles.filter((other) => other !== role) ?? []
  const hasRole = user?.roles.includes(role) === true
  // A role that a deleted user has left behind does not count.
  const before = hasRole && roleValue !== undefined ? decodeRole(roleValue)?.permissions : []
  if (before === undefined || (userValue !== undefined && user === undefined))
    return refuse('This version cannot read the user or its role')

  const missing = essentials.filter((rule) => !given.has(rule) && (user === undefined || cleared.has(rule)))
  if (missing.length > 0)
    return refuse(`A user is on, has a password and may run commands: add '${missing.join(' ')}'`)
  const keepsPassword = user?.credentials !== undefined && !cleared.has('>password')
  if (keepsPassword && credentials !== undefined && !isSamePassword(user.credentials, credentials))
    return refuse(onePassword)
  if (others.length > 0 && (cleared.has('keys') || cleared.has('channels')))
    return refuse("A reset would leave the permissions of the user's other roles: see quorate user revoke")
  const permissions = permissionsAfter(before, rules)
  if ('error' in permissions) return { changes: [], reply: permissions }

  const usesRole = hasRole || permissions.length > 0
  const roles = usesRole ? [...others, role].sort() : others
  const entry = { roles, credentials: credentials ?? user?.credentials }
  const userChanges = put(userPrefix + name, userValue, encodeUser(entry, userValue))
  const roleChanges = usesRole
    ? put(rolePrefix + role, roleValue, encodeRole({ permissions }, roleValue))
    : []
  if (roleChanges.length > 0 && rolesOfOthers(catalog, [name]).has(role))
    return refuse("Another user has this user's role too, and would change with it: see quorate user revoke")
  return { changes: [...userChanges, ...roleChanges], reply: { status: 'OK' } }
}

/** Deletes the users that exist, and counts them. Their own roles go too, unless other users have them. */
export function planDeleteUsers(catalog: CatalogReads, names: readonly string[]): UserPlan {
  if (names.includes('root')) return refuse("The 'root' user cannot be removed")
  const found = [...new Set(names)].filter((name) => catalog.get(userPrefix + name) !== undefined)
  const kept = rolesOfOthers(catalog, found)
  const roles = found.map((name) => ownRolePrefix + name).filter((role) => !kept.has(role))
  const changes = [...found.map((name) => userPrefix + name), ...roles.map((role) => rolePrefix + role)]
    .filter((name) => catalog.get(name) !== undefined)
    .map((name) => ({ name, value: undefined, expected: undefined }))
  return { changes, reply: found.length }
}

/** Returns the reason if the rule is refused. */
function addRule(rules: UserRules, rule: string): string | undefined {
  const word = rule.toLowerCase()
  const [, kind, pattern = ''] = /^(&|~|%[rw]+~)(.*)$/is.exec(rule) ?? []
  if (kind !== undefined) return addPattern(rules, kind.toLowerCase(), pattern)
  if (rule.startsWith('>')) return addPassword(rules, rule.slice(1))
  if (word === 'on' || word === '+@all') rules.given.add(word)
  else if (word === 'reset') clear(rules, ...essentials, 'keys', 'channels')
  else if (word === 'resetpass') clear(rules, '>password')
  else if (word === 'resetkeys') clear(rules, 'keys')
  else if (word === 'resetchannels') clear(rules, 'channels')
  else if (word !== '') return reasons.find(([words]) => words.test(rule))?.[1] ?? 'Syntax error'
  return undefined
}

function addPattern(rules: UserRules, kind: string, pattern: string): string | undefined {
  if (pattern.includes(' ') || pattern.includes('\0')) return 'Syntax error'
  const interval = intervalOf(pattern)
  if (interval === undefined) return "A pattern must be a name, or a prefix with a final '*'"
  if (kind === '&') rules.channels.push(interval)
  else if (kind === '~' || (kind.includes('r') && kind.includes('w')))
    rules.keys.push({ ...interval, type: 'readwrite' })
  else if (kind.includes('r')) rules.keys.push({ ...interval, type: 'read' })
  else return "A write needs the permission to read too: use '~'"
  return undefined
}

function addPassword(rules: UserRules, bytes: string): string | undefined {
  const password = utf8Decode(bytesFromLatin1(bytes))
  if (password === undefined || password === '') return 'A password must be UTF-8, and not empty'
  if (rules.password !== undefined && rules.password !== password) return onePassword
  rules.password = password
  rules.given.add('>password')
  return undefined
}

function clear(rules: UserRules, ...parts: readonly (Essential | 'keys' | 'channels')[]): void {
  for (const part of parts) {
    rules.cleared.add(part)
    if (part === 'keys' || part === 'channels') rules[part] = []
    else rules.given.delete(part)
    if (part === '>password') rules.password = undefined
  }
}

/** One permission covers keys and channels, so the rules must ask for both. */
function permissionsAfter(before: readonly Permission[], rules: UserRules): readonly Permission[] | Refusal {
  const keys = new Map<string, Permission>()
  for (const permission of [...(rules.cleared.has('keys') ? [] : before), ...rules.keys]) {
    const { type = permission.type } = keys.get(idOf(permission)) ?? {}
    keys.set(idOf(permission), type === permission.type ? permission : { ...permission, type: 'readwrite' })
  }
  const intervals = [...(rules.cleared.has('channels') ? [] : before), ...rules.channels]
  const channels = new Set(intervals.map(idOf))
  const unpaired = (has: string, lacks: string, interval: KeyInterval): Refusal => {
    const pattern = patternOf(interval)
    const advice = `'${has}${pattern}' also grants '${lacks}${pattern}'. Give both or neither`
    return { error: `ERR Keys and channels share their permissions, so ${advice}` }
  }
  for (const interval of intervals) if (!keys.has(idOf(interval))) return unpaired('&', '~', interval)
  for (const [id, permission] of keys) if (!channels.has(id)) return unpaired('~', '&', permission)
  return [...keys.values()]
}

function refuse(reason: string): UserPlan {
  return { changes: [], reply: { error: `ERR ${reason}` } }
}

function idOf({ key, rangeEnd }: KeyInterval): string {
  return `${key.length} ${latin1FromBytes(key)}${latin1FromBytes(rangeEnd)}`
}

function rolesOfOthers(catalog: CatalogReads, names: readonly string[]): ReadonlySet<string> {
  const excluded = new Set(names.map((name) => userPrefix + name))
  const others = catalog.entries(userPrefix).filter(({ name }) => !excluded.has(name))
  return new Set(others.flatMap(({ value }) => decodeUser(value)?.roles ?? []))
}

function put(name: string, before: Uint8Array | undefined, value: Uint8Array): readonly CatalogChange[] {
  return before !== undefined && equalBytes(before, value) ? [] : [{ name, value, expected: undefined }]
}
