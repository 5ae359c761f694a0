// The command ACL. It shows the users of the cluster in the terms of Redis.
import { bytesFromLatin1, finish, latin1FromBytes, utf8Decode, utf8Encode } from '../../../base/util/index.ts'
import type { RedisRules, RedisSelector } from '../../../cluster/auth/index.ts'
import { keyRuleText, patternOf } from '../../acl/index.ts'
import { categories } from '../../admin-rules/index.ts'
import type { Reply } from '../../codec/index.ts'
import { parseIndex } from '../../commands/index.ts'
import { denialOf, mayAdminister, type RedisAccess, refusalFor } from '../access/index.ts'
import type { Client } from '../clients/index.ts'
import { namesIn, ok, Request, syntaxError, type Work } from '../requests/index.ts'
import { deleteUsers, setUser } from './acl-changes.ts'
import { needsRoot, runSubcommand, type Subcommands } from './subcommands.ts'

const passwordBitsMax = 4_096
const allNames = { keys: [{ type: 'readwrite', pattern: '*' }], channels: ['*'] } as const

const subcommands: Subcommands = {
  WHOAMI: ({ login }) => [login.shownUser],
  CAT: (_, args) => [listCategory(args)],
  USERS: ({ login }) => [userNames(login.access).map(inLatin1)],
  LIST: ({ login }) => [userNames(login.access).map((name) => lineOf(login.access, name))],
  GETUSER: ({ login }, [name = '']) => [describeUser(rulesOf(login.access, inUnicode(name)))],
  GENPASS: (client, args) => [createPassword(client, args)],
  DRYRUN: ({ login }, [name = '', ...args]) => [dryRun(login.access, name, new Request(args))],
  LOG: (client, args) => [readLog(client, args)],
  SETUSER: setUser,
  DELUSER: deleteUsers,
}

export function aclCommand(client: Client, request: Request): Work {
  if (!/^(load|save)$/i.test(request.args[1] ?? '')) return runSubcommand(subcommands, client, request)
  return [
    {
      error:
        'ERR Users and permissions are those of the cluster, which stores them. "quorate import" loads an ACL file',
    },
  ]
}

/** Returns the names of all users. While access control is off, they include `default`, the user of every client. */
export function userNames(access: RedisAccess | undefined): readonly string[] {
  const names = access?.control.userNames() ?? []
  return access?.control.isEnabled === true ? names : [...new Set([...names, 'default'])].sort()
}

function listCategory([given, ...rest]: readonly string[]): Reply {
  if (given === undefined) return categories
  if (rest.length > 0) return syntaxError
  const category = categories.find((name) => name === given.toLowerCase())
  return category === undefined
    ? { error: `ERR Unknown category '${given.slice(0, 128)}'` }
    : namesIn(category)
}

/** The stored rules of a user, with the permissions of its roles. */
function rulesOf(access: RedisAccess | undefined, name: string): RedisRules | undefined {
  if (access === undefined || !access.control.isEnabled) {
    const isNopass = access?.control.user(name) === undefined
    if (isNopass && name !== 'default') return undefined
    return { isOn: true, isNopass, hashes: [], selectors: [{ commands: ['+@all'], ...allNames }] }
  }
  const { control } = access
  const user = control.user(name)
  if (user === undefined) return undefined
  const isRoot = control.isRoot(name)
  const commands = isRoot ? ['+@all'] : ['+@all', '-@admin', '+config|get']
  const rules: RedisRules = user.redis ?? {
    isOn: true,
    isNopass: false,
    hashes: [],
    selectors: [{ commands, keys: [], channels: [] }],
  }
  const [first, ...others] = rules.selectors
  const granted = user.roles
    .flatMap((role) => control.role(role)?.permissions ?? [])
    .map((permission) => ({ type: permission.type, pattern: patternOf(permission) }))
  const keys = [...granted, ...first.keys]
  const channels = [...granted.map(({ pattern }) => pattern), ...first.channels]
  return { ...rules, selectors: [{ ...first, ...(isRoot ? allNames : { keys, channels }) }, ...others] }
}

