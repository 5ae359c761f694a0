// The records of the commands that need a connection or the server. Their handlers are in `redis/server`: they build and look up
// requests themselves, so a record that named its handler would close an import cycle.
import { type ParsedPop, parseMove, parseMultiPop, parsePop } from './blocking-pops.ts'
import type { Args, Facts, KeyRange, Permission } from './facts.ts'
import { countedKeys } from './presets.ts'

/**
 * The record of such a command. It needs the role root or an ACL rule that allows it (see `mayAdminister`), unless it has
 * `needs`, `parsePop`, or the flag `anyUser` or `noLogin`.
 */
export interface ServerCommand extends Facts {
  /** Selects the code that executes it. A `session` command uses only its connection and the state of this node. */
  readonly kind: 'session' | 'blocking' | 'script' | 'publish' | 'pubsub' | 'wait'
  /** The keys or shard channels that decide its slot in the sharded database. */
  readonly slotKeys?: KeyRange
  /** Translates a blocking pop into non-blocking ones. It gets the arguments after the name. */
  readonly parsePop?: (args: readonly string[]) => ParsedPop
  /** Why Quorate refuses the command. An OK would make an operator believe in something that has not happened. */
  readonly refusal?: string
  /**
   * Whether the slow log and MONITOR hide this argument.
   * That also holds for refused requests, whose passwords may be valid elsewhere.
   */
  readonly isSecret?: (args: Args, at: number) => boolean
}

const connection = { kind: 'session', group: 'connection' } as const
const server = { kind: 'session', group: 'server' } as const
const transaction = { kind: 'session', group: 'transaction' } as const
const scripting = { kind: 'session', group: 'scripting' } as const
const refused = { ...server, flags: ['admin', 'anyUser'] } as const
const subscribe = { kind: 'session', group: 'pubsub', flags: ['subscribed'] } as const
const unsubscribe = { ...subscribe, flags: ['anyUser', 'subscribed'] } as const
const publish = {
  kind: 'publish',
  group: 'pubsub',
  flags: ['fast', 'inScripts', 'paused'],
  isBlind: true,
  needs: (args: Args): Permission => ({ kind: 'write', of: 'channels', names: args.slice(1, 2) }),
} as const
const script = { kind: 'script', group: 'scripting', ...countedKeys(2) } as const
const wait = {
  kind: 'wait',
  categories: ['blocking'],
  group: 'connection',
  flags: ['anyUser'],
  withTimeout: (args: Args, timeoutMs: number) => args.with(-1, `${timeoutMs}`),
} as const
const pop = {
  kind: 'blocking',
  shownKeys: [1, -2, 1],
  keyFlags: ['RW access delete'],
  withTimeout: (args: Args, timeoutMs: number) => args.with(-1, `${timeoutMs / 1_000}`),
} as const
const listPop = { ...pop, group: 'list', merge: 'none' } as const
const scorePop = { ...pop, group: 'sortedset', flags: ['fast'], merge: 'inexact' } as const
const move = {
  ...listPop,
  flags: ['wakes'],
  shownKeys: [1, 2, 1],
  keyFlags: ['RW access delete', 'RW insert'],
} as const
const multiPop = {
  kind: 'blocking',
  hasMovableKeys: true,
  keyFlags: ['RW access delete'],
  withTimeout: (args: Args, timeoutMs: number) => args.with(1, `${timeoutMs / 1_000}`),
} as const

const replication = 'members replicate each other. To add one, see docs/operate/deploy.md'
const internals = 'it inspects internals of Redis that Quorate does not have'

