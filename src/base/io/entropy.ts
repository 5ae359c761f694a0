/** Random bytes for seeds and ids. In the simulator they come from the seed of the run. */
export interface Entropy {
  /** Fills all of `target`. */
  fill(target: Uint8Array): void
}

export function randomU32(entropy: Entropy): number {
  const bytes = new Uint8Array(4)
  entropy.fill(bytes)
  return new DataView(bytes.buffer).getUint32(0, true)
}

/** A number in [0, 1). */
export function randomUnit(entropy: Entropy): number {
  return randomU32(entropy) / 2 ** 32
}

export function randomU64(entropy: Entropy): bigint {
  const bytes = new Uint8Array(8)
  entropy.fill(bytes)
  return new DataView(bytes.buffer).getBigUint64(0, true)
}
