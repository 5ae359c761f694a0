// The command ACL. It shows the users of the cluster in the terms of Redis.
import { bytesFromLatin1, latin1FromBytes, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { categories, patternOf } from '../admin/index.ts'
import type { Reply } from '../codec/index.ts'
import { parseIndex } from '../commands/index.ts'
import { deleteUsers, setUser } from './acl-changes.ts'
import type { Client } from './client.ts'
import { namesIn } from './command-command.ts'
import { notAllowed, syntaxError } from './errors.ts'
import { Login, type RedisAccess } from './login.ts'
import { Request } from './request.ts'
import { ok, type Work } from './store.ts'
import { needsRoot, runSubcommand, type Subcommands } from './subcommands.ts'

interface Rules {
  readonly flags: readonly string[]
  readonly commands: string
  readonly keys: string
  readonly channels: string
}

const passwordBitsMax = 4_096
const everything = { commands: '+@all', keys: '~*', channels: '&*' }
const keyPrefixes = { read: '%R~', write: '%W~', readwrite: '~' }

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
  return [{ error: 'ERR Users and permissions are those of the cluster: see docs/operate/security.md' }]
}

/** While access control is off, every client is the user `default`. */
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

function rulesOf(access: RedisAccess | undefined, name: string): Rules | undefined {
  if (!userNames(access).includes(name)) return undefined
  const user = access?.control.user(name)
  const flags = user === undefined ? ['on', 'nopass'] : ['on']
  if (user === undefined || !access?.control.isEnabled || access.control.isRoot(name))
    return { flags, ...everything }
  const permissions = user.roles.flatMap((role) => access.control.role(role)?.permissions ?? [])
  return {
    flags,
    commands: '+@all -@admin +config|get',
    keys: permissions.map((permission) => keyPrefixes[permission.type] + patternOf(permission)).join(' '),
    channels: permissions.map((permission) => `&${patternOf(permission)}`).join(' '),
  }
}

function lineOf(access: RedisAccess | undefined, name: string): string {
  const { flags = [], keys, channels, commands } = rulesOf(access, name) ?? {}
  return ['user', inLatin1(name), ...flags, keys, channels || 'resetchannels', commands]
    .filter(Boolean)
    .join(' ')
}

/** Passwords are stored as salted verifiers, not as the SHA-256 that Redis lists. */
function describeUser(rules: Rules | undefined): Reply {
  if (rules === undefined) return null
  const { flags, commands, keys, channels } = rules
  const patterns = ['keys', keys, 'channels', channels, 'selectors', []]
  return { map: ['flags', { set: flags }, 'passwords', [], 'commands', commands, ...patterns] }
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
  const login = new Login(access, inUnicode(user))
  const isForRoot = subcommand !== undefined && needsRoot(subcommand) && !login.isAdministrator
  const refusal = isForRoot ? notAllowed(subcommand.name) : login.refusalOf(request)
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
  return denials.entries.slice(0, Math.max(0, count)).map(({ count, lastMs, clientInfo, ...fields }) => {
    const age = { double: (server.nowMs() - lastMs) / 1_000 }
    return {
      map: ['count', count, ...Object.entries(fields).flat(), 'age-seconds', age, 'client-info', clientInfo],
    }
  })
}

function inLatin1(name: string): string {
  return latin1FromBytes(utf8Encode(name))
}

export function inUnicode(name: string): string {
  return utf8Decode(bytesFromLatin1(name)) ?? ''
}
