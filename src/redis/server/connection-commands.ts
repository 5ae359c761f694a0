import type { Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { commandNames, findCommand, Glob, listOf, mayGrow, parseIndex } from '../commands/index.ts'
import { blockingCommands } from './blocking-commands.ts'
import { channelCommands } from './channel-commands.ts'
import { client, clientNameError, isClientName } from './client-command.ts'
import { type ConnectionCommand, notAllowed, ok, syntaxError, unknownSubcommand } from './command.ts'
import { inList, type Replies } from './contract.ts'
import { information, memoryLimitOf, redisVersion } from './information.ts'
import { scriptCommands } from './script-commands.ts'
import type { Session } from './session.ts'
import { streamWaits } from './stream-waits.ts'

const noSave: Reply = {
  error:
    'ERR Quorate writes no RDB file: each write is durable before its reply. For a backup, run "quorate backup save DIRECTORY"',
}
/** For a client that would wait for ever. */
const waitMsMax = 3_600_000

/** Commands about the connection or the server, by their names in capital letters. */
export const connectionCommands: ReadonlyMap<string, ConnectionCommand> = new Map<string, ConnectionCommand>([
  ['PING', { arity: -1, run: ping }],
  ['ECHO', { arity: 2, run: (_, [text = '']) => [text] }],
  ['AUTH', { arity: -2, run: authenticate }],
  ['HELLO', { arity: -1, run: hello }],
  ['ACL', { arity: -2, run: describeAccess }],
  ['SELECT', { arity: 2, run: select }],
  ['QUIT', { arity: -1, run: quit }],
  ['RESET', { arity: 1, run: (session) => inList(session.reset()) }],
  ['CLIENT', { arity: -2, run: client }],
  ['COMMAND', { arity: -1, run: command }],
  ['CONFIG', { arity: -2, run: (session, args) => inList(configuration(session, args)) }],
  ['INFO', { arity: -1, run: information }],
  ['CLUSTER', { arity: -2, run: () => [{ error: 'ERR This instance has cluster support disabled' }] }],
  ['ROLE', { arity: 1, run: () => [['master', 0, []]] }],
  // A member stops with its process, and other members and protocols need it.
  [
    'SHUTDOWN',
    { arity: -1, run: () => [{ error: 'ERR SHUTDOWN is refused: stop the process of the member' }] },
  ],
  // An OK would make an operator believe that there is a backup.
  ['SAVE', { arity: -1, run: () => [noSave] }],
  ['BGSAVE', { arity: -1, run: () => [noSave] }],
  ['LASTSAVE', { arity: 1, run: ({ options }) => [Math.floor(options.nowMs() / 1_000)] }],
  ['TIME', { arity: 1, run: time }],
  ['MULTI', { arity: 1, run: (session) => [session.begin()] }],
  ['EXEC', { arity: 1, run: (session) => session.execute() }],
  ['DISCARD', { arity: 1, run: (session) => [session.discard()] }],
  ['WATCH', { arity: -2, run: (session, keys) => inList(session.watch(keys)) }],
  ['UNWATCH', { arity: 1, run: unwatch }],
  ['WAIT', { arity: 3, run: waitForCopies }],
  ...channelCommands,
  ...scriptCommands,
  ...blockingCommands,
  ...streamWaits,
])

function waitForCopies(session: Session, [count = '', timeoutMs = '']: readonly string[]): Replies {
  const [wanted, limitMs] = [parseIndex(count), parseIndex(timeoutMs)]
  if (wanted === undefined) return [{ error: 'ERR value is not an integer or out of range' }]
  if (limitMs === undefined) return [{ error: 'ERR timeout is not an integer or out of range' }]
  if (limitMs < 0) return [{ error: 'ERR timeout is negative' }]
  const { store } = session.options
  // In a transaction, nothing waits.
  const waitMs = session.isExecuting ? 0 : limitMs === 0 ? waitMsMax : Math.min(limitMs, waitMsMax)
  return store.waitForCopies?.(Math.max(0, wanted), waitMs).then((found) => [found]) ?? [0]
}

function ping(session: Session, [text]: readonly string[]): readonly Reply[] {
  if (session.version === 2 && session.subscriptions.count > 0) return [['pong', text ?? '']]
  return [text ?? { status: 'PONG' }]
}

function authenticate(session: Session, args: readonly string[]): Replies {
  const [first = '', second] = args
  if (args.length > 2) return [syntaxError]
  const { login } = session.options
  const proved = second === undefined ? login.prove(undefined, first) : login.prove(first, second)
  return proved.then((refusal) => [refusal ?? ok])
}

function describeAccess({ options }: Session, [action = '']: readonly string[]): readonly Reply[] {
  if (action.toUpperCase() === 'WHOAMI') return [options.login.shownUser]
  return [{ error: 'ERR Users and permissions are those of the cluster: see docs/operate/access.md' }]
}

function hello(session: Session, [version, ...options]: readonly string[]): Replies {
  const number = version === undefined ? session.version : parseIndex(version)
  if (number === undefined) return [{ error: 'ERR Protocol version is not an integer or out of range' }]
  if (number !== 2 && number !== 3) return [{ error: 'NOPROTO unsupported protocol version' }]
  let name: string | undefined
  let account: readonly [user: string, password: string] | undefined
  for (let i = 0; i < options.length; i++) {
    const [option = '', first, second] = options.slice(i, i + 3)
    if (/^auth$/i.test(option) && first !== undefined && second !== undefined) {
      account = [first, second]
      i += 2
    } else if (/^setname$/i.test(option) && first !== undefined) {
      name = first
      i += 1
    } else {
      return [{ error: `ERR Syntax error in HELLO option '${option}'` }]
    }
  }
  if (name !== undefined && !isClientName(name)) return [clientNameError]
  const { login } = session.options
  if (account !== undefined) {
    return login.prove(...account).then((refusal) => [refusal ?? greet(session, number, name)])
  }
  if (login.isMissing) {
    const parts = [
      'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass>',
      'option can be used to authenticate the client and select the RESP protocol version at the same time',
    ]
    return [{ error: parts.join(' ') }]
  }
  return [greet(session, number, name)]
}

function greet(session: Session, version: 2 | 3, name = session.name): Reply {
  session.name = name
  session.version = version
  const facts = ['server', 'redis', 'version', redisVersion, 'proto', version, 'id', session.options.id]
  return { map: [...facts, 'mode', 'standalone', 'role', 'master', 'modules', []] }
}

function select(_: Session, [index = '']: readonly string[]): readonly Reply[] {
  const number = parseIndex(index)
  if (number === undefined) return [{ error: 'ERR value is not an integer or out of range' }]
  return [number === 0 ? ok : { error: 'ERR DB index is out of range' }]
}

function quit(session: Session): readonly Reply[] {
  session.isEnding = true
  return [ok]
}

/** Clients ask for `DOCS` to complete typed text, and do without them. */
function* command(_: Session, [action = 'INFO', ...args]: readonly string[]): Steps<readonly Reply[]> {
  switch (action.toUpperCase()) {
    case 'DOCS':
      return [{ map: [] }]
    case 'COUNT':
      return [allNames().length]
    case 'LIST': {
      const isFiltered = args.length === 3 && /^filterby pattern$/i.test(`${args[0]} ${args[1]}`)
      const glob = args.length === 0 || isFiltered ? Glob.parse(args[2]?.toLowerCase() ?? '*') : syntaxError
      return ['error' in glob ? glob : allNames().filter((name) => glob.matches(name))]
    }
    case 'INFO':
      return [yield* listOf(args.length === 0 ? allNames() : args, describeCommand)]
  }
  return [unknownSubcommand('command', action)]
}

/** Name, arity, flags and positions of the keys. The lists that follow them in Redis 7 are empty. */
function describeCommand(arg: string): Reply {
  const known = findCommand(arg)
  const arity = (known ?? connectionCommands.get(arg.toUpperCase()))?.arity
  if (arity === undefined) return null
  const flags = known === undefined ? [] : [known.isWrite ? 'write' : 'readonly']
  if (mayGrow([arg])) flags.push('denyoom')
  const [first, last, step] = known?.keys ?? [0, 0, 0]
  const positions = /^s(union|inter|diff)store$/i.test(arg) ? [1, last, step] : [first, last, step]
  return [
    arg.toLowerCase(),
    arity,
    { set: flags.map((status) => ({ status })) },
    ...positions,
    [],
    [],
    [],
    [],
  ]
}

function allNames(): readonly string[] {
  return [...new Set([...commandNames, ...connectionCommands.keys()])].map((name) => name.toLowerCase())
}

/** Settings that clients ask for when they connect. */
function settingsOf({ options }: Session): ReadonlyMap<string, string> {
  return new Map([
    ['appendonly', 'yes'],
    ['appendfsync', 'always'],
    ['save', ''],
    ['maxmemory', `${memoryLimitOf(options.budget)}`],
    ['maxmemory-policy', 'noeviction'],
    ['databases', '1'],
    ['notify-keyspace-events', ''],
  ])
}

function* configuration(session: Session, [action = '', ...args]: readonly string[]): Steps<Reply> {
  const settings = settingsOf(session)
  switch (action.toUpperCase()) {
    case 'GET': {
      const found = new Map<string, string>()
      for (const arg of args) {
        const glob = Glob.parse(arg.toLowerCase())
        if ('error' in glob) return glob
        for (const [name, value] of settings) if (glob.matches(name)) found.set(name, value)
        yield
      }
      return { map: [...found].flat() }
    }
    case 'SET':
      return session.options.login.isAdministrator ? set(settings, args) : notAllowed('config|set')
  }
  return unknownSubcommand('config', action)
}

/** Settings keep their values. To set one to what it is does no harm, and some libraries do it. */
function set(settings: ReadonlyMap<string, string>, args: readonly string[]): Reply {
  if (args.length === 0 || args.length % 2 === 1)
    return { error: "ERR wrong number of arguments for 'config|set' command" }
  for (let i = 0; i < args.length; i += 2) {
    const [name = '', value = ''] = args.slice(i, i + 2)
    const known = settings.get(name.toLowerCase())
    if (known === undefined)
      return { error: `ERR Unknown option or number of arguments for CONFIG SET - '${name}'` }
    // There is no limit for Redis data alone, which is what 0 asks for.
    if (/^maxmemory$/i.test(name) && value === '0') continue
    if (known.toLowerCase() !== value.toLowerCase())
      return {
        error: `ERR CONFIG SET failed (possibly related to argument '${name}') - can't set immutable config`,
      }
  }
  return ok
}

function time({ options }: Session): readonly Reply[] {
  const nowMs = options.nowMs()
  return [[`${Math.floor(nowMs / 1_000)}`, `${Math.floor((nowMs % 1_000) * 1_000)}`]]
}

function unwatch(session: Session): readonly Reply[] {
  session.unwatch()
  return [ok]
}
