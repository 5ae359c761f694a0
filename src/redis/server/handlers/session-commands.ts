import { present } from '../../../base/util/index.ts'
import type { Reply } from '../../codec/index.ts'
import { databaseCount, parseIndex } from '../../commands/index.ts'
import { type Call, type Client, closeListenerAtExpiry, type Engine, modeAt } from '../clients/index.ts'
import { ok, type Replies, type Request, syntaxError, type Work } from '../requests/index.ts'
import { adminCommands } from './admin-commands.ts'
import { subscribe, unsubscribe } from './channel-commands.ts'
import { clientNameError, isClientName } from './client-command.ts'
import { functionSubcommands } from './function-commands.ts'
import { modeOf, roleOf } from './information.ts'
import { scriptSubcommands } from './script-cache-commands.ts'
import { listModules } from './search-config.ts'
import { runSubcommand } from './subcommands.ts'
import { configureSync } from './sync-command.ts'

/** `args` are the arguments after the name. */
type Handler = (client: Client, args: readonly string[]) => Work

const bothModes: Reply = {
  error:
    'ERR A transaction or script cannot use both the always-writable database 0 and a consistent one. ' +
    'Start Quorate with --redis-mode consistent',
}
const noSave: Reply = {
  error:
    'ERR Quorate writes no RDB file: each write is durable before its reply. For a backup, run "quorate backup save DIRECTORY"',
}

/** The handlers of the commands of kind `session`. Those that control transactions are in `Session`. */
const handlers: Readonly<Record<string, Handler>> = {
  PING: ping,
  ECHO: (_, [text = '']) => [text],
  AUTH: authenticate,
  HELLO: hello,
  SELECT: (client, [index = '']) => [crossesModes(client, index) ?? select(client, index)],
  READONLY: (client) => allowStaleReads(client, true),
  READWRITE: (client) => allowStaleReads(client, false),
  REPLCONF: (client, args) => [configureSync(client, args)],
  QUIT: quit,
  ROLE: ({ server }) => [roleOf(server)],
  // SAVE is refused, because an OK would make an operator believe that there is a backup.
  SAVE: () => [noSave],
  BGSAVE: () => [noSave],
  LOLWUT: ({ server }) => [{ verbatim: `Quorate, answering as Redis ver. ${server.redisVersion()}\n` }],
  LASTSAVE: ({ server }) => [Math.floor(server.nowMs() / 1_000)],
  TIME: time,
  // UNWATCH gets here only within a transaction, whose watch ends with it anyway.
  UNWATCH: () => [ok],
  SUBSCRIBE: (client, names) => subscribe(client, 'channels', names),
  PSUBSCRIBE: (client, names) => subscribe(client, 'patterns', names),
  SSUBSCRIBE: (client, names) => subscribe(client, 'shardChannels', names),
  UNSUBSCRIBE: (client, names) => unsubscribe(client, 'channels', names),
  PUNSUBSCRIBE: (client, names) => unsubscribe(client, 'patterns', names),
  SUNSUBSCRIBE: (client, names) => unsubscribe(client, 'shardChannels', names),
}

/** Runs a well-formed request of kind `session`. */
export function runSessionCommand(client: Client, request: Request, engine: Engine): Work {
  const { command, args } = request
  const administer = adminCommands[command.name]
  if (administer !== undefined) return administer(client, request, engine)
  if (command.name === 'SCRIPT') return runSubcommand(scriptSubcommands, client, request, engine)
  if (command.name === 'FUNCTION') return runSubcommand(functionSubcommands, client, request, engine)
  // No slot is ever being imported, so ASKING has nothing to do.
  if (command.name === 'ASKING' && client.sharding !== undefined) return [ok]
  // Tools ask for the list of modules when they connect.
  if (command.name === 'MODULE' && args.length === 2 && /^list$/i.test(args[1] ?? ''))
    return [listModules(client)]
  const refusal = command.server?.refusal
  if (refusal !== undefined) return [{ error: `ERR ${command.name} is refused: ${refusal}` }]
  return present(handlers[command.name], 'a client command has a handler')(client, args.slice(1))
}

