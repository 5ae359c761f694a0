// A command on millions of items would keep an object for each change until its commit: ten times the memory of the items.
import { isFieldsName } from './collection.ts'
import { effectsInChunks } from './effect-decoder.ts'
import { type Effect, type Encoded, encodeEffects, type Scalar, sizeOfEffect } from './effects.ts'
import type { Before } from './state.ts'

/** An effect with its undo. */
export interface Change extends Effect {
  value: Scalar | undefined
  before: Before
}

/** Changes of items that have followed each other. The undo of each is an effect that writes the old value. */
export interface PackedChanges {
  readonly effects: Encoded
  readonly undo: Uint8Array
}

/** Changes are packed when they have this size, which is far below that of a chunk. */
export const packedBytesMin: number = 16 * 1024
/** The object of a larger change costs little beside its strings. */
const packableBytesMax = 1_024

/** About the size of a change with its undo. Undefined if it cannot be packed. */
export function packedSizeOf(change: Change): number | undefined {
  const { kind, before } = change
  if (kind !== 'fieldExpiry' && !isFieldsName(kind)) return undefined
  const size = sizeOfEffect(change) + (typeof before === 'string' ? before.length : 0)
  return size <= packableBytesMax ? size : undefined
}

export function pack(changes: readonly Change[]): PackedChanges {
  const undone = changes.map((change) => ({ ...change, value: change.before as Scalar | undefined }))
  const [[effects], [undo]] = [encodeEffects(changes), encodeEffects(undone)]
  // `Encoded` lacks the version in front of a chunk.
  return { effects: (effects as Uint8Array).subarray(1), undo: undo as Uint8Array }
}

/** The effects that undo these changes, in the order in which to perform them. */
export function undoOf({ undo }: PackedChanges): readonly Effect[] {
  return [...effectsInChunks([undo])].reverse()
}
