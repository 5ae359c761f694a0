import { finish, isSteps, type Steps, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { bitCommands } from './bit-commands.ts'
import { bitFieldCommands } from './bit-field-commands.ts'
import { type Command, errors } from './command.ts'
import { dumpCommands } from './dump-commands.ts'
import { fieldExpiryCommands } from './field-expiry-commands.ts'
import { geoCommands } from './geo-commands.ts'
import { keysOfSearch } from './geo-requests.ts'
import { hashCommands } from './hash-commands.ts'
import { hyperLogLogCommands } from './hyperloglog-commands.ts'
import { keyCommands } from './key-commands.ts'
import { fitsName, type KeyCounts, type Keyspace } from './keyspace.ts'
import { listCommands } from './list-commands.ts'
import { moveCommands } from './move-commands.ts'
import { objectCommands } from './object-commands.ts'
import { peekCommands } from './peek-command.ts'
import { scanCommands } from './scan-commands.ts'
import { setCommands } from './set-commands.ts'
import { sortCommands } from './sort-commands.ts'
import { sortedSetAlgebra } from './sorted-set-algebra.ts'
import { sortedSetCommands } from './sorted-set-commands.ts'
import { sortedSetRanges } from './sorted-set-ranges.ts'
import { streamClaims } from './stream-claims.ts'
import { streamCommands } from './stream-commands.ts'
import { streamGroupCommands } from './stream-group-commands.ts'
import { streamInformation } from './stream-information.ts'
import { streamReads } from './stream-reads.ts'
import { stringCommands } from './string-commands.ts'
import { subsequenceCommands } from './subsequence-commands.ts'
import { versionCommands } from './version-commands.ts'

/** All commands that read or write keys, by their uppercase names. */
const commands: ReadonlyMap<string, Command> = new Map(
  Object.entries({
    ...stringCommands,
    ...subsequenceCommands,
    ...keyCommands,
    ...moveCommands,
    ...hashCommands,
    ...fieldExpiryCommands,
    ...setCommands,
    ...sortedSetCommands,
    ...sortedSetRanges,
    ...sortedSetAlgebra,
    ...geoCommands,
    ...listCommands,
    ...streamCommands,
    ...streamReads,
    ...streamGroupCommands,
    ...streamClaims,
    ...streamInformation,
    ...scanCommands,
    ...bitCommands,
    ...bitFieldCommands,
    ...sortCommands,
    ...objectCommands,
    ...hyperLogLogCommands,
    ...versionCommands,
    ...dumpCommands,
    ...peekCommands,
  }),
)

/** Writes that remove or move data, or that a consumer needs in order to remove some. */
const shrinking: ReadonlySet<string> = new Set(
  `DEL UNLINK FLUSHALL FLUSHDB EXPIRE PEXPIRE EXPIREAT PEXPIREAT PERSIST GETDEL GETEX RENAME RENAMENX HDEL SREM SPOP SMOVE
  LPOP RPOP LMOVE RPOPLPUSH LMPOP LREM LTRIM ZREM ZPOPMIN ZPOPMAX ZMPOP ZREMRANGEBYRANK ZREMRANGEBYSCORE ZREMRANGEBYLEX
  XDEL XTRIM XACK XCLAIM XAUTOCLAIM XREADGROUP VDEL MOVE SWAPDB HEXPIRE HPEXPIRE HEXPIREAT HPEXPIREAT HPERSIST`.split(
    /\s+/,
  ),
)

const uncounted: KeyCounts = { hits: 0, misses: 0, expired: 0 }

export const commandNames: readonly string[] = [...commands.keys()]

/** `name` is in any letter case. */
export function findCommand(name: string): Command | undefined {
  return commands.get(name) ?? commands.get(name.toUpperCase())
}

/** Runs one request without a pause. Its first argument is the name of the command, in any letter case. */
export function execute(keyspace: Keyspace, args: readonly string[]): Reply {
  return finish(start(keyspace, args))
}

/**
 * The reply to a request, or the steps that lead to it. No other request may run between the steps. `counts` gets
 * the keys that it reads.
 */
export function start(
  keyspace: Keyspace,
  args: readonly string[],
  command: Command | undefined = findCommand(args[0] ?? ''),
  counts: KeyCounts = uncounted,
): Reply | Steps<Reply> {
  const name = args[0] ?? ''
  if (command === undefined) return unknownCommand(name, args.slice(1))
  if (isWrongCount(args, command.arity)) return wrongCount(name)
  const first = command.keys?.[0] ?? args.length
  const hasOneKey = command.keys?.[1] === first
  if (!hasOneKey && first < args.length) return runPrepared(keyspace, command, args, counts)
  const key = args[first]
  if (key !== undefined) {
    if (command.isWrite && keyspace.isLargeAndExpired(key))
      return runPrepared(keyspace, command, args, counts)
    const refusal = refusalOf(keyspace, command, key, args, counts)
    if (refusal !== undefined) return refusal
  }
  const reply = command.run(keyspace, args.slice(1))
  return keyspace.hasReplaced && !isSteps(reply) ? afterRemoval(keyspace, reply) : reply
}

/** For several keys, and for a write to a large key that has expired. */
function* runPrepared(
  keyspace: Keyspace,
  command: Command,
  args: readonly string[],
  counts: KeyCounts,
): Steps<Reply> {
  for (const key of keysOf(command, args)) {
    if (command.isWrite && keyspace.isLargeAndExpired(key)) yield* keyspace.remove(key)
    const refusal = refusalOf(keyspace, command, key, args, counts)
    if (refusal !== undefined) return refusal
    yield
  }
  return yield* afterRemoval(keyspace, yield* stepsOf(command.run(keyspace, args.slice(1))))
}

function* afterRemoval(keyspace: Keyspace, reply: Reply): Steps<Reply> {
  yield* keyspace.removeReplaced()
  return reply
}

function refusalOf(
  keyspace: Keyspace,
  command: Command,
  key: string,
  args: readonly string[],
  counts: KeyCounts,
): Reply | undefined {
  const { type, isWrite } = command
  if (type === undefined && (isWrite || command.isUncounted)) return undefined
  const found = type === undefined ? keyspace.peekType(key) : keyspace.typeOf(key)
  if (!isWrite && found === undefined) counts.misses++
  else if (!isWrite) counts.hits++
  if (type === undefined) return undefined
  if ((found ?? type) !== type) return errors.wrongType
  if (!isWrite || type === 'string') return undefined
  if (!keyspace.isOnlyWriter && (type === 'list' || type === 'stream')) {
    return type === 'list' ? errors.noLists : errors.noStreams
  }
  const fits = fitsName(key, keyspace.count(key, type) + args.length)
  return fits || !mayGrow(args) ? undefined : errors.keyTooLong
}

/** The error for an unknown command or a wrong arity. `arity` is for a command of another module. */
export function requestProblem(args: readonly string[], arity?: number): readonly [Reply] | undefined {
  const [name = '', ...rest] = args
  const expected = arity ?? findCommand(name)?.arity
  if (expected === undefined) return [unknownCommand(name, rest)]
  return isWrongCount(args, expected) ? [wrongCount(name)] : undefined
}

function isWrongCount(args: readonly string[], arity: number): boolean {
  return arity < 0 ? args.length < -arity : args.length !== arity
}

function wrongCount(name: string): Reply {
  return { error: `ERR wrong number of arguments for '${name.toLowerCase()}' command` }
}

/** Whether the request would change something. */
export function isWriteRequest([name = '']: readonly string[]): boolean {
  return findCommand(name)?.isWrite === true
}

/** Whether the request can add data, and so needs memory and disk space. */
export function mayGrow(args: readonly string[]): boolean {
  const name = (args[0] ?? '').toUpperCase()
  if (name === 'XGROUP') return /^create/i.test(args[1] ?? '')
  if (name === 'SORT') return args.some((arg) => /^store$/i.test(arg))
  const search = keysOfSearch(name, args)
  if (search !== undefined) return search.length > 1
  return isWriteRequest(args) && !shrinking.has(name)
}

export function keysOf({ keys }: Command, args: readonly string[]): readonly string[] {
  if (keys === undefined) return []
  const [first, last, step] = keys
  if (first === last && first < args.length) return [args[first] as string]
  const end = last < 0 ? args.length + last : last
  return args.filter((_, at) => at >= first && at <= end && (at - first) % step === 0)
}

/** As in Redis, the error shows the first arguments, because a wrong client is the likely cause. */
function unknownCommand(name: string, args: readonly string[]): Reply {
  let shown = ''
  for (const arg of args) {
    if (shown.length >= 128) break
    // Redis takes a zero byte for the end of the string.
    shown += `'${arg.split('\0', 1)[0]?.slice(0, 128 - shown.length)}' `
  }
  return { error: `ERR unknown command '${name.slice(0, 128)}', with args beginning with: ${shown}` }
}