const records: Readonly<Record<string, ServerCommand>> = {
  PING: { ...connection, arity: -1, flags: ['fast', 'anyUser', 'inScripts', 'subscribed'] },
  ECHO: { ...connection, arity: 2, flags: ['fast', 'anyUser', 'inScripts'] },
  AUTH: { ...connection, arity: -2, flags: ['fast', 'noLogin'], isSecret: (_, at) => at > 0 },
  HELLO: {
    ...connection,
    arity: -1,
    flags: ['fast', 'noLogin'],
    isSecret: (args, at) => isOption(args, at - 1, /^auth$/i) || isOption(args, at - 2, /^auth$/i),
  },
  ACL: {
    ...server,
    arity: -2,
    flags: ['anyUser'],
    isSecret: (args, at) => at > 1 && isOption(args, 1, /^setuser$/i),
    subcommands: [
      [-2, 'CAT [<category>]', 'Lists the categories of commands, or the commands of one.'],
      [-3, 'DELUSER <username> [<username> ...]', 'Deletes users of the cluster.', 'admin', 'noMulti'],
      [-4, 'DRYRUN <username> <command> [<arg> ...]', 'Tells whether a user may run a command.', 'admin'],
      [-2, 'GENPASS [<bits>]', 'Returns a random password, by default of 256 bits.'],
      [3, 'GETUSER <username>', 'Describes the permissions of a user.', 'admin'],
      [2, 'LIST', 'Describes each user in one line.', 'admin'],
      [
        -2,
        'LOG [<count> | RESET]',
        'Lists or clears the latest refusals and failed logins on this node.',
        'admin',
      ],
      [
        -3,
        'SETUSER <username> [<rule> ...]',
        'Creates or changes a user of the cluster.',
        'admin',
        'noMulti',
      ],
      [2, 'USERS', 'Lists the names of the users.', 'admin'],
      [2, 'WHOAMI', 'Returns the user of this connection.'],
    ],
  },
  SELECT: { ...connection, arity: 2, flags: ['fast', 'anyUser', 'inScripts'] },
  READONLY: { ...connection, arity: 1, flags: ['fast', 'anyUser'] },
  READWRITE: { ...connection, arity: 1, flags: ['fast', 'anyUser'] },
  QUIT: { ...connection, arity: -1, flags: ['fast', 'noLogin', 'subscribed', 'unqueued'] },
  RESET: { ...connection, arity: 1, flags: ['fast', 'noLogin', 'subscribed', 'unqueued'] },
  CLIENT: {
    ...connection,
    arity: -2,
    flags: ['anyUser'],
    subcommands: [
      [3, 'CACHING (YES|NO)', 'Decides whether the keys of the next command are tracked.'],
      [2, 'GETNAME', 'Returns the name of this connection.'],
      [2, 'GETREDIR', 'Returns the id of the client that gets the invalidations.'],
      [2, 'ID', 'Returns the id of this connection.'],
      [2, 'INFO', 'Describes this connection.'],
      [
        -3,
        'KILL (<ip:port> | (ID|ADDR|LADDR|TYPE|USER|MAXAGE|SKIPME) <value> ...)',
        'Closes connections.',
        'admin',
        'leased',
      ],
      [-2, 'LIST [TYPE <type> | ID <id> ...]', 'Describes each connection in one line.', 'admin'],
      [
        3,
        'NO-EVICT (ON|OFF)',
        'Sets the flag e of this connection. The limits for buffers still apply.',
        'admin',
        'anyUser',
      ],
      [3, 'NO-TOUCH (ON|OFF)', 'Makes reads in consistent databases no use of their keys.'],
      [-3, 'PAUSE <milliseconds> [WRITE|ALL]', 'Holds back writes, or all commands.', 'admin', 'leased'],
      [3, 'REPLY (ON|OFF|SKIP)', 'Turns the replies to this connection on or off, or skips the next.'],
      [4, 'SETINFO (LIB-NAME|LIB-VER) <value>', 'Records the library of this connection.'],
      [3, 'SETNAME <name>', 'Names this connection.'],
      [-3, 'TRACKING (ON|OFF) [<option> ...]', 'Asks for invalidations, for client-side caching.'],
      [2, 'TRACKINGINFO', 'Describes the tracking of this connection.'],
      [-3, 'UNBLOCK <id> [TIMEOUT|ERROR]', 'Ends the wait of a blocked client.', 'admin', 'leased'],
      [2, 'UNPAUSE', 'Ends a pause.', 'admin', 'leased'],
    ],
  },
  COMMAND: {
    ...connection,
    arity: -1,
    flags: ['anyUser', 'inScripts'],
    subcommands: [
      [2, 'COUNT', 'Returns the number of commands.'],
      [-2, 'DOCS [<name> ...]', 'Returns the groups and subcommands of commands.'],
      [-3, 'GETKEYS <command> [<arg> ...]', 'Returns the keys of a request.'],
      [-3, 'GETKEYSANDFLAGS <command> [<arg> ...]', 'Returns the keys of a request, and how it uses them.'],
      [-2, 'INFO [<name> ...]', 'Returns the arity, flags, key positions and categories of commands.'],
      [-2, 'LIST [FILTERBY (ACLCAT|PATTERN|MODULE) <value>]', 'Lists the names of commands.'],
    ],
  },
  CONFIG: {
    ...server,
    arity: -2,
    flags: ['anyUser'],
    isSecret: (args, at) => isOption(args, at - 1, /^(requirepass|masterauth|masteruser|tls-.*-pass)$/i),
    subcommands: [
      // Any user may read the settings: libraries do so when they connect, and none is secret.
      [-3, 'GET <pattern> [<pattern> ...]', 'Returns the settings that match.', 'admin', 'anyUser'],
      [2, 'RESETSTAT', 'Resets the counters of INFO.', 'admin'],
      [2, 'REWRITE', 'Has nothing to do: settings are stored when they are set.', 'admin'],
      [
        -4,
        'SET <name> <value> [<name> <value> ...]',
        'Changes settings, durably and for all nodes.',
        'admin',
        'leased',
      ],
    ],
  },
  // It is not in the category `search`, whose users must not change the limits of all others.
  'FT.CONFIG': {
    ...server,
    arity: -2,
    flags: ['anyUser'],
    subcommands: [
      [3, 'GET (<option> | *)', 'Returns settings of search.', 'admin', 'anyUser'],
      [4, 'SET <option> <value>', 'Changes a setting of search, as CONFIG SET does.', 'admin', 'leased'],
    ],
  },
  INFO: { ...server, arity: -1, flags: ['dangerous', 'anyUser', 'inScripts'] },
  SLOWLOG: {
    ...server,
    arity: -2,
    subcommands: [
      [-2, 'GET [<count>]', 'Returns the latest slow commands: 10 by default, all with -1.', 'admin'],
      [2, 'LEN', 'Counts the entries.', 'admin'],
      [2, 'RESET', 'Deletes the entries.', 'admin'],
    ],
  },
  LATENCY: {
    ...server,
    arity: -2,
    subcommands: [
      [2, 'DOCTOR', 'Sums up the spikes in words.', 'admin'],
      [3, 'GRAPH <event>', 'Draws the spikes of an event.', 'admin'],
      [-2, 'HISTOGRAM [<command> ...]', 'Returns how many calls of each command took how long.', 'admin'],
      [3, 'HISTORY <event>', 'Returns the spikes of an event.', 'admin'],
      [2, 'LATEST', 'Returns the last spike of each event.', 'admin'],
      [-2, 'RESET [<event> ...]', 'Forgets spikes.', 'admin'],
    ],
  },
  REPLCONF: { ...server, arity: -1, flags: ['admin'] },
  SYNC: { ...server, arity: 1, flags: ['admin', 'noMulti'] },
  MIGRATE: {
    ...server,
    arity: -6,
    flags: ['dangerous', 'paused'],
    group: 'keyspace',
    shownKeys: [3, 3, 1],
    hasMovableKeys: true,
    keyFlags: ['RW access delete'],
    isSecret: (args, at) => isOption(args, at - 1, /^auth2?$/i) || isOption(args, at - 2, /^auth2$/i),
  },
  MONITOR: { ...server, arity: 1, flags: ['admin', 'noMulti'] },
  CLUSTER: {
    ...server,
    arity: -2,
    flags: ['anyUser'],
    subcommands: [
      [3, 'COUNTKEYSINSLOT <slot>', 'Counts the keys in a slot of this node.'],
      [4, 'GETKEYSINSLOT <slot> <count>', 'Returns keys in a slot of this node.'],
      [2, 'INFO', 'Sums up the state of the cluster.'],
      [3, 'KEYSLOT <key>', 'Returns the slot of a key.'],
      [2, 'MYID', 'Returns the id of this node.'],
      [2, 'MYSHARDID', 'Returns an id that a primary shares with its replicas.'],
      [2, 'NODES', 'Describes each node in one line.'],
      [3, 'REPLICAS <node-id>', 'Describes the replicas of a primary.', 'admin', 'anyUser'],
      [2, 'SHARDS', 'Returns the slots and the replicas of each primary.'],
      [3, 'SLAVES <node-id>', 'Is an older name of REPLICAS.', 'admin', 'anyUser'],
      [2, 'SLOTS', 'Returns the primary and the replicas of each range of slots.'],
    ],
  },
  ROLE: { ...server, categories: ['admin'], arity: 1, flags: ['fast', 'dangerous', 'anyUser'] },
  // SHUTDOWN is refused, because other nodes and the clients of other protocols need this process.
  SHUTDOWN: { ...server, arity: -1, flags: ['admin', 'noMulti'], refusal: 'stop the process of the member' },
  SAVE: { ...server, arity: -1, flags: ['admin', 'noMulti'] },
  BGSAVE: { ...server, arity: -1, flags: ['admin'] },
  ASKING: {
    ...connection,
    arity: 1,
    flags: ['fast', 'anyUser'],
    refusal: 'this instance has cluster support disabled, and every member serves every key',
  },
  BGREWRITEAOF: {
    ...refused,
    arity: 1,
    refusal: 'there is no append-only file, and the log is compacted automatically',
  },
  DEBUG: { ...refused, arity: -2, refusal: internals },
  FAILOVER: {
    ...refused,
    arity: -1,
    refusal: 'the members elect a leader themselves, and every member accepts writes',
  },
  MODULE: { ...refused, arity: -2, refusal: 'Quorate cannot load the modules of Redis' },
  PFDEBUG: { ...refused, categories: ['write'], arity: 3, group: 'hyperloglog', refusal: internals },
  PFSELFTEST: { ...refused, arity: 1, group: 'hyperloglog', refusal: internals },
  PSYNC: {
    ...refused,
    flags: [...refused.flags, 'noMulti'],
    arity: -3,
    refusal: 'a Redis cannot be a replica of Quorate. "redis-cli --rdb" copies the data once',
  },
  REPLICAOF: { ...refused, arity: 3, refusal: replication },
  SLAVEOF: { ...refused, arity: 3, refusal: replication },
  LOLWUT: { ...server, categories: ['read'], arity: -1, flags: ['fast', 'anyUser', 'inScripts'] },
  LASTSAVE: { ...server, categories: ['admin'], arity: 1, flags: ['fast', 'dangerous', 'inScripts'] },
  TIME: { ...server, arity: 1, flags: ['fast', 'anyUser', 'inScripts'] },
  MULTI: { ...transaction, arity: 1, flags: ['fast', 'anyUser', 'unqueued'] },
  EXEC: { ...transaction, arity: 1, flags: ['anyUser', 'unqueued'] },
  DISCARD: { ...transaction, arity: 1, flags: ['fast', 'anyUser', 'unqueued'] },
  WATCH: {
    ...transaction,
    arity: -2,
    flags: ['fast', 'unqueued'],
    slotKeys: [1, -1, 1],
    shownKeys: [1, -1, 1],
    listKeys: (args) => args.slice(1),
    keyFlags: ['RO'],
    needs: (args) => ({ kind: 'read', of: 'keys', names: args.slice(1) }),
  },
  UNWATCH: { ...transaction, arity: 1, flags: ['fast', 'anyUser'] },
  WAIT: { ...wait, arity: 3 },
  WAITAOF: { ...wait, arity: 4 },
  SUBSCRIBE: { ...subscribe, arity: -2, needs: readsChannels },
  PSUBSCRIBE: { ...subscribe, arity: -2, needs: (args) => ({ ...readsChannels(args), arePatterns: true }) },
  SSUBSCRIBE: { ...subscribe, arity: -2, slotKeys: [1, -1, 1], shownKeys: [1, -1, 1], needs: readsChannels },
  UNSUBSCRIBE: { ...unsubscribe, arity: -1 },
  PUNSUBSCRIBE: { ...unsubscribe, arity: -1 },
  SUNSUBSCRIBE: { ...unsubscribe, arity: -1, shownKeys: [1, -1, 1] },
  PUBLISH: { ...publish, arity: 3 },
  SPUBLISH: { ...publish, arity: 3, slotKeys: [1, 1, 1], shownKeys: [1, 1, 1] },
  PUBSUB: {
    kind: 'pubsub',
    group: 'pubsub',
    arity: -2,
    flags: ['inScripts'],
    needs: ([, action = '', ...names]) =>
      /^(shard)?numsub$/i.test(action)
        ? { kind: 'read', of: 'channels', names }
        : { kind: 'read', of: 'channels', names: [names[0] ?? ''], arePatterns: true },
    subcommands: [
      [-2, 'CHANNELS [<pattern>]', 'Lists the channels with subscribers.'],
      [2, 'NUMPAT', 'Counts the subscribed patterns.'],
      [-2, 'NUMSUB [<channel> ...]', 'Counts the subscribers of channels.'],
      [-2, 'SHARDCHANNELS [<pattern>]', 'Lists the shard channels with subscribers.'],
      [-2, 'SHARDNUMSUB [<channel> ...]', 'Counts the subscribers of shard channels.'],
    ],
  },
  EVAL: { ...script, arity: -3, flags: ['anyUser'], merge: 'tried' },
  EVAL_RO: { ...script, arity: -3, flags: ['anyUser', 'readOnly'] },
  EVALSHA: { ...script, arity: -3, flags: ['anyUser'], merge: 'tried' },
  EVALSHA_RO: { ...script, arity: -3, flags: ['anyUser', 'readOnly'] },
  SCRIPT: {
    ...scripting,
    arity: -2,
    flags: ['anyUser', 'atLeader'],
    subcommands: [
      [-3, 'EXISTS <sha1> [<sha1> ...]', 'Tells which scripts are cached.'],
      // FLUSH needs the role root, because all users share the cache.
      [-2, 'FLUSH [ASYNC|SYNC]', 'Empties the cache.', 'root', 'leased'],
      [2, 'KILL', 'Ends and undoes a script that has passed busy-reply-threshold.'],
      [3, 'LOAD <script>', 'Caches a script and returns its SHA-1.'],
    ],
  },
  FCALL: { ...script, arity: -3, flags: ['anyUser'], merge: 'tried' },
  FCALL_RO: { ...script, arity: -3, flags: ['anyUser', 'readOnly'] },
  FUNCTION: {
    ...scripting,
    arity: -2,
    flags: ['anyUser', 'atLeader'],
    // Changes and DUMP need the role root: a library runs with the permissions of each caller, and its code may hold secrets.
    subcommands: [
      [3, 'DELETE <library>', 'Deletes a library.', 'root', 'paused'],
      [2, 'DUMP', 'Returns all libraries as one payload.', 'root'],
      [-2, 'FLUSH [ASYNC|SYNC]', 'Deletes all libraries.', 'root', 'paused'],
      [2, 'KILL', 'Ends and undoes a function that has passed busy-reply-threshold.'],
      [-2, 'LIST [LIBRARYNAME <pattern>] [WITHCODE]', 'Describes the libraries.'],
      [-3, 'LOAD [REPLACE] <code>', 'Adds a library.', 'root', 'paused'],
      [-3, 'RESTORE <payload> [FLUSH|APPEND|REPLACE]', 'Adds the libraries of a payload.', 'root', 'paused'],
      [2, 'STATS', 'Shows the function that runs, and counts the libraries and functions.'],
    ],
  },
  BLPOP: { ...listPop, arity: -3, parsePop: (args) => parsePop(args, 'LPOP', 'list') },
  BRPOP: { ...listPop, arity: -3, parsePop: (args) => parsePop(args, 'RPOP', 'list') },
  BZPOPMIN: { ...scorePop, arity: -3, parsePop: (args) => parsePop(args, 'ZPOPMIN', 'zset') },
  BZPOPMAX: { ...scorePop, arity: -3, parsePop: (args) => parsePop(args, 'ZPOPMAX', 'zset') },
  BLMOVE: { ...move, arity: 6, parsePop: ([from = '', to = '', ...rest]) => parseMove(from, to, rest) },
  BRPOPLPUSH: {
    ...move,
    arity: 4,
    parsePop: ([from = '', to = '', time = '']) => parseMove(from, to, ['RIGHT', 'LEFT', time]),
  },
  BLMPOP: {
    ...multiPop,
    arity: -5,
    group: 'list',
    merge: 'none',
    parsePop: (args) => parseMultiPop(args, 'list'),
  },
  BZMPOP: {
    ...multiPop,
    arity: -5,
    group: 'sortedset',
    merge: 'inexact',
    parsePop: (args) => parseMultiPop(args, 'zset'),
  },
}

/** The records of the server commands, by their names in upper case. */
export const serverCommands: ReadonlyMap<string, ServerCommand> = new Map(Object.entries(records))

function readsChannels(args: Args): Permission {
  return { kind: 'read', of: 'channels', names: args.slice(1) }
}

function isOption(args: Args, at: number, option: RegExp): boolean {
  return at > 0 && option.test(args[at] ?? '')
}
