import { readSize } from '../../base/util/index.ts'
import { machineMemoryBytes } from '../gauges/index.ts'
import { type FlagName, type FlagValues, invalid } from './flags.ts'

export interface BudgetConfig {
  readonly memoryBudgetBytes: number
  /** Infinity: all that the file system has. */
  readonly diskBudgetBytes: number
}

/** The smallest budget. The caches and logs of a busy node without data need a good part of it. */
export const budgetBytesMin: number = 128 * 1024 * 1024

/** Error `flag-invalid`. */
export function budgetConfigOf(
  values: FlagValues,
  machineBytes: number = machineMemoryBytes(),
): BudgetConfig {
  const percent = Number(/^\s*(\d+(?:\.\d+)?)\s*%\s*$/.exec(values['memory-budget'])?.[1])
  const isUnlimited = ['', '0'].includes(values['disk-budget'].trim())
  return {
    memoryBudgetBytes:
      percent > 0 && percent <= 100
        ? Math.max(budgetBytesMin, Math.floor((machineBytes * percent) / 100))
        : size(values, 'memory-budget', '4GiB or 50%'),
    diskBudgetBytes: isUnlimited ? Number.POSITIVE_INFINITY : size(values, 'disk-budget', '100GiB'),
  }
}

function size(values: FlagValues, name: FlagName, examples: string): number {
  const bytes = readSize(values[name]) ?? 0
  if (bytes >= budgetBytesMin) return bytes
  throw invalid(values, name, `must be a size of at least 128MiB, such as ${examples}, not "${values[name]}"`)
}
