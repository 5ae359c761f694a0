import type { Logger, Time } from '../../../base/io/index.ts'
import { MeasuredBudget } from '../../../server/budget/index.ts'
import type { MachineResources } from '../cluster/index.ts'

const gibibyte = 1024 ** 3

/** The production budget, with gauges that show `resources`. */
export function machineBudget(
  resources: () => Readonly<MachineResources>,
  time: Time,
  logger: Logger,
): MeasuredBudget {
  return new MeasuredBudget({
    time,
    logger,
    disk: async () => {
      const freeBytes = resources().freeReserves * gibibyte
      return { freeBytes, reserveBytes: gibibyte, volumeFreeBytes: freeBytes }
    },
    memory: {
      bytesMax: gibibyte,
      measure: () => {
        const share = resources().memoryShare
        return { usedBytes: share * gibibyte, share, heapShare: 0 }
      },
      collect: async () => undefined,
      stop: () => undefined,
    },
  })
}
