import { copyBytes, present, QuorateError } from '../../base/util/index.ts'
import { effectsOf } from './entry.ts'
import { effectsIn, type RedisMachine } from './machine.ts'
import type { LogPosition } from './unit-reader.ts'

/** The limit for the commit units that are buffered while the snapshot is read. */
const waitingBytesMax = 256 * 1024 * 1024

/**
 * Yields an image, which is the dataset at one committed moment, as chunks for `Dataset.apply`: a fuzzy snapshot, and then the
 * effects that were committed while it was read. Yields undefined while it waits for a script or a commit. The generator must be
 * read to its end, or closed with `return`. Returns the position of that moment.
 *
 * Errors: `leader-changed` after a rollback, `overloaded`.
 */
export function* imageOf(machine: RedisMachine): Generator<Uint8Array | undefined, LogPosition, void> {
  let units: (readonly Uint8Array[])[] = []
  let waitingBytes = 0
  let end = machine.position
  const follow = (parts: readonly Uint8Array[]): void => {
    end = machine.position
    for (const part of parts) waitingBytes += part.length
    if (waitingBytes <= waitingBytesMax) units.push(parts.map((part) => copyBytes(part)))
    else {
      units = []
      machine.followers.delete(follow)
    }
  }
  machine.followers.add(follow)
  try {
    const snapshot = machine.openSnapshot()
    while (waitingBytes <= waitingBytesMax) {
      while (machine.hasOpenChanges) yield undefined
      const chunk = snapshot.next()
      if (chunk === undefined) break
      const effects = effectsIn(chunk)
      if (effects !== undefined) yield effects
    }
    while (waitingBytes <= waitingBytesMax) {
      end ??= machine.position
      if (snapshot.isLogged?.() !== false && end !== undefined) break
      yield undefined
    }
  } finally {
    machine.followers.delete(follow)
  }
  if (waitingBytes > waitingBytesMax)
    throw new QuorateError('overloaded', 'Redis clients write faster than the copy of their data is received')
  yield* effectsOf(units)
  return present(end, 'an image ends between two commit units')
}
