// What the rest of the server knows about a command. Add a fact here instead of a list of command names elsewhere.
import type { SubcommandRow } from './subcommands.ts'

/** A request. The name of its command is at position 0. It may be malformed. */
export type Args = readonly string[]

/** A fact that may depend on the options of a request. `factOf` reads it. */
export type ByRequest<Fact> = Fact | ((args: Args) => Fact)

/** Positions in a request: the first key, the last (-1 is the last argument), and the step between them. */
export type KeyRange = readonly [first: number, last: number, step: number]

/** The facts that any command may have. */
export interface Facts {
  /** As in COMMAND INFO: the number of arguments including the name, or the minimum if it is negative. */
  readonly arity: number
  readonly group: Group
  readonly flags?: readonly Flag[]
  /** The ACL categories that follow from no other fact. A search command has only these and `search`, as in Redis. */
  readonly categories?: readonly (
    | Group
    | 'admin'
    | 'blocking'
    | 'read'
    | 'write'
    | 'dangerous'
    | 'fast'
    | 'slow'
  )[]
  readonly subcommands?: readonly SubcommandRow[]
  /** Routing and permissions follow from the keys. A data command without any needs the permission for all. */
  readonly keys?: KeyRange | undefined
  /** Finds the keys where `keys` cannot. Undefined: the request is malformed, or can touch any key. */
  readonly findKeys?: (args: Args) => Args | undefined
  /** The positions that COMMAND INFO shows. Default: `keys`. */
  readonly shownKeys?: KeyRange
  /** Whether those positions may miss a key, so that clients must ask COMMAND GETKEYS. */
  readonly hasMovableKeys?: boolean
  /** The reply to COMMAND GETKEYS. Default: the keys that route the request. */
  readonly listKeys?: (args: Args) => Args
  /** How the command uses its keys. The default is `RO access` for a read, otherwise `RW access update`. */
  readonly keyFlags?: ByRequest<KeyFlags>
  /** The permission that a request needs, where that does not follow from its keys. */
  readonly needs?: (args: Args) => Permission
  readonly merge?: ByRequest<MergeClass>
  /** Whether the write needs no old value, so that a node of the always-writable database can take it as a hinted handoff. */
  readonly isBlind?: ByRequest<boolean>
  /** For a command that waits: returns the request with another timeout. The server does the waiting; a `run` never blocks. */
  readonly withTimeout?: (args: Args, timeoutMs: number) => Args
}

/** The ACL category of a command's subject, which is also its group in COMMAND DOCS. `generic` and `server` are only groups. */
export type Group =
  | 'keyspace'
  | 'string'
  | 'bitmap'
  | 'hyperloglog'
  | 'hash'
  | 'list'
  | 'set'
  | 'sortedset'
  | 'geo'
  | 'stream'
  | 'json'
  | 'search'
  | 'pubsub'
  | 'connection'
  | 'transaction'
  | 'scripting'
  | 'generic'
  | 'server'

export type Flag =
  /** These three are the ACL categories of Redis. `admin` implies `dangerous`, and hides the command from MONITOR. */
  | 'fast'
  | 'admin'
  | 'dangerous'
  /** As cheap as a `fast` one if it has few arguments and needs no steps, although Redis does not call it that. */
  | 'quick'
  /** Allowed before a login. */
  | 'noLogin'
  /** Needs no permission, or checks its own. Each command of a script is checked when the script calls it. */
  | 'anyUser'
  /** Allowed to a RESP2 subscriber, which cannot tell other replies from messages. */
  | 'subscribed'
  /** Runs at once after MULTI. */
  | 'unqueued'
  /** Refused after MULTI. */
  | 'noMulti'
  /** Scripts may call it, as they may every data command. */
  | 'inScripts'
  /** A session command on replicated state. For a client of a consistent database, it runs at the leader. */
  | 'atLeader'
  /** A read whose reply depends on the time, or on what replicas do not share, such as idle times. Followers forward it. */
  | 'unreplicated'
  /** Runs a script that may not write. */
  | 'readOnly'
  /** CLIENT PAUSE WRITE holds it back, as it does every write to a key. */
  | 'paused'
  /** Concerns the whole keyspace. */
  | 'allKeys'
  /** Deletes all keys, which tracking clients learn in one message. */
  | 'flushes'
  /** Need not be atomic across slots, so it can be split into one request for each. */
  | 'splittable'
  /** Its options can name keys by a pattern. */
  | 'keyPatterns'
  /** Only describes a key, so a missing one raises no `keymiss` event. */
  | 'noKeyMiss'
  /** Can wake a blocked client even if it needs no more memory. */
  | 'wakes'
  /** Shows that clients use queues, which the always-writable database cannot serve in a cluster. */
  | 'queue'
  /**
   * May run on strings that a node keeps for a hinted handoff, so that a client can read its own such write and extend its TTL.
   */
  | 'onHints'

/** As in COMMAND GETKEYSANDFLAGS, such as `RW access delete`: for the first key, and for the others if that differs. */
export type KeyFlags = readonly [first: string, others?: string]

/**
 * How a write behaves in the always-writable database when clients use several nodes. docs/use/redis-always-writable.md lists
 * the commands of the first three classes.
 * - decided: it writes or deletes strings only if their keys are missing, exist, or pass a comparison. A majority decides that.
 * - tried: what it writes depends on what it reads, as in a script. A dry run shows whether a majority must decide.
 * - merged: its effect is that of one Redis. A count in its reply is that of its node.
 * - inexact: clients of different nodes can get the same result or undo each other. The operator is warned.
 * - none: there is nothing to merge, because the request writes nothing or a cluster refuses it.
 */
export type MergeClass = 'decided' | 'tried' | 'merged' | 'inexact' | 'none'

export interface Permission {
  readonly kind: 'read' | 'write'
  readonly of: 'keys' | 'channels'
  readonly names: Args
  readonly arePatterns?: boolean
}

export function factOf<Fact extends string | boolean | KeyFlags | undefined>(
  fact: ByRequest<Fact>,
  args: Args,
): Fact {
  return typeof fact === 'function' ? fact(args) : fact
}

/** Whether an argument at position `from` or later matches. */
export function hasOption(args: Args, from: number, option: RegExp): boolean {
  for (let at = from; at < args.length; at++) if (option.test(args[at] as string)) return true
  return false
}

export function keysIn([first, last, step]: KeyRange, args: Args): Args {
  if (first === last && first < args.length) return [args[first] as string]
  const end = last < 0 ? args.length + last : last
  return args.filter((_, at) => at >= first && at <= end && (at - first) % step === 0)
}
