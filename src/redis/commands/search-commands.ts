// The records of the commands for search indexes. They need their client and the node's indexes, so `redis/server` runs them.
import type { Command, Refusal } from './command.ts'
import { noEvents } from './event-rules.ts'
import type { Permission } from './facts.ts'

export const noIndexes: Refusal = {
  error:
    'ERR Search indexes need a consistent database. Use a database from 1 to 15, or --redis-mode consistent',
}

/** The keys of an index follow from its definition, so their permissions are checked when the command runs. */
const noKeys: Permission = { kind: 'read', of: 'keys', names: [] }

const read = {
  group: 'search',
  keys: undefined,
  needs: () => noKeys,
  shardedError:
    'ERR Search indexes are not available in cluster mode. Use the port of the unsharded databases',
  run: () => noIndexes,
} as const
/** Only the leader has cursors, and counts them. */
const atLeader = { ...read, flags: ['unreplicated'] } as const
const write = {
  ...read,
  isWrite: true,
  mayGrow: false,
  keyFlags: ['RW'],
  merge: 'none',
  events: noEvents,
} as const

export const searchCommands: Readonly<Record<string, Command>> = {
  'FT.CREATE': { ...write, mayGrow: true, arity: -2 },
  'FT.ALTER': { ...write, mayGrow: true, arity: -2 },
  'FT.DROPINDEX': { ...write, arity: -2, categories: ['write', 'slow', 'dangerous'] },
  'FT.ALIASADD': { ...write, arity: 3 },
  'FT.ALIASUPDATE': { ...write, arity: 3 },
  'FT.ALIASDEL': { ...write, arity: 2 },
  'FT.SEARCH': { ...read, arity: -3, categories: ['read'] },
  'FT.AGGREGATE': { ...read, arity: -3, categories: ['read', 'fast'] },
  'FT.TAGVALS': { ...read, arity: 3, categories: ['read', 'slow', 'dangerous'] },
  'FT.INFO': { ...atLeader, arity: 2 },
  'FT._LIST': { ...atLeader, arity: 1, categories: ['admin', 'slow'] },
  'FT.CURSOR': { ...atLeader, arity: -4, categories: ['read'] },
}
