import type { Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { TypeName } from '../structures/index.ts'
import type { Keyspace } from './keyspace.ts'

/** One command of the protocol. */
export interface Command {
  /** As in COMMAND INFO: the number of arguments including the name, or the minimum if it is negative. */
  readonly arity: number
  /** Positions of the keys among the arguments: the first, the last (-1 is the last argument), and the step between them. */
  readonly keys?: readonly [first: number, last: number, step: number]
  /** The type that all existing keys of the request must have. Any type if it is missing. */
  readonly type?: TypeName
  readonly isWrite?: boolean
  /** A read that is neither a hit nor a miss. */
  readonly isUncounted?: boolean
  /** It changes nothing in the always-writable database, where it replies with the remedy. */
  readonly isConsistentOnly?: boolean
  /** `args` has the arguments after the name. Work that grows with them or with the data is done in steps. */
  readonly run: (keyspace: Keyspace, args: readonly string[]) => Reply | Steps<Reply>
}

export type Refusal = { readonly error: string }

/** As in Redis by default. */
export const databaseCount = 16

/** The names that TYPE returns. */
export const typeNames: Readonly<Record<TypeName, string>> = {
  string: 'string',
  set: 'set',
  hash: 'hash',
  sortedSet: 'zset',
  list: 'list',
  stream: 'stream',
}

const whileAlone =
  'while the cluster has one member, because they cannot merge in the always-writable database 0. ' +
  'Use a database from 1 to 15, or --redis-mode consistent'

/** Errors that several commands share. They have Redis's wording, because clients compare them. */
export const errors: Readonly<Record<ErrorName, Refusal>> = {
  syntax: { error: 'ERR syntax error' },
  notInteger: { error: 'ERR value is not an integer or out of range' },
  notFloat: { error: 'ERR value is not a valid float' },
  wrongType: { error: 'WRONGTYPE Operation against a key holding the wrong kind of value' },
  noKey: { error: 'ERR no such key' },
  overflow: { error: 'ERR increment or decrement would overflow' },
  notPositive: { error: 'ERR value is out of range, must be positive' },
  // These do not exist in Redis.
  tooMuchWork: { error: 'ERR The request repeats too much work. Ask for less at a time.' },
  keyTooLong: { error: 'ERR The name of the key is too long for so many elements' },
  noLists: {
    error: `ERR Lists can only be changed ${whileAlone}`,
  },
  noStreams: {
    error: `ERR Streams can only be changed ${whileAlone}`,
  },
}

type ErrorName =
  | 'syntax'
  | 'notInteger'
  | 'notFloat'
  | 'wrongType'
  | 'noKey'
  | 'overflow'
  | 'notPositive'
  | 'tooMuchWork'
  | 'keyTooLong'
  | 'noLists'
  | 'noStreams'

/** Whether the reply refuses a write to a list or stream in a cluster. */
export function isMergeRefusal(reply: Reply): boolean {
  return reply === errors.noLists || reply === errors.noStreams
}

export { ok } from '../codec/index.ts'
