import { bytesFromLatin1 } from '../../base/util/index.ts'
import { Crc64 } from './crc64.ts'
import { opcodes, type Value, versions } from './format.ts'
import { writeByte, writeLength, writeString, writeTime } from './output.ts'
import { codeOf, writeValue } from './write-value.ts'

/** The bytes of a key in a file, in pieces. */
export function* writeKey(key: string, value: Value, expiresAt: number): Iterable<string> {
  yield writeKeyHead(key, codeOf(value), expiresAt)
  yield* writeValue(value)
}

/** Like `writeKey`, for a value that is given as a payload of DUMP. The payload's version and checksum are cut off. */
export function writeDumpedKey(key: string, payload: string, expiresAt: number): string {
  return writeKeyHead(key, payload.charCodeAt(0), expiresAt) + payload.slice(1, -10)
}

function writeKeyHead(key: string, code: number, expiresAt: number): string {
  const expiry = Number.isFinite(expiresAt) ? writeByte(opcodes.expiryMs) + writeTime(expiresAt) : ''
  return expiry + writeByte(code) + writeString(key)
}

/** Selects the database of the next keys. Databases may come in any order, and more than once. */
export function writeDatabase(database: number): string {
  return writeByte(opcodes.database) + writeLength(database)
}

export function writeLibrary(code: string): string {
  return writeByte(opcodes.library) + writeString(code)
}

/** Frames a file. Each method returns the next bytes. */
export class FileWriter {
  readonly #crc = new Crc64()

  begin(hasFieldTtls: boolean, libraries: readonly string[]): string {
    return this.add(
      `REDIS00${hasFieldTtls ? versions.redis74 : versions.redis70}${libraries.map(writeLibrary).join('')}`,
    )
  }

  /** Adds the bytes of keys or of `writeDatabase` to the checksum, and returns them. */
  add(text: string): string {
    this.#crc.add(bytesFromLatin1(text))
    return text
  }

  end(): string {
    return this.add(writeByte(opcodes.end)) + this.#crc.text
  }
}
