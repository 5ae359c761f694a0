import type { Actor } from '../clocks/index.ts'
import type { CrdtKey } from './crdt-key.ts'

/**
 * The actor of all changes that a majority of the members has agreed on. Those of a key are made one after the other, each with
 * knowledge of the earlier ones, so they can share an actor.
 */
export const casActor: Actor = 0

/** Whether changes of the key need an agreement, because its text was written by one. */
export function isLinearizable(known: CrdtKey | undefined): boolean {
  return known?.register('text', '').values.some(({ actor }) => actor === casActor) ?? false
}
