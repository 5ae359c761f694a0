import { type Command, commandNames, findCommand, type Subcommand, subcommandsOf } from '../commands/index.ts'
import { refusedCommands } from './refused-commands.ts'

/** Selects the code that executes a command. A `session` command uses only its connection and the state of this node. */
type Kind = 'data' | 'blocking' | 'script' | 'publish' | 'pubsub' | 'wait' | 'session' | 'unknown'

type Flag =
  /** Allowed before a login. */
  | 'noLogin'
  /** Needs no permission, or checks its own. Each command of a script is checked when the script calls it. */
  | 'anyUser'
  /** Allowed to a RESP2 subscriber, which cannot tell other replies from messages. */
  | 'subscribed'
  /** Runs at once after MULTI. */
  | 'unqueued'
  /** Scripts may call it, as they may every data command. */
  | 'inScripts'
  /** A session command on replicated state. For a client of a consistent database, it runs at the leader. */
  | 'atLeader'
  | 'readOnly'
  /** Concerns the whole keyspace. */
  | 'allKeys'
  /** Need not be atomic across slots, so it can be split into one request for each. */
  | 'splittable'
  /** Writes a string only if the key is missing. */
  | 'conditional'
  /** Takes the options NX and XX after its value. */
  | 'takesCondition'

/** Everything that the path of a request needs to know about its command. */
export interface CommandInfo {
  /** In upper case. */
  readonly name: string
  readonly lowerName: string
  /** By their names in upper case. */
  readonly subcommands: ReadonlyMap<string, Subcommand> | undefined
  /** The number of arguments with the name: exact, or the minimum if it is negative. */
  readonly arity: number
  readonly kind: Kind
  /** `any`: the name does not tell, as for a script. */
  readonly access: 'read' | 'write' | 'any'
  readonly flags: ReadonlySet<Flag>
  /** Frequent, and cheap if it has few arguments. */
  readonly isQuick: boolean
  /** The implementation on a keyspace. XREAD has one too, which never blocks. */
  readonly data: Command | undefined
}

/** The commands that redis/commands does not implement, or not completely. */
const serverCommands: Readonly<Record<string, readonly [arity: number, kind: Kind, ...Flag[]]>> = {
  PING: [-1, 'session', 'anyUser', 'inScripts', 'subscribed'],
  ECHO: [2, 'session', 'anyUser', 'inScripts'],
  AUTH: [-2, 'session', 'noLogin'],
  HELLO: [-1, 'session', 'noLogin'],
  ACL: [-2, 'session', 'anyUser'],
  SELECT: [2, 'session', 'anyUser', 'inScripts'],
  READONLY: [1, 'session', 'anyUser'],
  READWRITE: [1, 'session', 'anyUser'],
  QUIT: [-1, 'session', 'noLogin', 'subscribed', 'unqueued'],
  RESET: [1, 'session', 'noLogin', 'subscribed', 'unqueued'],
  CLIENT: [-2, 'session', 'anyUser'],
  COMMAND: [-1, 'session', 'anyUser', 'inScripts'],
  CONFIG: [-2, 'session', 'anyUser'],
  INFO: [-1, 'session', 'anyUser', 'inScripts'],
  SLOWLOG: [-2, 'session'],
  LATENCY: [-2, 'session'],
  REPLCONF: [-1, 'session'],
  SYNC: [1, 'session'],
  MIGRATE: [-6, 'session'],
  MONITOR: [1, 'session'],
  CLUSTER: [-2, 'session', 'anyUser'],
  ROLE: [1, 'session', 'anyUser'],
  SHUTDOWN: [-1, 'session'],
  SAVE: [-1, 'session'],
  BGSAVE: [-1, 'session'],
  ...Object.fromEntries(
    Object.entries(refusedCommands).map(([name, [arity]]) => [name, [arity, 'session', 'anyUser'] as const]),
  ),
  LOLWUT: [-1, 'session', 'anyUser', 'inScripts'],
  LASTSAVE: [1, 'session'],
  TIME: [1, 'session', 'anyUser', 'inScripts'],
  MULTI: [1, 'session', 'anyUser', 'unqueued'],
  EXEC: [1, 'session', 'anyUser', 'unqueued'],
  DISCARD: [1, 'session', 'anyUser', 'unqueued'],
  WATCH: [-2, 'session', 'unqueued'],
  UNWATCH: [1, 'session', 'anyUser'],
  WAIT: [3, 'wait', 'anyUser'],
  SUBSCRIBE: [-2, 'session', 'subscribed'],
  PSUBSCRIBE: [-2, 'session', 'subscribed'],
  SSUBSCRIBE: [-2, 'session', 'subscribed'],
  UNSUBSCRIBE: [-1, 'session', 'anyUser', 'subscribed'],
  PUNSUBSCRIBE: [-1, 'session', 'anyUser', 'subscribed'],
  SUNSUBSCRIBE: [-1, 'session', 'anyUser', 'subscribed'],
  PUBLISH: [3, 'publish', 'inScripts'],
  SPUBLISH: [3, 'publish', 'inScripts'],
  PUBSUB: [-2, 'pubsub'],
  EVAL: [-3, 'script', 'anyUser'],
  EVAL_RO: [-3, 'script', 'anyUser', 'readOnly'],
  EVALSHA: [-3, 'script', 'anyUser'],
  EVALSHA_RO: [-3, 'script', 'anyUser', 'readOnly'],
  SCRIPT: [-2, 'session', 'anyUser', 'atLeader'],
  FCALL: [-3, 'script', 'anyUser'],
  FCALL_RO: [-3, 'script', 'anyUser', 'readOnly'],
  FUNCTION: [-2, 'session', 'anyUser', 'atLeader'],
  BLPOP: [-3, 'blocking'],
  BRPOP: [-3, 'blocking'],
  BZPOPMIN: [-3, 'blocking'],
  BZPOPMAX: [-3, 'blocking'],
  BLMOVE: [6, 'blocking'],
  BRPOPLPUSH: [4, 'blocking'],
  BLMPOP: [-5, 'blocking'],
  BZMPOP: [-5, 'blocking'],
  XREAD: [-4, 'blocking'],
  XREADGROUP: [-7, 'blocking'],
}

