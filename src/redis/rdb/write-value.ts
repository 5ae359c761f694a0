import { codes, type Value, versions } from './format.ts'
import { writeDocument } from './modules.ts'
import { writeDouble, writeLength, writeString, writeTime } from './output.ts'
import { needsVersion5, writeStream } from './write-stream.ts'

/** Returns the type byte of a value. Only plain encodings are written: Redis chooses a compact one itself when it loads. */
export function codeOf(value: Value): number {
  if (value.type === 'json') return codes.module
  if (value.type === 'stream') return needsVersion5(value) ? codes.stream5 : codes.stream3
  return value.type === 'hash' && Number.isFinite(value.firstExpiry) ? codes.hashWithTtls : codes[value.type]
}

/**
 * Returns the RDB version for a payload with this type byte:
 * the oldest that has the type, because Valkey refuses the version of Redis 7.4.
 */
export function versionFor(code: number): number {
  if (code === codes.stream5) return versions.redis88
  if (code === codes.stream3) return versions.redis72
  return code === codes.hashWithTtls ? versions.redis74 : versions.redis70
}

/** The bytes after the type, in pieces of about one item. */
export function* writeValue(value: Value): Iterable<string> {
  switch (value.type) {
    case 'string':
      yield writeString(value.value)
      return
    case 'json':
      yield writeDocument(value.value)
      return
    case 'list':
    case 'set':
      yield writeLength(value.count)
      for (const item of value.items) yield writeString(item)
      return
    case 'sortedSet':
      yield writeLength(value.count)
      for (const [member, score] of value.items) yield writeString(member) + writeDouble(score)
      return
    case 'hash': {
      const { firstExpiry } = value
      const hasTtls = Number.isFinite(firstExpiry)
      yield (hasTtls ? writeTime(firstExpiry) : '') + writeLength(value.count)
      for (const { field, value: text, expiresAt } of value.items) {
        const distance = Number.isFinite(expiresAt) ? expiresAt - firstExpiry + 1 : 0
        yield (hasTtls ? writeLength(distance) : '') + writeString(field) + writeString(text)
      }
      return
    }
    case 'stream':
      yield* writeStream(value)
  }
}