function ping(client: Client, [text, extra]: readonly string[]): readonly Reply[] {
  if (extra !== undefined) return [{ error: "ERR wrong number of arguments for 'ping' command" }]
  if (client.version === 2 && client.subscriptions.count > 0) return [['pong', text ?? '']]
  return [text ?? { status: 'PONG' }]
}

function authenticate(client: Client, args: readonly string[]): Replies {
  const [first = '', second] = args
  if (args.length > 2) return [syntaxError]
  const proved = second === undefined ? logIn(client, undefined, first) : logIn(client, first, second)
  return proved.then((refusal) => [refusal ?? ok])
}

/** Resolves with the error, or undefined on success. */
async function logIn(client: Client, user: string | undefined, password: string): Promise<Reply | undefined> {
  const refusal = await client.login.prove(user, password)
  if (refusal === undefined) closeListenerAtExpiry(client)
  return refusal
}

function hello(client: Client, [version, ...options]: readonly string[]): Replies {
  const number = version === undefined ? client.version : parseIndex(version)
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
  const { login } = client
  if (account !== undefined) {
    return logIn(client, ...account).then((refusal) => [refusal ?? greet(client, number, name)])
  }
  if (login.isMissing) {
    const parts = [
      'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass>',
      'option can be used to authenticate the client and select the RESP protocol version at the same time',
    ]
    return [{ error: parts.join(' ') }]
  }
  return [greet(client, number, name)]
}

function greet(client: Client, version: 2 | 3, name = client.name): Reply {
  client.name = name
  client.version = version
  const { server, link } = client
  const facts = ['server', 'redis', 'version', server.redisVersion(), 'proto', version, 'id', link.id]
  const role = server.sentinel ? [] : ['role', server.followed() === undefined ? 'master' : 'replica']
  return { map: [...facts, 'mode', modeOf(server), ...role, 'modules', listModules(client)] }
}

export function select(client: Client, index: string): Reply {
  const number = databaseAt(client, index)
  if (typeof number !== 'number') return number
  client.databaseNumber = number
  return ok
}

/** The SELECT of a transaction or script. */
export function selectWithin(call: Call, index: string): Reply {
  const number = crossesModes(call.client, index) ?? databaseAt(call.client, index)
  if (typeof number !== 'number') return number
  call.select(number)
  return ok
}

/** Returns the number of the database, or the error if the client cannot select it. */
function databaseAt(client: Client, index: string): number | { readonly error: string } {
  const number = parseIndex(index)
  if (number === undefined) return { error: 'ERR value is not an integer or out of range' }
  if (number !== 0 && client.sharding !== undefined)
    return { error: 'ERR SELECT is not allowed in cluster mode' }
  return hasDatabase(client, number) ? number : { error: 'ERR DB index is out of range' }
}

/** The error for a SELECT by which a transaction or script would span both modes. */
export function crossesModes(client: Client, index: string): Reply | undefined {
  const number = parseIndex(index)
  if (number === undefined || !hasDatabase(client, number)) return undefined
  return modeAt(client.server, number) === client.mode ? undefined : bothModes
}

function hasDatabase({ server }: Client, number: number): boolean {
  return number === 0 || (number > 0 && number < databaseCount && server.consistent !== undefined)
}

function allowStaleReads(client: Client, isAllowed: boolean): readonly Reply[] {
  client.isReadOnly = isAllowed
  return [ok]
}

function quit(client: Client): readonly Reply[] {
  client.isEnding = true
  return [ok]
}

function time({ server }: Client): readonly Reply[] {
  const nowMs = server.nowMs()
  return [[`${Math.floor(nowMs / 1_000)}`, `${Math.floor((nowMs % 1_000) * 1_000)}`]]
}
