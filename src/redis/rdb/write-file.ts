import { bytesFromLatin1 } from '../../base/util/index.ts'
import { Crc64 } from './crc64.ts'
import { opcodes, type Value } from './format.ts'
import { writeByte, writeLength, writeString, writeTime } from './output.ts'
import { codeOf, versionFor, writeValue } from './write-value.ts'

/** The bytes of a key in a file, in pieces. */
export function* writeKey(key: string, value: Value, expiresAt: number): Iterable<string> {
  const expiry = Number.isFinite(expiresAt) ? writeByte(opcodes.expiryMs) + writeTime(expiresAt) : ''
  yield expiry + writeByte(codeOf(value)) + writeString(key)
  yield* writeValue(value)
}

export function writeLibrary(code: string): string {
  return writeByte(opcodes.library) + writeString(code)
}

/** Frames a file. Each method returns the next bytes. Databases may come in any order, and more than once. */
export class FileWriter {
  readonly #crc = new Crc64()

  begin(hasFieldTtls: boolean, libraries: readonly string[]): string {
    return this.add(`REDIS00${versionFor(hasFieldTtls)}${libraries.map(writeLibrary).join('')}`)
  }

  select(database: number): string {
    return this.add(writeByte(opcodes.database) + writeLength(database))
  }

  /** For the bytes of `writeKey`. */
  add(text: string): string {
    this.#crc.add(bytesFromLatin1(text))
    return text
  }

  end(): string {
    return this.add(writeByte(opcodes.end)) + this.#crc.text
  }
}
