import { isQuorateError, type Steps, StringSet } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { dumpValue, openPayload, type Part, type Payload, readPayload } from '../rdb/index.ts'
import { type Command, errors, ok, type Refusal } from './command.ts'
import { restoresKey } from './event-rules.ts'
import { TooLargeError, tooMuchWritten } from './journal.ts'
import { json, noDocuments } from './json-commands.ts'
import { fitsName, type Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { presets } from './presets.ts'
import { addGroup, addPart, copyValue } from './rdb-values.ts'
import { addDeduplication, deduplicationProblem } from './stream-idempotency.ts'
import { nameProblem } from './stream-requests.ts'
import { stringSizeMax } from './string-sizes.ts'
import { gainWithin } from './ttl.ts'

interface RestoreOptions {
  readonly replaces: boolean
  readonly isAbsolute: boolean
  readonly idleSeconds?: number
  readonly frequency?: number
}

/** The largest payload of DUMP. It can hold the longest string. */
const payloadSizeMax = stringSizeMax + 64
/** The memory of a stored item besides its strings. */
const itemBytes = 64

const badFormat: Refusal = { error: 'ERR Bad data format' }
const noFieldTtls: Refusal = {
  error: 'ERR The hash has fields with a TTL, which need a consistent database: use one of 1 to 15',
}

const { read, overwrite } = presets({ group: 'keyspace' })

const restoreCommand: Command = {
  ...overwrite,
  arity: -4,
  flags: ['dangerous'],
  merge: 'inexact',
  events: restoresKey,
  run: restore,
}

export const dumpCommands: Readonly<Record<string, Command>> = {
  DUMP: { ...read, arity: 2, run: dump },
  RESTORE: restoreCommand,
  // What MIGRATE sends from a node of Redis Cluster.
  'RESTORE-ASKING': restoreCommand,
}

function* dump(keyspace: Keyspace, [key = '']: readonly string[]): Steps<Reply> {
  const value = keyspace.typeOf(key) === undefined ? undefined : yield* copyValue(keyspace, key)
  if (value === undefined) return null
  const payload = yield* dumpValue(value, payloadSizeMax)
  return payload ?? { error: 'ERR The payload would have more than 64 MiB' }
}

/** RESTORE. It reads the payload twice, first only to check it, so that a bad one changes nothing. */
function* restore(
  keyspace: Keyspace,
  [key = '', ttl = '', text = '', ...rest]: readonly string[],
): Steps<Reply> {
  const options = readOptions(rest)
  if ('error' in options) return options
  if (!options.replaces && keyspace.typeOf(key) !== undefined)
    return { error: 'BUSYKEY Target key name already exists.' }
  const ttlMs = parseIndex(ttl)
  if (ttlMs === undefined) return errors.notInteger
  if (ttlMs < 0) return { error: 'ERR Invalid TTL value, must be >= 0' }
  const payload = yield* openPayload(text)
  if (payload === undefined) return { error: 'ERR DUMP payload version or checksum are wrong' }
  const texts: string[] = []
  const refusal = yield* refusalOf(keyspace, key, payload, texts)
  if (refusal !== undefined) return refusal
  const { documents } = keyspace
  const document =
    documents && texts[0] !== undefined ? yield* json().prepareDocument(documents, key, texts[0]) : undefined
  if (document !== undefined && 'error' in document) return document
  yield* keyspace.remove(key)
  const fromMs = options.isAbsolute ? 0 : keyspace.nowMs + gainWithin(keyspace, ttlMs)
  const expiresAt = ttlMs === 0 ? Number.POSITIVE_INFINITY : fromMs + ttlMs
  if (expiresAt <= keyspace.nowMs) return ok
  // Groups and deduplication are added afterwards, because they need steps of their own.
  const later: Steps<void>[] = document === undefined ? [] : [document.write()]
  yield* readPayload(payload, stringSizeMax, (part) => {
    if (part.kind === 'group') later.push(addGroup(keyspace, key, part))
    else if (part.kind === 'deduplication') later.push(addDeduplication(keyspace, key, part))
    else if (part.kind !== 'document') addPart(keyspace, key, part)
  })
  for (const steps of later) yield* steps
  // The key does not exist if all fields of a hash have expired.
  if (keyspace.peekType(key) === undefined) return ok
  keyspace.setExpiry(key, expiresAt)
  keyspace.setUse(key, options.idleSeconds ?? 0, options.frequency)
  return ok
}

function readOptions(args: readonly string[]): RestoreOptions | Refusal {
  let options: RestoreOptions = { replaces: false, isAbsolute: false }
  for (let at = 0; at < args.length; at++) {
    const option = (args[at] as string).toUpperCase()
    const isIdleTime = option === 'IDLETIME' && options.frequency === undefined
    const isFrequency = option === 'FREQ' && options.idleSeconds === undefined
    if (option === 'REPLACE') options = { ...options, replaces: true }
    else if (option === 'ABSTTL') options = { ...options, isAbsolute: true }
    else if ((isIdleTime || isFrequency) && at + 1 < args.length) {
      const number = parseIndex(args[++at] as string)
      if (number === undefined) return errors.notInteger
      if (isIdleTime && number < 0) return { error: 'ERR Invalid IDLETIME value, must be >= 0' }
      if (isFrequency && (number < 0 || number > 255))
        return { error: 'ERR Invalid FREQ value, must be >= 0 and <= 255' }
      options = isIdleTime ? { ...options, idleSeconds: number } : { ...options, frequency: number }
    } else return errors.syntax
  }
  return options
}

/**
 * Returns the error if the payload cannot become this key. A short, compressed payload can expand to much data, so the check
 * stops at the limit of a transaction. The text of a document is added to `texts`, and needs a check of its own.
 */
function* refusalOf(
  keyspace: Keyspace,
  key: string,
  payload: Payload,
  texts: string[],
): Steps<Refusal | undefined> {
  const names = new StringSet()
  let refusal: Refusal | undefined
  let [count, bytes] = [0, 0]
  try {
    yield* readPayload(payload, stringSizeMax, (part) => {
      const name =
        part.kind === 'member'
          ? part.value
          : part.kind === 'scored'
            ? part.member
            : part.kind === 'field'
              ? part.field
              : undefined
      if (name !== undefined && names.has(name)) refusal = badFormat
      if (name !== undefined) names.add(name)
      if (part.kind === 'document') texts.push(part.value)
      const size = sizeOf(part)
      refusal ??= refusalOfPart(keyspace, part, size.longest)
      count += size.count
      bytes += size.bytes
      if (keyspace.journal.isTooMuch(bytes + count * (itemBytes + key.length))) throw tooMuchWritten()
    })
  } catch (error) {
    if (error instanceof TooLargeError) return { error: error.message }
    if (isQuorateError(error, 'format-unsupported')) return { error: `${badFormat.error}: ${error.message}` }
    if (isQuorateError(error, 'data-damaged')) return badFormat
    throw error
  }
  if (count === 0) return badFormat
  return refusal ?? (fitsName(key, count) ? undefined : errors.keyTooLong)
}

function refusalOfPart(keyspace: Keyspace, part: Part, longest: number): Refusal | undefined {
  if (part.kind === 'document' && keyspace.documents === undefined) return noDocuments
  if (longest > keyspace.stringSizeMax)
    return { error: 'ERR string exceeds maximum allowed size (proto-max-bulk-len)' }
  if (part.kind === 'element' && !keyspace.isOnlyWriter) return errors.noLists
  if (part.kind === 'state' && !keyspace.isOnlyWriter) return errors.noStreams
  if (part.kind === 'field' && Number.isFinite(part.expiresAt) && keyspace.fieldExpiries === undefined)
    return noFieldTtls
  if (part.kind === 'deduplication') return deduplicationProblem(part)
  if (part.kind !== 'group') return undefined
  return nameProblem(part.name) ?? part.consumers.map(({ name }) => nameProblem(name)).find(Boolean)
}

/** The number of stored items, the bytes of their strings, and those of the longest. */
function sizeOf(part: Part): { count: number; bytes: number; longest: number } {
  switch (part.kind) {
    case 'scored':
      return { count: 1, bytes: part.member.length, longest: part.member.length }
    case 'field': {
      const [field, value] = [part.field.length, part.value.length]
      return { count: 1, bytes: field + value, longest: Math.max(field, value) }
    }
    case 'entry': {
      const bytes = part.fields.reduce((sum, { length }) => sum + length + 2, 0)
      return { count: 1, bytes, longest: bytes }
    }
    case 'state':
      return { count: 1, bytes: 0, longest: 0 }
    case 'group': {
      let count = 1 + part.released.length
      let bytes = count * part.name.length
      for (const { name, pending } of part.consumers) {
        count += 1 + pending.length
        bytes += (1 + pending.length) * (part.name.length + name.length)
      }
      return { count, bytes, longest: 0 }
    }
    case 'deduplication': {
      let [count, bytes] = [1, 0]
      for (const { name, ids } of part.producers) {
        count += ids.length
        for (const [idempotentId] of ids) bytes += name.length + idempotentId.length
      }
      return { count, bytes, longest: 0 }
    }
    default:
      return { count: 1, bytes: part.value.length, longest: part.value.length }
  }
}
