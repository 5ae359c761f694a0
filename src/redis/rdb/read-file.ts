import {
  bytesFromLatin1,
  isQuorateError,
  latin1FromBytes,
  printableBytes,
  QuorateError,
  type Steps,
} from '../../base/util/index.ts'
import {
  damaged,
  isKnownVersion,
  opcodes,
  type Part,
  unsupported,
  type ValueType,
  versions,
} from './format.ts'
import type { Input } from './input.ts'
import { readModuleType, skipModuleData } from './modules.ts'
import { encodingOf } from './read-value.ts'

/** What the reader of a file emits. A key is followed by the parts of its value; old versions of Redis also wrote empty keys. */
export type FileItem =
  | Part
  | {
      readonly kind: 'key'
      readonly database: number
      readonly key: string
      readonly type: ValueType
      readonly expiresAt: number
    }
  | { readonly kind: 'library'; readonly code: string }
  | { readonly kind: 'auxiliary'; readonly name: string; readonly value: string }
  /** Data of a module that belongs to no key, such as the definition of an index. It is skipped. */
  | { readonly kind: 'module'; readonly name: string }

const header = /^(?:REDIS([0-9]{4})|VALKEY([0-9]{3}))/
const headerSize = 9
const firstVersionWithChecksum = 5
/** A byte from this value on is an opcode. A lower one is the type of a value. */
const firstOpcode = 240

/** Whether a file with these first bytes is meant to be an RDB file. */
export function isRdbFile(start: Uint8Array): boolean {
  return header.test(latin1FromBytes(start.subarray(0, headerSize)))
}

/** Reads a file and emits its items. Returns whether the file had a checksum: with `rdbchecksum no`, Redis writes zeros. */
export function* readFile(input: Input, emit: (item: FileItem) => void): Steps<boolean> {
  const version = yield* readVersion(input)
  let [database, expiresAt] = [0, Number.POSITIVE_INFINITY]
  for (let code = yield* input.byte(); code !== opcodes.end; code = yield* input.byte()) {
    if (code === opcodes.database) database = yield* input.length()
    else if (code === opcodes.expiryMs) expiresAt = yield* input.time()
    else if (code === opcodes.expirySeconds) expiresAt = (yield* input.view(4)).getInt32(0, true) * 1_000
    else if (code >= firstOpcode) yield* readOther(input, code, emit)
    else {
      const key = yield* input.string()
      try {
        const { type, read } = yield* encodingOf(input, code, version)
        emit({ kind: 'key', database, key, type, expiresAt })
        yield* read(input, emit)
      } catch (error) {
        if (!isQuorateError(error)) throw error
        const name = printableBytes(bytesFromLatin1(key.slice(0, 100)))
        throw new QuorateError(error.code, `key "${name}" of database ${database}: ${error.message}`)
      }
      expiresAt = Number.POSITIVE_INFINITY
    }
    yield
  }
  if (version < firstVersionWithChecksum) return false
  const [computed, stored] = [input.checksum(), latin1FromBytes(yield* input.raw(8))]
  if (stored === '\0'.repeat(8)) return false
  if (stored !== computed) throw damaged('its checksum is wrong')
  return true
}

function* readVersion(input: Input): Steps<number> {
  const start = (yield* input.has(headerSize)) ? latin1FromBytes(yield* input.raw(headerSize)) : ''
  const [found, ofRedis, ofValkey] = header.exec(start) ?? []
  if (found === undefined) throw damaged('it does not begin like an RDB file')
  const version = Number(ofRedis ?? ofValkey)
  if (isKnownVersion(version)) return version
  throw unsupported(
    `it has RDB version ${version}; Quorate reads Redis' up to ${versions.redis88} and Valkey's ${versions.valkey9}`,
  )
}

function* readOther(input: Input, code: number, emit: (item: FileItem) => void): Steps<void> {
  switch (code) {
    case opcodes.auxiliary:
      return emit({ kind: 'auxiliary', name: yield* input.string(), value: yield* input.string() })
    case opcodes.library:
      return emit({ kind: 'library', code: yield* input.string() })
    case opcodes.moduleData:
      emit({ kind: 'module', name: (yield* readModuleType(input)).name })
      return yield* skipModuleData(input)
    case opcodes.frequency:
      yield* input.byte()
      return
    case opcodes.idleTime:
      return yield* skipLengths(input, 1)
    case opcodes.databaseSizes:
      return yield* skipLengths(input, 2)
    case opcodes.slotSizes:
      return yield* skipLengths(input, 3)
    default:
      throw unsupported(`it has the unknown opcode ${code}`)
  }
}

function* skipLengths(input: Input, count: number): Steps<void> {
  for (let i = 0; i < count; i++) yield* input.length()
}
