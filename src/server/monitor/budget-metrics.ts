import type { BudgetStatus } from '../budget/index.ts'
import { type DegradationCause, degradationCauses } from '../degradation/index.ts'
import type { Family } from './metric-text.ts'

export function budgetFamilies({ memory, disk, shortages }: BudgetStatus): readonly Family[] {
  const gauge = (name: string, help: string, value: number | undefined): Family[] =>
    value === undefined
      ? []
      : [{ name: `quorate_${name}`, help, type: 'gauge', samples: [{ labels: {}, value }] }]
  const samples = Object.entries(shortages).flatMap(([protocol, shortage]) =>
    ['memory', 'disk'].map((resource) => ({
      labels: { protocol, resource },
      value: shortage?.resource === resource ? (shortage.isRefused ? 2 : 1) : 0,
    })),
  )
  return [
    ...gauge('memory_budget_bytes', 'The memory that this member may use.', memory.bytesMax),
    ...gauge('memory_budget_used_ratio', 'The part of the memory budget that is in use.', memory.share),
    ...gauge('disk_free_bytes', 'What this member may still write to its disk.', disk?.freeBytes),
    ...gauge('disk_reserve_bytes', 'The free space below which producers are refused.', disk?.reserveBytes),
    {
      name: 'quorate_write_shortage',
      help: 'Writes are 0: accepted, 1: throttled, 2: refused.',
      type: 'gauge',
      samples,
    },
  ]
}

export function degradationFamily(causes: readonly DegradationCause[]): Family {
  return {
    name: 'quorate_node_sick',
    help: 'Whether this node avoids leading, for this cause.',
    type: 'gauge',
    samples: degradationCauses.map((cause) => ({ labels: { cause }, value: Number(causes.includes(cause)) })),
  }
}
