// The subcommands of Redis 7.0 that work here, with their arities and the text of HELP.
import type { Reply } from '../codec/index.ts'

export interface Subcommand {
  /** As in COMMAND LIST, such as `client|list`. */
  readonly name: string
  /** With the name of the command and its own: exact, or the minimum if it is negative. */
  readonly arity: number
  readonly usage: string
  readonly summary: string
}

type Row = readonly [arity: number, usage: string, summary: string]

const help: Row = [2, 'HELP', 'Shows this text.']

const rows: Readonly<Record<string, readonly Row[]>> = {
  ACL: [
    [-2, 'CAT [<category>]', 'Lists the categories of commands, or the commands of one.'],
    [-3, 'DELUSER <username> [<username> ...]', 'Deletes users of the cluster.'],
    [-4, 'DRYRUN <username> <command> [<arg> ...]', 'Tells whether a user may run a command.'],
    [-2, 'GENPASS [<bits>]', 'Returns a random password, by default of 256 bits.'],
    [3, 'GETUSER <username>', 'Describes the permissions of a user.'],
    [2, 'LIST', 'Describes each user in one line.'],
    [-2, 'LOG [<count> | RESET]', 'Lists or clears the latest refusals and failed logins on this node.'],
    [-3, 'SETUSER <username> [<rule> ...]', 'Creates or changes a user of the cluster.'],
    [2, 'USERS', 'Lists the names of the users.'],
    [2, 'WHOAMI', 'Returns the user of this connection.'],
  ],
  CLIENT: [
    [3, 'CACHING (YES|NO)', 'Decides whether the keys of the next command are tracked.'],
    [2, 'GETNAME', 'Returns the name of this connection.'],
    [2, 'GETREDIR', 'Returns the id of the client that gets the invalidations.'],
    [2, 'ID', 'Returns the id of this connection.'],
    [2, 'INFO', 'Describes this connection.'],
    [-3, 'KILL (<ip:port> | (ID|ADDR|LADDR|TYPE|USER|MAXAGE|SKIPME) <value> ...)', 'Closes connections.'],
    [-2, 'LIST [TYPE <type> | ID <id> ...]', 'Describes each connection in one line.'],
    [3, 'NO-EVICT (ON|OFF)', 'Sets the flag e of this connection. The limits for buffers still apply.'],
    [3, 'NO-TOUCH (ON|OFF)', 'Is accepted, and has no effect.'],
    [-3, 'PAUSE <milliseconds> [WRITE|ALL]', 'Holds back writes, or all commands.'],
    [3, 'REPLY (ON|OFF|SKIP)', 'Turns the replies to this connection on or off, or skips the next.'],
    [4, 'SETINFO (LIB-NAME|LIB-VER) <value>', 'Records the library of this connection.'],
    [3, 'SETNAME <name>', 'Names this connection.'],
    [-3, 'TRACKING (ON|OFF) [<option> ...]', 'Asks for invalidations, for client-side caching.'],
    [2, 'TRACKINGINFO', 'Describes the tracking of this connection.'],
    [-3, 'UNBLOCK <id> [TIMEOUT|ERROR]', 'Ends the wait of a blocked client.'],
    [2, 'UNPAUSE', 'Ends a pause.'],
  ],
  CLUSTER: [
    [3, 'COUNTKEYSINSLOT <slot>', 'Counts the keys in a slot of this node.'],
    [4, 'GETKEYSINSLOT <slot> <count>', 'Returns keys in a slot of this node.'],
    [2, 'INFO', 'Sums up the state of the cluster.'],
    [3, 'KEYSLOT <key>', 'Returns the slot of a key.'],
    [2, 'MYID', 'Returns the id of this node.'],
    [2, 'NODES', 'Describes each node in one line.'],
    [3, 'REPLICAS <node-id>', 'Describes the replicas of a primary.'],
    [2, 'SHARDS', 'Returns the slots and the replicas of each primary.'],
    [3, 'SLAVES <node-id>', 'Is an older name of REPLICAS.'],
    [2, 'SLOTS', 'Returns the primary and the replicas of each range of slots.'],
  ],
  COMMAND: [
    [2, 'COUNT', 'Returns the number of commands.'],
    [-2, 'DOCS [<name> ...]', 'Returns the groups and subcommands of commands.'],
    [-3, 'GETKEYS <command> [<arg> ...]', 'Returns the keys of a request.'],
    [-3, 'GETKEYSANDFLAGS <command> [<arg> ...]', 'Returns the keys of a request, and how it uses them.'],
    [-2, 'INFO [<name> ...]', 'Returns the arity, flags, key positions and categories of commands.'],
    [-2, 'LIST [FILTERBY (ACLCAT|PATTERN|MODULE) <value>]', 'Lists the names of commands.'],
  ],
  CONFIG: [
    [-3, 'GET <pattern> [<pattern> ...]', 'Returns the settings that match.'],
    [2, 'RESETSTAT', 'Resets the counters of INFO.'],
    [2, 'REWRITE', 'Has nothing to do: settings are stored when they are set.'],
    [-4, 'SET <name> <value> [<name> <value> ...]', 'Changes settings, durably and for all nodes.'],
  ],
  FUNCTION: [
    [3, 'DELETE <library>', 'Deletes a library.'],
    [2, 'DUMP', 'Returns all libraries as one payload.'],
    [-2, 'FLUSH [ASYNC|SYNC]', 'Deletes all libraries.'],
    [2, 'KILL', 'Finds no function: one that takes too long ends by itself.'],
    [-2, 'LIST [LIBRARYNAME <pattern>] [WITHCODE]', 'Describes the libraries.'],
    [-3, 'LOAD [REPLACE] <code>', 'Adds a library.'],
    [-3, 'RESTORE <payload> [FLUSH|APPEND|REPLACE]', 'Adds the libraries of a payload.'],
    [2, 'STATS', 'Counts the libraries and functions.'],
  ],
  LATENCY: [
    [2, 'DOCTOR', 'Sums up the spikes in words.'],
    [3, 'GRAPH <event>', 'Draws the spikes of an event.'],
    [-2, 'HISTOGRAM [<command> ...]', 'Returns how many calls of each command took how long.'],
    [3, 'HISTORY <event>', 'Returns the spikes of an event.'],
    [2, 'LATEST', 'Returns the last spike of each event.'],
    [-2, 'RESET [<event> ...]', 'Forgets spikes.'],
  ],
  MEMORY: [
    [2, 'DOCTOR', 'Describes problems with memory in words.'],
    [2, 'MALLOC-STATS', 'Tells that the allocator has no statistics.'],
    [2, 'PURGE', 'Has nothing to do: the garbage collector returns memory.'],
    [2, 'STATS', 'Returns figures about memory.'],
    [-3, 'USAGE <key> [SAMPLES <count>]', 'Estimates the bytes that a key takes.'],
  ],
  OBJECT: [
    [3, 'ENCODING <key>', 'Returns how Redis would store the key.'],
    [3, 'FREQ <key>', 'Returns the logarithmic access counter of an LFU policy.'],
    [3, 'IDLETIME <key>', 'Returns the seconds since the last access.'],
    [3, 'REFCOUNT <key>', 'Returns 1.'],
  ],
  PUBSUB: [
    [-2, 'CHANNELS [<pattern>]', 'Lists the channels with subscribers.'],
    [2, 'NUMPAT', 'Counts the subscribed patterns.'],
    [-2, 'NUMSUB [<channel> ...]', 'Counts the subscribers of channels.'],
    [-2, 'SHARDCHANNELS [<pattern>]', 'Lists the shard channels with subscribers.'],
    [-2, 'SHARDNUMSUB [<channel> ...]', 'Counts the subscribers of shard channels.'],
  ],
  SCRIPT: [
    [-3, 'EXISTS <sha1> [<sha1> ...]', 'Tells which scripts are cached.'],
    [-2, 'FLUSH [ASYNC|SYNC]', 'Empties the cache.'],
    [2, 'KILL', 'Finds no script: one that takes too long ends by itself.'],
    [3, 'LOAD <script>', 'Caches a script and returns its SHA-1.'],
  ],
  SLOWLOG: [
    [-2, 'GET [<count>]', 'Returns the latest slow commands: 10 by default, all with -1.'],
    [2, 'LEN', 'Counts the entries.'],
    [2, 'RESET', 'Deletes the entries.'],
  ],
  XGROUP: [
    [-5, 'CREATE <key> <group> (<id>|$) [MKSTREAM] [ENTRIESREAD <count>]', 'Creates a consumer group.'],
    [5, 'CREATECONSUMER <key> <group> <consumer>', 'Adds a consumer.'],
    [5, 'DELCONSUMER <key> <group> <consumer>', 'Removes a consumer and its pending entries.'],
    [4, 'DESTROY <key> <group>', 'Deletes a group.'],
    [-5, 'SETID <key> <group> (<id>|$) [ENTRIESREAD <count>]', 'Sets the last delivered id of a group.'],
  ],
  XINFO: [
    [4, 'CONSUMERS <key> <group>', 'Describes the consumers of a group.'],
    [3, 'GROUPS <key>', 'Describes the groups of a stream.'],
    [-3, 'STREAM <key> [FULL [COUNT <count>]]', 'Describes a stream.'],
  ],
}

