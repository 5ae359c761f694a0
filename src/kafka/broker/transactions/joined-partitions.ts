import type { PartitionName, ProducerEpoch } from '../../state/index.ts'
import type { JoinTransaction } from '../contract/index.ts'

/** A transactional producer, as its coordinator has described it some time ago. */
interface Joined {
  readonly producer: ProducerEpoch
  readonly transaction:
    | {
        readonly number: number
        readonly phase: string
        readonly partitions: Pick<ReadonlySet<PartitionName>, 'has'>
      }
    | undefined
}

/** The cache is cleared after this many partitions were added. Each of them then costs one more call. */
const partitionsMax = 50_000

/** What coordinators on other nodes have confirmed. So only the first batch of a transaction in a partition needs a call. */
export class JoinedPartitions {
  readonly #byId = new Map<
    string,
    Joined & { readonly transaction: { readonly partitions: Set<PartitionName> } }
  >()
  #added = 0

  get(transactionalId: string): Joined | undefined {
    return this.#byId.get(transactionalId)
  }

  add({ transactionalId, producer, partitions: added }: JoinTransaction, number: number): void {
    this.#added += added.length
    if (this.#added > partitionsMax) {
      this.#byId.clear()
      this.#added = added.length
    }
    const known = this.#byId.get(transactionalId)?.transaction
    const partitions = known?.number === number ? known.partitions : new Set<PartitionName>()
    for (const { partition } of added) partitions.add(partition)
    this.#byId.set(transactionalId, { producer, transaction: { number, phase: 'open', partitions } })
  }
}
