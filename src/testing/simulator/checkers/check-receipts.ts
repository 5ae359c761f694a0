import type { Violation } from './history.ts'

/** A job whose add was acknowledged before the next one was sent. `key` is empty if it has none. */
export interface OrderedJob {
  readonly id: string
  readonly key: string
}

export const receiptPromises = {
  once: 'the step and the end of an added job each commit exactly once',
  order: 'the jobs of a key run one after the other, in their order',
} as const

/** `receipts` names the transactions that have committed, in their order: `ID step` and `ID` for each job. */
export function checkReceipts(added: readonly OrderedJob[], receipts: readonly string[]): Violation[] {
  const violations: Violation[] = []
  const lastOfKeys = new Map<string, number>()
  for (const { id, key } of added)
    for (const name of [`${id} step`, id]) {
      const at = receipts.indexOf(name)
      if (at < 0 || at !== receipts.lastIndexOf(name))
        violations.push({
          promise: receiptPromises.once,
          facts: `${name} has ${at < 0 ? 'not committed' : 'committed again'}`,
        })
      else if (key !== '' && at < (lastOfKeys.get(key) ?? 0))
        violations.push({
          promise: receiptPromises.order,
          facts: `${name} has overtaken ${receipts[lastOfKeys.get(key) ?? 0]}`,
        })
      lastOfKeys.set(key, at)
    }
  return violations
}