const byCommand: ReadonlyMap<string, ReadonlyMap<string, Subcommand>> = new Map(
  Object.entries(rows).map(([command, own]) => {
    const entries = [...own, help].map(([arity, usage, summary]): [string, Subcommand] => {
      const [word = ''] = usage.split(' ')
      return [word, { name: `${command}|${word}`.toLowerCase(), arity, usage, summary }]
    })
    return [command, new Map(entries)]
  }),
)

/** By their own names. All names are in upper case. Undefined if the command has none. */
export function subcommandsOf(command: string): ReadonlyMap<string, Subcommand> | undefined {
  return byCommand.get(command)
}

/** The reply to HELP, in Redis' layout. */
export function helpOf(command: string): Reply {
  const subcommands = [...(byCommand.get(command)?.values() ?? [])]
  return [
    `${command} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`,
    ...subcommands.flatMap(({ usage, summary }) => [usage, `    ${summary}`]),
  ].map((status) => ({ status }))
}

/** Adds the subcommand HELP to the implementation of a command. */
export function withHelp<Target, Result>(
  command: string,
  run: (target: Target, args: readonly string[]) => Result,
): (target: Target, args: readonly string[]) => Result | Reply {
  return (target, args) => {
    if (!/^help$/i.test(args[0] ?? '')) return run(target, args)
    if (args.length === 1) return helpOf(command)
    return { error: `ERR wrong number of arguments for '${command.toLowerCase()}|help' command` }
  }
}