const dataFlags: readonly (readonly [Flag, readonly string[]])[] = [
  ['allKeys', ['SCAN', 'KEYS', 'DBSIZE', 'RANDOMKEY', 'FLUSHALL', 'FLUSHDB']],
  ['splittable', ['MGET', 'MSET', 'DEL', 'UNLINK', 'EXISTS', 'TOUCH']],
  ['conditional', ['SETNX', 'MSETNX']],
  ['takesCondition', ['SET']],
]

const quickCommands: ReadonlySet<string> = new Set(
  'GET SET SETEX INCR INCRBY DECR DECRBY EXISTS HGET HSET HINCRBY SADD SISMEMBER ZADD ZSCORE LPUSH RPUSH'.split(
    ' ',
  ),
)

/** No command has a longer name. */
const nameSizeMax = 32

export const commandTable: readonly CommandInfo[] = [
  ...new Set([...commandNames, ...Object.keys(serverCommands)]),
].map(describe)

/** Clients send names in upper or lower case, and neither needs a conversion. */
const byName: ReadonlyMap<string, CommandInfo> = new Map(
  commandTable.flatMap((command) =>
    [command.name, command.name.toLowerCase()].map((name) => [name, command]),
  ),
)

/** The command with this name in any letter case, or one of kind `unknown`. */
export function lookUpCommand(name: string): CommandInfo {
  const known = byName.get(name)
  if (known !== undefined) return known
  const upper = name.length > nameSizeMax ? '' : name.toUpperCase()
  return byName.get(upper) ?? describe(upper)
}

function describe(name: string): CommandInfo {
  const data = findCommand(name)
  const [arity, kind, ...flags] = serverCommands[name] ?? [data?.arity ?? 0, data ? 'data' : 'unknown']
  for (const [flag, names] of dataFlags) if (names.includes(name)) flags.push(flag)
  const access = data?.isWrite ? 'write' : data !== undefined || flags.includes('readOnly') ? 'read' : 'any'
  const [lowerName, subcommands] = [name.toLowerCase(), subcommandsOf(name)]
  const isQuick = quickCommands.has(name)
  return { name, lowerName, subcommands, arity, kind, access, flags: new Set(flags), isQuick, data }
}
