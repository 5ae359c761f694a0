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
