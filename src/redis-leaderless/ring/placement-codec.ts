import { formatId, QuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import type { Layout, PlacedMember, Placement } from './placement.ts'

/**
 * Shape: JSON with `version`, `now` and perhaps `next`. A layout is `"all"`, or has `count` and `members`, each with `id` (16 hex
 * digits) and `zone`.
 */
export function encodePlacement({ version, now, next }: Placement): Uint8Array {
  const shown = (_: string, value: unknown): unknown => (typeof value === 'bigint' ? formatId(value) : value)
  return utf8Encode(JSON.stringify({ version, now, next }, shown))
}

/** Errors: `frame-malformed`. */
export function decodePlacement(bytes: Uint8Array): Placement {
  let json: unknown
  try {
    json = JSON.parse(utf8Decode(bytes) ?? '')
  } catch {
    throw malformed()
  }
  const { version, now, next } = Object(json)
  if (!isCount(version)) throw malformed()
  return { version, now: layoutOf(now), ...(next !== undefined && { next: layoutOf(next) }) }
}

function layoutOf(json: unknown): Layout {
  if (json === 'all') return json
  const { count, members } = Object(json)
  if (!isCount(count) || !Array.isArray(members)) throw malformed()
  return { count, members: members.map(memberOf) }
}

function memberOf(json: unknown): PlacedMember {
  const { id, zone } = Object(json)
  if (typeof id !== 'string' || !/^[0-9a-f]{16}$/.test(id) || typeof zone !== 'string') throw malformed()
  return { id: BigInt(`0x${id}`), zone }
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) > 0
}

function malformed(): QuorateError {
  return new QuorateError('frame-malformed', 'the placement of the data of Redis clients cannot be read')
}
