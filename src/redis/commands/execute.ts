import {
  afterFirstStep,
  endsStep,
  finish,
  isSteps,
  present,
  type Steps,
  stepsOf,
} from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Command, errors, wrongCount } from './command.ts'
import { factOf, keysIn } from './facts.ts'
import { fitsName, type KeyCounts, type Keyspace } from './keyspace.ts'
import { whyLeftOut } from './left-out.ts'
import { findCommand } from './records.ts'

const uncounted: KeyCounts = { hits: 0, misses: 0, expired: 0 }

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
  return afterFirstStep(run(keyspace, command, args, counts))
}

function run(
  keyspace: Keyspace,
  command: Command,
  args: readonly string[],
  counts: KeyCounts,
): Reply | Steps<Reply> {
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
  let count = 0
  for (const key of keysIn(present(command.keys, 'a prepared command has keys'), args)) {
    if (command.isWrite && keyspace.isLargeAndExpired(key)) yield* keyspace.remove(key)
    const refusal = refusalOf(keyspace, command, key, args, counts)
    if (refusal !== undefined) return refusal
    if (endsStep(++count, key)) yield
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
  return fits || !factOf(command.mayGrow, args) ? undefined : errors.keyTooLong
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

/** As in Redis, the error shows the first arguments, because a wrong client is the likely cause. */
function unknownCommand(name: string, args: readonly string[]): Reply {
  const reason = whyLeftOut(name)
  // Libraries recognize a missing feature by the first words.
  if (reason !== undefined) return { error: `ERR unknown command '${name.slice(0, 128)}': ${reason}` }
  let shown = ''
  for (const arg of args) {
    if (shown.length >= 128) break
    // Redis takes a zero byte for the end of the string.
    shown += `'${arg.split('\0', 1)[0]?.slice(0, 128 - shown.length)}' `
  }
  return { error: `ERR unknown command '${name.slice(0, 128)}', with args beginning with: ${shown}` }
}
