// VGET, VSET and VDEL, which Redis does not have. They expose the siblings of a string with a causal context, as in Dynamo.
//
// A context comes from a client, so none of it is stored. It only selects among this node's siblings. A forged one can thus do no
// more than SET or DEL: it removes no later write, moves no clock and adds no actor.
import { bytesFromLatin1, crc32c, finish } from '../../base/util/index.ts'
import type { Seen } from '../clocks/index.ts'
import type { Reply } from '../codec/index.ts'
import { type Command, errors } from './command.ts'
import { deletesKeys, setsVersion } from './event-rules.ts'
import { isTimeOption, readPositiveExpiry } from './expiry-options.ts'
import type { Keyspace } from './keyspace.ts'
import { presets } from './presets.ts'
import type { DatabaseTime } from './ttl.ts'

/** The most versions of a key. A client that never reads would add a sibling with each write. */
const versionCountMax = 100
/** The longest context. It is enough for 3,000 actors. */
const contextSizeMax = 64 * 1024
/** The most bytes of all versions of a key together. */
const versionBytesMax = 2 * 1024 * 1024

const foreignContext: Reply = {
  error: 'BADCONTEXT The context is not one that VGET has returned for this key',
}
const tooManyVersions: Reply = {
  error:
    'CONFLICT The versions of the key would be too many or too large. Read them, and replace them by one',
}
const unseenIncrements: Reply = { error: 'CONFLICT The key has increments that the context has not seen' }

const { read, change } = presets({ group: 'string', type: 'string' })

export const versionCommands: Readonly<Record<string, Command>> = {
  VGET: { ...read, arity: 2, run: getVersions },
  VSET: { ...change, arity: -4, merge: 'merged', events: setsVersion, run: setVersion },
  VDEL: { ...change, arity: 3, mayGrow: false, merge: 'merged', events: deletesKeys, run: removeVersions },
}

/** Shape: `[context, [[value, Unix milliseconds], ...]]`. The last version is the one that GET returns. */
function getVersions(keyspace: Keyspace, [key = '']: readonly string[]): Reply {
  const { seen, values } = keyspace.versions(key)
  return [writeContext(key, seen), values]
}

/** `VSET key context value [EX | PX | EXAT | PXAT time]` returns how many versions the key has afterwards. */
function setVersion(
  keyspace: Keyspace,
  [key = '', context = '', text = '', ...options]: readonly string[],
): Reply {
  const expiresAt = readExpiryOption(options, keyspace)
  if (expiresAt !== undefined && typeof expiresAt !== 'number') return expiresAt
  if (text.length > versionBytesMax) return { error: 'TOOLARGE A version can have at most 2 MiB' }
  const seen = readContext(key, context)
  if (seen === undefined) return foreignContext
  const kept = keyspace.unseenVersions(key, seen)
  if (kept === undefined) return unseenIncrements
  const size = kept.reduce((sum, value) => sum + value.length, text.length)
  if (
    kept.length >= versionCountMax ||
    (kept.length > 0 && size > Math.min(versionBytesMax, keyspace.stringSizeMax))
  )
    return tooManyVersions
  keyspace.replaceVersions(key, seen, text)
  if (expiresAt !== undefined) keyspace.setExpiry(key, expiresAt)
  return kept.length + 1
}

/** `VDEL key context` returns how many versions the key has afterwards. */
function removeVersions(keyspace: Keyspace, [key = '', context = '']: readonly string[]): Reply {
  const seen = readContext(key, context)
  if (seen === undefined) return foreignContext
  const kept = keyspace.unseenVersions(key, seen)
  if (kept === undefined) return unseenIncrements
  if (kept.length === 0) finish(keyspace.remove(key))
  else keyspace.replaceVersions(key, seen, undefined)
  return kept.length
}

/** Returns the expiry in Unix milliseconds, an error, or undefined if there is no option. */
function readExpiryOption(options: readonly string[], now: DatabaseTime): number | Reply | undefined {
  if (options.length === 0) return undefined
  const [unit, time = ''] = [(options[0] ?? '').toUpperCase(), options[1]]
  if (options.length !== 2 || !isTimeOption(unit)) return errors.syntax
  return readPositiveExpiry(unit, time, now, 'vset')
}

/**
 * Shape: `(actor "." through ".")* checksum`, with numbers in base 36. The checksum also covers the key: the context of another
 * key would remove versions that the client has not seen.
 */
function writeContext(key: string, seen: readonly Seen[]): string {
  const text = seen.map(({ actor, through }) => `${actor.toString(36)}.${through.toString(36)}.`).join('')
  return text + crc32c(bytesFromLatin1(`${text} ${key}`)).toString(36)
}

/** Parses a context. An empty one covers nothing. Undefined if `writeContext` did not make it for this key. */
function readContext(key: string, context: string): readonly Seen[] | undefined {
  if (context === '') return []
  if (context.length > contextSizeMax) return undefined
  const numbers = context.split('.').map((digits) => Number.parseInt(digits, 36))
  const seen: Seen[] = []
  for (let at = 0; at + 2 < numbers.length; at += 2) {
    seen.push({ actor: numbers[at] as number, through: numbers[at + 1] as number })
  }
  return writeContext(key, seen) === context ? seen : undefined
}
