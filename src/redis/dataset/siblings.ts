// A string that VSET has written holds the values that no later write has seen, from the earliest to the latest.
import { bytesFromLatin1, crc32c } from '../../base/util/index.ts'
import type { Seen } from '../clocks/index.ts'
import { pack, unpack } from '../commands/index.ts'
import { sumOfText } from './sums.ts'

export type Version = readonly [value: string, writtenAtMs: number]

export function unpackVersions(packed: string): Version[] {
  const parts = unpack(packed)
  return parts.flatMap((value, at) => (at % 2 === 1 ? [[value, Number(parts[at - 1])] as const] : []))
}

/** The value that other commands see. */
export function latestOf(packed: string): string {
  return unpack(packed).at(-1) ?? ''
}

export function packVersions(versions: readonly Version[]): string {
  return pack(versions.flatMap(([value, writtenAtMs]) => [`${writtenAtMs}`, value]))
}

/**
 * Returns the entry by which a context names a version: its time, and a 53-bit hash of its value in place of an actor. So plain
 * strings need no version number.
 */
export function markOf([value, writtenAtMs]: Version): Seen {
  return { actor: (sumOfText(value) >>> 11) * 2 ** 32 + crc32c(bytesFromLatin1(value)), through: writtenAtMs }
}
