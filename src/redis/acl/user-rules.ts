// Adds rules to a user, one after the other.
import { present } from '../../base/util/index.ts'
import {
  type Credentials,
  isSamePassword,
  type RedisRules,
  type RedisSelector,
  type UserEntry,
} from '../../cluster/auth/index.ts'
import { passwordCountMax, type Refusal, type Rule, refusalOfRule, type SelectorRule } from './rules.ts'

export interface HashedPassword {
  readonly hash: string
  /** The credentials for this password: the user's current ones, if it has this password already. */
  readonly credentials: Credentials
}

export interface RuledUser extends RedisRules {
  /** The credentials of the user's first password, which also works in etcd and Kafka. */
  readonly credentials: Credentials | undefined
}

const noCommands: RedisSelector = { commands: [], keys: [], channels: [] }
/** What holds for a user without stored rules. */
export const plainRules: RedisRules = {
  isOn: true,
  isNopass: false,
  hashes: [],
  selectors: [{ ...noCommands, commands: ['+@all'] }],
}
/** Credentials that no password matches. A user without any credentials could never get a password through etcd or Kafka. */
const noPassword: Credentials = {}
const selectorCountMax = 32
/** The most rules of a user. The limit bounds the cost of a check: each key of a request is compared with each pattern. */
const ruleCountMax = 500
const rulesBytesMax = 64 * 1024
const unknownPassword = 'The password you are trying to remove from the user does not exist'

/** Returns the user after the rules. `before` is undefined for a new user. `passwords` has each password that a rule names. */
export function userAfter(
  before: UserEntry | undefined,
  rules: readonly Rule[],
  passwords: ReadonlyMap<string, HashedPassword>,
): RuledUser | Refusal {
  let user: RuledUser | Refusal =
    before === undefined
      ? { ...plainRules, isOn: false, selectors: [noCommands], credentials: noPassword }
      : { ...(before.redis ?? plainRules), credentials: before.credentials }
  for (const rule of rules) if (!('error' in user)) user = withRule(user, rule, passwords)
  return user
}

export function selectorWith(selector: RedisSelector, rule: SelectorRule): RedisSelector {
  const { commands, keys, channels } = selector
  switch (rule.kind) {
    case 'resetkeys':
      return { ...selector, keys: [] }
    case 'resetchannels':
      return { ...selector, channels: [] }
    case 'channel':
      return { ...selector, channels: [...new Set([...channels, rule.pattern])] }
    case 'key': {
      const { type, pattern } = rule.key
      const at = keys.findIndex((key) => key.pattern === pattern)
      if (at < 0) return { ...selector, keys: [...keys, rule.key] }
      return keys[at]?.type === type
        ? selector
        : { ...selector, keys: keys.with(at, { type: 'readwrite', pattern }) }
    }
    case 'command': {
      const subject = rule.text.slice(1)
      const kept = subject === '@all' ? [] : commands.filter((text) => text.slice(1) !== subject)
      return { ...selector, commands: rule.text === '-@all' ? [] : [...kept, rule.text] }
    }
  }
}

export function hasPassword(credentials: Credentials | undefined): boolean {
  return !isSamePassword(credentials ?? noPassword, noPassword)
}

/** Returns an error if the user has too many rules to store. */
export function excessOf({ hashes, selectors }: RedisRules): Refusal | undefined {
  const rules = selectors.flatMap(({ commands, keys, channels }) => [...commands, ...keys, ...channels])
  if (hashes.length > passwordCountMax)
    return { error: `ERR A user has at most ${passwordCountMax} password hashes` }
  if (selectors.length > selectorCountMax)
    return { error: `ERR A user has at most ${selectorCountMax} selectors` }
  if (rules.length > ruleCountMax || JSON.stringify(rules).length > rulesBytesMax)
    return { error: `ERR A user has at most ${ruleCountMax} rules, of ${rulesBytesMax} bytes together` }
  return undefined
}

function withRule(
  user: RuledUser,
  rule: Rule,
  passwords: ReadonlyMap<string, HashedPassword>,
): RuledUser | Refusal {
  const [first, ...others] = user.selectors
  switch (rule.kind) {
    case 'on':
    case 'off':
      return { ...user, isOn: rule.kind === 'on' }
    case 'nopass':
    case 'resetpass':
      return { ...user, isNopass: rule.kind === 'nopass', hashes: [], credentials: noPassword }
    case 'addPassword':
      return withPassword(user, present(passwords.get(rule.password), 'each password is hashed'))
    case 'removePassword':
      return withoutPassword(user, present(passwords.get(rule.password), 'each password is hashed'))
    case 'addHash':
      return withHash(user, rule.hash)
    case 'removeHash':
      return user.hashes.includes(rule.hash)
        ? withoutHash(user, rule.hash)
        : refusalOfRule('!', unknownPassword)
    case 'selector':
      return { ...user, selectors: [first, ...others, rule.rules.reduce(selectorWith, noCommands)] }
    case 'clearselectors':
      return { ...user, selectors: [first] }
    default:
      return { ...user, selectors: [selectorWith(first, rule), ...others] }
  }
}

function withPassword(user: RuledUser, { hash, credentials }: HashedPassword): RuledUser {
  if (user.hashes.includes(hash) || isSamePassword(user.credentials, credentials)) return user
  return hasPassword(user.credentials) ? withHash(user, hash) : { ...user, isNopass: false, credentials }
}

function withoutPassword(user: RuledUser, { hash, credentials }: HashedPassword): RuledUser | Refusal {
  if (isSamePassword(user.credentials, credentials))
    return { ...withoutHash(user, hash), credentials: noPassword }
  return user.hashes.includes(hash) ? withoutHash(user, hash) : refusalOfRule('<', unknownPassword)
}

function withHash(user: RuledUser, hash: string): RuledUser {
  return { ...user, isNopass: false, hashes: [...new Set([...user.hashes, hash])] }
}

function withoutHash(user: RuledUser, hash: string): RuledUser {
  return { ...user, hashes: user.hashes.filter((other) => other !== hash) }
}