function lineOf(access: RedisAccess | undefined, name: string): string {
  const rules = rulesOf(access, name)
  if (rules === undefined) return `user ${inLatin1(name)} off resetchannels -@all`
  const selectors = rules.selectors.map(textsOf).map(({ keys, channels, commands }, at) => {
    const text = [keys, channels || 'resetchannels', commands].filter(Boolean).join(' ')
    return at === 0 ? text : `(${text})`
  })
  const hashes = rules.hashes.map((hash) => `#${hash}`)
  return ['user', inLatin1(name), ...flagsOf(rules), ...hashes, ...selectors].join(' ')
}

/** Returns the reply to ACL GETUSER. It omits the first password, which is stored as a salted verifier and not as a SHA-256. */
function describeUser(rules: RedisRules | undefined): Reply {
  if (rules === undefined) return null
  const [first = [], ...others] = rules.selectors.map((selector) => Object.entries(textsOf(selector)).flat())
  const selectors = others.map((map) => ({ map }))
  return {
    map: ['flags', { set: flagsOf(rules) }, 'passwords', rules.hashes, ...first, 'selectors', selectors],
  }
}

function flagsOf({ isOn, isNopass }: RedisRules): readonly string[] {
  return [isOn ? 'on' : 'off', ...(isNopass ? ['nopass'] : [])]
}

function textsOf({ commands, keys, channels }: RedisSelector): Readonly<Record<keyof RedisSelector, string>> {
  return {
    commands: (commands[0] === '+@all' ? commands : ['-@all', ...commands]).join(' '),
    keys: keys.map(keyRuleText).join(' '),
    channels: channels.map((pattern) => `&${pattern}`).join(' '),
  }
}

function createPassword({ server }: Client, [text = '256', ...rest]: readonly string[]): Reply {
  const bits = parseIndex(text)
  if (rest.length > 0) return syntaxError
  if (bits === undefined || bits < 1 || bits > passwordBitsMax) {
    const range = `a positive number up to ${passwordBitsMax}`
    return { error: `ERR ACL GENPASS argument must be the number of bits for the output password, ${range}` }
  }
  const password = server.admin.randomHex(Math.ceil(bits / 8))?.slice(0, Math.ceil(bits / 4))
  return password ?? { error: 'ERR This server has no source of random bytes' }
}

function dryRun(access: RedisAccess | undefined, user: string, request: Request): Reply {
  const { command, subcommand, args, problem } = request
  if (!userNames(access).includes(inUnicode(user)))
    return { error: `ERR User '${user.slice(0, 128)}' not found` }
  if (command.kind === 'unknown') return { error: `ERR Command '${args[0]?.slice(0, 128)}' not found` }
  if (problem !== undefined) return problem
  if (access?.control.isEnabled !== true || command.flags.has('noLogin')) return ok
  const [{ control }, name] = [access, inUnicode(user)]
  const isForRoot =
    subcommand !== undefined && needsRoot(subcommand) && !mayAdminister(control, name, subcommand.name)
  const refusal = refusalFor(isForRoot ? subcommand.name : finish(denialOf(control, name, request)))
  return refusal === undefined ? ok : refusal.error.replace('NOPERM this', 'This')
}

function readLog({ server }: Client, [text = '10', ...rest]: readonly string[]): Reply {
  const { denials } = server.admin.activity
  if (rest.length > 0) return syntaxError
  if (/^reset$/i.test(text)) {
    denials.clear()
    return ok
  }
  const count = parseIndex(text)
  if (count === undefined) return { error: 'ERR value is not an integer or out of range' }
  return denials.entries
    .slice(0, Math.max(0, count))
    .map(({ id, count, firstMs, lastMs, clientInfo, ...fields }) => {
      const age = { double: (server.nowMs() - lastMs) / 1_000 }
      const times = {
        'entry-id': id,
        'timestamp-created': Math.floor(firstMs),
        'timestamp-last-updated': Math.floor(lastMs),
      }
      const entry = { count, ...fields, 'age-seconds': age, 'client-info': clientInfo, ...times }
      return { map: Object.entries(entry).flat() }
    })
}

function inLatin1(name: string): string {
  return latin1FromBytes(utf8Encode(name))
}

export function inUnicode(name: string): string {
  return utf8Decode(bytesFromLatin1(name)) ?? ''
}
