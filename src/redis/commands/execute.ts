import { finish, isSteps, type Steps, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { bitCommands } from './bit-commands.ts'
import { bitFieldCommands } from './bit-field-commands.ts'
import { type Command, errors } from './command.ts'
import { hashCommands } from './hash-commands.ts'
import { keyCommands } from './key-commands.ts'
import { fitsName, type Keyspace } from './keyspace.ts'
import { listCommands } from './list-commands.ts'
import { objectCommands } from './object-commands.ts'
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
import { textCommands } from './text-commands.ts'
import { uniqueCountCommands } from './unique-count-commands.ts'
import { versionCommands } from './version-commands.ts'

/** All commands that read or change keys, by their names in capital letters. */
const commands: ReadonlyMap<string, Command> = new Map(
  Object.entries({
    ...textCommands,
    ...keyCommands,
    ...hashCommands,
    ...setCommands,
    ...sortedSetCommands,
    ...sortedSetRanges,
    ...sortedSetAlgebra,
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
    ...uniqueCountCommands,
    ...versionCommands,
  }),
)

/** Writes that remove or move data, or that a consumer needs in order to remove some. */
const shrinking: ReadonlySet<string> = new Set(
  `DEL UNLINK FLUSHALL FLUSHDB EXPIRE PEXPIRE EXPIREAT PEXPIREAT PERSIST GETDEL GETEX RENAME RENAMENX HDEL SREM SPOP SMOVE
  LPOP RPOP LMOVE RPOPLPUSH LMPOP LREM LTRIM ZREM ZPOPMIN ZPOPMAX ZMPOP ZREMRANGEBYRANK ZREMRANGEBYSCORE ZREMRANGEBYLEX
  XDEL XTRIM XACK XCLAIM XAUTOCLAIM XREADGROUP VDEL`.split(/\s+/),
)

export const commandNames: readonly string[] = [...commands.keys()]

/** `name` is in any letter case. */
export function findCommand(name: string): Command | undefined {
  return commands.get(name) ?? commands.get(name.toUpperCase())
}

/** Runs one request without a pause. Its first word is the name of the command, in any letter case. */
export function execute(keyspace: Keyspace, words: readonly string[]): Reply {
  return finish(start(keyspace, words))
}

/** The reply to a request, or the steps that lead to it. No other request may run between the steps. */
export function start(keyspace: Keyspace, words: readonly string[]): Reply | Steps<Reply> {
  const name = words[0] ?? ''
  const command = findCommand(name)
  if (command === undefined) return unknownCommand(name, words.slice(1))
  if (isWrongCount(words, command.arity)) return wrongCount(name)
  const first = command.keys?.[0] ?? words.length
  const hasOneKey = command.keys?.[1] === first
  if (!hasOneKey && first < words.length) return runPrepared(keyspace, command, words)
  const key = words[first]
  if (key !== undefined) {
    if (command.isWrite && keyspace.hasLargeRemains(key)) return runPrepared(keyspace, command, words)
    const refusal = refusalOf(keyspace, command, key, words)
    if (refusal !== undefined) return refusal
  }
  const reply = command.run(keyspace, words.slice(1))
  return keyspace.hasReplaced && !isSteps(reply) ? afterRemoval(keyspace, reply) : reply
}

/** For several keys, and for a write to a large key that has expired. */
function* runPrepared(keyspace: Keyspace, command: Command, words: readonly string[]): Steps<Reply> {
  for (const key of keysOf(command, words)) {
    if (command.isWrite && keyspace.hasLargeRemains(key)) yield* keyspace.remove(key)
    const refusal = refusalOf(keyspace, command, key, words)
    if (refusal !== undefined) return refusal
    yield
  }
  return yield* afterRemoval(keyspace, yield* stepsOf(command.run(keyspace, words.slice(1))))
}

function* afterRemoval(keyspace: Keyspace, reply: Reply): Steps<Reply> {
  yield* keyspace.removeReplaced()
  return reply
}

function refusalOf(
  keyspace: Keyspace,
  { type, isWrite }: Command,
  key: string,
  words: readonly string[],
): Reply | undefined {
  if (type === undefined) return undefined
  if ((keyspace.typeOf(key) ?? type) !== type) return errors.wrongType
  if (!isWrite || type === 'text') return undefined
  if (!keyspace.takesLists && (type === 'list' || type === 'stream')) {
    return type === 'list' ? errors.noLists : errors.noStreams
  }
  const fits = fitsName(key, keyspace.count(key, type) + words.length)
  return fits || !mayGrow(words) ? undefined : errors.keyTooLong
}

/** What is wrong with the form of a request, before it runs. `arity` is that of a command that is not in this module. */
export function requestProblem(words: readonly string[], arity?: number): readonly [Reply] | undefined {
  const [name = '', ...rest] = words
  const known = arity ?? findCommand(name)?.arity
  if (known === undefined) return [unknownCommand(name, rest)]
  return isWrongCount(words, known) ? [wrongCount(name)] : undefined
}

function isWrongCount(words: readonly string[], arity: number): boolean {
  return arity < 0 ? words.length < -arity : words.length !== arity
}

function wrongCount(name: string): Reply {
  return { error: `ERR wrong number of arguments for '${name.toLowerCase()}' command` }
}

/** Whether the request would change something. */
export function isWriteRequest([name = '']: readonly string[]): boolean {
  return findCommand(name)?.isWrite === true
}

/** Whether the request can add data, and so needs memory and disk space. */
export function mayGrow(words: readonly string[]): boolean {
  const name = (words[0] ?? '').toUpperCase()
  if (name === 'XGROUP') return /^create/i.test(words[1] ?? '')
  if (name === 'SORT') return words.some((word) => /^store$/i.test(word))
  return isWriteRequest(words) && !shrinking.has(name)
}

export function keysOf({ keys }: Command, words: readonly string[]): readonly string[] {
  if (keys === undefined) return []
  const [first, last, step] = keys
  if (first === last && first < words.length) return [words[first] as string]
  const end = last < 0 ? words.length + last : last
  return words.filter((_, at) => at >= first && at <= end && (at - first) % step === 0)
}

/** As Redis: it shows how the request began, because a wrong client is the likely cause. */
function unknownCommand(name: string, words: readonly string[]): Reply {
  let shown = ''
  for (const word of words) {
    if (shown.length >= 128) break
    // Redis takes a zero byte for the end of the text.
    shown += `'${word.split('\0', 1)[0]?.slice(0, 128 - shown.length)}' `
  }
  return { error: `ERR unknown command '${name.slice(0, 128)}', with args beginning with: ${shown}` }
}
