import type { Entropy } from '../../../base/io/index.ts'
import type { SeededRandom } from '../../../base/util/index.ts'

/** Deterministic "entropy": random numbers from the seed of the run. */
export function createSimulatedEntropy(random: SeededRandom): Entropy {
  return {
    fill: (target) => {
      for (let i = 0; i < target.length; i++) target[i] = random.nextU32() & 0xff
    },
  }
}
