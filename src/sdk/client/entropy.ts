import type { Entropy } from '../../base/io/index.ts'

/** Randomness of the operating system. Unlike `node:crypto`, this costs nothing before it is used. */
export const entropy: Entropy = {
  fill(target) {
    crypto.getRandomValues(target as Uint8Array<ArrayBuffer>)
  },
}
