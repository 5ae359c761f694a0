import type { Applied, ConsistentCore, OperationResult } from '../../etcd/mvcc/index.ts'

/** Counts the operations that this member has applied, also those within transactions. */
export class OperationCounts {
  puts = 0
  deletes = 0
  /** Transactions with at least two operations. As in etcd, one with a single operation is no transaction. */
  transactions = 0

  /** Counts each command that `core` applies from now on. */
  constructor(core: Pick<ConsistentCore, 'apply'>) {
    const apply = core.apply.bind(core)
    core.apply = (entry) => {
      const applied = apply(entry)
      this.#count(applied.result)
      return applied
    }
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
