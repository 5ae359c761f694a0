import type { Reply } from '../codec/index.ts'
import { parseInteger } from '../structures/index.ts'
import { type Command, errors } from './command.ts'
import { integerSetCountMax } from './integer-sets.ts'
import type { FieldsName, Keyspace } from './keyspace.ts'
import { type SubcommandRow, withHelp } from './subcommands.ts'

const objectSubcommands: readonly SubcommandRow[] = [
  [3, 'ENCODING <key>', 'Returns how Redis would store the key.'],
  [3, 'FREQ <key>', 'Returns the logarithmic access counter of an LFU policy.'],
  [3, 'IDLETIME <key>', 'Returns the seconds since the last access.'],
  [3, 'REFCOUNT <key>', 'Returns 1.'],
]

export const objectCommands: Readonly<Record<string, Command>> = {
  OBJECT: {
    group: 'keyspace',
    arity: -2,
    flags: ['noKeyMiss', 'unreplicated'],
    keys: [2, 2, 1],
    keyFlags: ['RO'],
    subcommands: objectSubcommands,
    run: withHelp('OBJECT', objectSubcommands, describe),
  },
  // Only USAGE runs here. The server runs the subcommands that have no key.
  MEMORY: {
    group: 'server',
    arity: -2,
    flags: ['unreplicated'],
    keys: [2, 2, 1],
    keyFlags: ['RO'],
    subcommands: [
      [2, 'DOCTOR', 'Describes problems with memory in words.', 'noKey'],
      [2, 'MALLOC-STATS', 'Tells that the allocator has no statistics.', 'noKey'],
      [2, 'PURGE', 'Has nothing to do: the node returns memory by itself.', 'noKey'],
      [2, 'STATS', 'Returns figures about memory.', 'noKey'],
      [-3, 'USAGE <key> [SAMPLES <count>]', 'Estimates the bytes that a key takes.'],
    ],
    run: measure,
  },
}

/** Above these sizes, Redis uses another encoding. */
const [embeddedSizeMax, listpackValueSizeMax, smallCount, listpackMemberCountMax] = [44, 64, 512, 128]
const listNodeBytesMax = 8 * 1024

/**
 * OBJECT.
 * Tools show the encoding, so it reports the one that Redis would use, which says nothing about how Quorate stores the key.
 */
function describe(keyspace: Keyspace, [what = '', key, ...rest]: readonly string[]): Reply {
  const name = what.toLowerCase()
  if (!/^(encoding|freq|idletime|refcount)$/.test(name)) {
    return { error: `ERR unknown subcommand '${what}'. Try OBJECT HELP.` }
  }
  if (key === undefined || rest.length > 0) {
    return { error: `ERR wrong number of arguments for 'object|${name}' command` }
  }
  if (keyspace.peekType(key) === undefined) return null
  if (name === 'encoding') return encodingOf(keyspace, key)
  if (name === 'idletime') return keyspace.idleSeconds(key)
  if (name === 'refcount') return 1
  const sample = keyspace.describe(key)
  if (sample?.isCounted === true) return sample.frequency
  return {
    error:
      'ERR An LFU maxmemory policy is not selected, access frequency not tracked. ' +
      'Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.',
  }
}

/** MEMORY USAGE. The option SAMPLES is accepted and ignored. */
function measure(keyspace: Keyspace, [what = '', key, ...options]: readonly string[]): Reply {
  if (!/^usage$/i.test(what)) return { error: 'ERR This Redis command is not allowed from script' }
  if (key === undefined) return { error: "ERR wrong number of arguments for 'memory|usage' command" }
  const isValid = options.length === 0 || (options.length === 2 && /^samples \d+$/i.test(options.join(' ')))
  return isValid ? (keyspace.describe(key)?.bytes ?? null) : errors.syntax
}

/** Returns the encoding in which Redis 7.4 would store a new key with this content. */
function encodingOf(keyspace: Keyspace, key: string): string {
  const type = keyspace.peekType(key)
  switch (type) {
    case 'set': {
      const isInteger = (value: string): boolean => parseInteger(value) !== undefined
      if (keyspace.count(key, type) <= integerSetCountMax && hasOnly(keyspace, key, type, isInteger))
        return 'intset'
      return hasFewShortMembers(keyspace, key, type) ? 'listpack' : 'hashtable'
    }
    case 'hash': {
      const isSmall = keyspace.count(key, type) <= smallCount
      const isShort = (field: string): boolean =>
        field.length <= listpackValueSizeMax &&
        (keyspace.field(key, field) ?? '').length <= listpackValueSizeMax
      if (!isSmall || !hasOnly(keyspace, key, type, isShort)) return 'hashtable'
      const lacksTtl = (field: string): boolean => !Number.isFinite(keyspace.fieldExpiries?.get(key, field))
      return hasOnly(keyspace, key, type, lacksTtl) ? 'listpack' : 'listpackex'
    }
    case 'sortedSet':
      return hasFewShortMembers(keyspace, key, type) ? 'listpack' : 'skiplist'
    case 'list':
      return fitsListNode(keyspace.elements(key)) ? 'listpack' : 'quicklist'
    case 'stream':
      return 'stream'
    case 'json':
      return 'raw'
  }
  if (keyspace.stringSize(key) > embeddedSizeMax) return 'raw'
  return parseInteger(keyspace.string(key) ?? '') === undefined ? 'embstr' : 'int'
}

function hasFewShortMembers(keyspace: Keyspace, key: string, type: FieldsName): boolean {
  const isShort = ({ length }: string): boolean => length <= listpackValueSizeMax
  return keyspace.count(key, type) <= listpackMemberCountMax && hasOnly(keyspace, key, type, isShort)
}

/** Whether the elements would fit into one listpack. It is an estimate: a listpack adds about two bytes to each element. */
function fitsListNode(elements: Iterable<string>): boolean {
  let bytes = 0
  for (const { length } of elements) {
    bytes += length + 2
    if (bytes > listNodeBytesMax) return false
  }
  return true
}

function hasOnly(
  keyspace: Keyspace,
  key: string,
  type: FieldsName,
  condition: (value: string) => boolean,
): boolean {
  for (const field of keyspace.fields(key, type)) if (!condition(field)) return false
  return true
}
