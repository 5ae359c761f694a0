import { afterSteps } from '../../base/util/index.ts'
import type { Applied, ConsistentCore, OperationResult } from '../../etcd/mvcc/index.ts'

/** Counts the operations that this member has applied, also those within transactions. */
export class OperationCounts {
  puts = 0
  deletes = 0
  /** Transactions with at least two operations. As in etcd, one with a single operation is no transaction. */
  transactions = 0

  /** Counts each command that `core` applies from now on. */
  constructor(core: Pick<ConsistentCore, 'applyInSteps'>) {
    const applyInSteps = core.applyInSteps.bind(core)
    const counted = (applied: Applied): Applied => {
      this.#count(applied.result)
      return applied
    }
    core.applyInSteps = (entry) => afterSteps(applyInSteps(entry), counted)
  }

  #count(result: Applied['result'] | OperationResult): void {
    if (result.kind === 'put') this.puts++
    else if (result.kind === 'deleteRange') this.deletes++
    else if (result.kind === 'transaction') {
      if (result.results.length > 1) this.transactions++
      for (const inner of result.results) this.#count(inner)
    }
  }
}
