import type { Time } from '../../base/io/index.ts'
import {
  bytesFromLatin1,
  type ErrorCode,
  isQuorateError,
  latin1FromBytes,
  QuorateError,
} from '../../base/util/index.ts'
import type { Server } from '../../server/main/index.ts'
import type { Versions } from '../api/index.ts'
import {
  bytes,
  callFields,
  describe,
  invalid,
  optional,
  readFields,
  wholeNumber,
} from '../arguments/index.ts'
import type { Calls } from './calls.ts'
import type { WaitOptions } from './requests.ts'

export interface VersionsOptions {
  readonly run: Server['runRedis']
  readonly calls: Calls
  /** Supplies the timers for the timeouts of calls. */
  readonly time: Time
}

/** The meaning of Redis errors for a program. After all others, a write may have happened. */
const errorCodes: readonly (readonly [pattern: RegExp, code: ErrorCode])[] = [
  [/^(BADCONTEXT|WRONGTYPE|ERR invalid expire time) /, 'invalid-argument'],
  [/^(CONFLICT|CONTENTION) /, 'conflict'],
  [/^(TOOLARGE|ERR Protocol error:) /, 'request-too-large'],
  [/^(OVERLOADED|ERR max number of clients) /, 'overloaded'],
  [/^(NOQUORUM|TRYAGAIN|CLUSTERDOWN No majority) /, 'timeout'],
  [/^MISCONF /, 'disk-full'],
  [/^NOAUTH /, 'auth-failed'],
  [/^NOPERM /, 'permission-denied'],
]

/** The commands VGET, VSET and VDEL as calls. */
export function createVersions(options: VersionsOptions): Versions {
  return {
    get: async (key, given) => {
      const wait = readFields('versions.get', given, callFields)
      const reply = await request(options, wait, ['VGET', word(key, 'versions.get: key')])
      const [context, found] = reply as readonly [string, readonly (readonly [string, number])[]]
      return { context, versions: found.map(([text, timeMs]) => ({ value: bytesFromLatin1(text), timeMs })) }
    },
    put: async (key, value, given) => {
      const fields = { ...callFields, context: readContext, ttlMs: optional(wholeNumber) }
      const { context, ttlMs, ...wait } = readFields('versions.put', given, fields)
      const words = ['VSET', word(key, 'versions.put: key'), context, word(value, 'versions.put: value')]
      const end = ttlMs === undefined ? [] : ['PX', `${ttlMs}`]
      return { count: (await request(options, wait, [...words, ...end])) as number }
    },
    delete: async (key, given) => {
      const { context, ...wait } = readFields('versions.delete', given, {
        ...callFields,
        context: readContext,
      })
      const words = ['VDEL', word(key, 'versions.delete: key'), context]
      return { count: (await request(options, wait, words)) as number }
    },
  }
}

function word(given: unknown, name: string): string {
  return latin1FromBytes(bytes(given, name))
}

/** Reads the option `context`. It has no default, because a program that forgot it would add a version with each write. */
function readContext(given: unknown, name: string): string {
  if (typeof given === 'string') return word(given, name)
  throw invalid(`${name} must be the context from versions.get, or '', not ${describe(given)}`)
}

function request(
  { run, calls, time }: VersionsOptions,
  wait: WaitOptions,
  words: readonly string[],
): Promise<unknown> {
  const unanswered = words[0] === 'VGET' ? 'timeout' : 'outcome-unknown'
  return calls.run(wait.signal, async () => {
    const ended = new AbortController()
    const late = Promise.withResolvers<never>()
    const timer = time.startTimer(wait.timeoutMs, () =>
      late.reject(new QuorateError(unanswered, `the request has no answer after ${wait.timeoutMs} ms`)),
    )
    try {
      const reply = await Promise.race([run(words, ended.signal), late.promise])
      if (typeof reply !== 'object' || reply === null || !('error' in reply)) return reply
      const [, code = unanswered] = errorCodes.find(([pattern]) => pattern.test(reply.error)) ?? []
      throw new QuorateError(code, reply.error)
    } catch (error) {
      if (!isQuorateError(error, 'connection-lost')) throw error
      throw new QuorateError(unanswered, error.message, { cause: error })
    } finally {
      timer.cancel()
      ended.abort()
    }
  })
}
