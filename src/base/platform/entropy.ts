import type { Entropy } from '../io/index.ts'

/** Randomness of the operating system. node:crypto is loaded with the first use, so that a client starts without it. */
export function createNodeEntropy(): Entropy {
  return { fill: (target) => void process.getBuiltinModule('node:crypto').randomFillSync(target) }
}
