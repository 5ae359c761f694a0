// Lenient readers for JSON from other nodes and releases: a value of the wrong type counts as empty.
import { type NodeId, utf8Decode } from '../../base/util/index.ts'

export function objectOf(value: Uint8Array | undefined): Readonly<Record<string, unknown>> {
  try {
    const json: unknown = JSON.parse((value && utf8Decode(value)) ?? '{}')
    return typeof json === 'object' && json !== null ? { ...json } : {}
  } catch {
    return {}
  }
}

/** Returns a string as it is, and anything else as empty. `String` would throw for an object with a field `toString`. */
export function textOf(value: unknown): string {
  return typeof value === 'string' ? value : ''
}

/** Returns a safe integer as it is, and anything else as 0. */
export function countOf(value: unknown): number {
  return Number.isSafeInteger(value) ? (value as number) : 0
}

export function arrayOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : []
}

export function stringsOf(value: unknown): readonly string[] {
  return arrayOf(value).filter((item) => typeof item === 'string')
}

export function idsOf(value: unknown): readonly NodeId[] {
  return stringsOf(value)
    .filter((id) => /^[0-9a-f]{16}$/.test(id))
    .map((id) => BigInt(`0x${id}`))
}
