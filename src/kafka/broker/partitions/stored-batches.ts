// A crowded partition forgets producers to bound its memory, and its state would take their retries for new batches. No error
// helps: a producer that was merely idle looks the same. But the partition still has the batches, so its leader looks there.
import type { Logger } from '../../../base/io/index.ts'
import { Semaphore } from '../../../base/queues/index.ts'
import { isQuorateError } from '../../../base/util/index.ts'
import { type BatchHeader, readBatchHeader } from '../../codec/index.ts'
import type { PartitionName } from '../../state/index.ts'
import type { PartitionGroup } from './partition-group.ts'

type SearchedGroup = Pick<PartitionGroup, 'log' | 'searched' | 'read'>

const readBytes = 1024 * 1024
/** A search gives up after this many reads. Only a batch with an old timestamp needs more than a few. */
const readsMax = 256
/**
 * With LogAppendTime, a search begins this much earlier: the batch has the time of its leader, which may be behind its producer.
 */
const clockSkewMs = 5_000

export class StoredBatches {
  readonly #logger: Logger
  /** Limits concurrent searches, because each holds the batches of one read in memory. */
  readonly #searches = new Semaphore(2)

  constructor(logger: Logger) {
    this.#logger = logger
  }

  /** See `Broker.findStored`. */
  find(
    group: SearchedGroup,
    name: PartitionName,
    batch: Uint8Array,
  ): Promise<number | undefined> | undefined {
    const header = readBatchHeader(batch)
    const trace = group.log.traceOf(name, header)
    if (trace === undefined) return undefined
    return trace.kind === 'duplicate'
      ? Promise.resolve(trace.baseOffset)
      : this.#search(group, name, header, trace.end)
  }

  async #search(
    group: SearchedGroup,
    name: PartitionName,
    wanted: BatchHeader,
    end: number,
  ): Promise<number | undefined> {
    const timestamp = wanted.isLogAppendTime ? wanted.baseTimestamp - clockSkewMs : wanted.maxTimestamp
    let offset = 0
    for (let reads = 0; reads < readsMax; reads++) {
      try {
        const headers = await this.#searches.run(() =>
          readHeaders(group, name, timestamp, { first: offset, end }),
        )
        const found = headers.find((header) => isSameBatch(header, wanted))
        const last = headers.at(-1)
        if (found !== undefined || last === undefined) return found?.baseOffset
        offset = last.lastOffset + 1
      } catch (error) {
        // The records were deleted while they were read. The next read begins after them.
        if (!isQuorateError(error, 'offset-out-of-range')) throw error
      }
    }
    this.#logger.log('warn', 'retry-search-ended', { partition: name, producer: wanted.producerId })
    return undefined
  }
}

/** The headers of one read, from the first batch in the range that has this time or a later one. Empty if there is none. */
async function readHeaders(
  group: SearchedGroup,
  name: PartitionName,
  timestamp: number,
  { first, end }: { readonly first: number; readonly end: number },
): Promise<BatchHeader[]> {
  const partition = group.searched(name)
  const batch = await partition.findBatch(timestamp, first)
  const offset =
    batch === undefined ? end : Math.max(readBatchHeader(batch).baseOffset, partition.startOffset())
  if (offset >= end) return []
  return (await group.read(name, offset, readBytes)).map((each) => readBatchHeader(each))
}

/**
 * Whether a stored batch is the one that was sent. Sequence numbers wrap, so the time must agree too. Compaction changes none of
 * these fields.
 */
function isSameBatch(stored: BatchHeader, sent: BatchHeader): boolean {
  return (
    stored.producerId === sent.producerId &&
    stored.producerEpoch === sent.producerEpoch &&
    stored.baseSequence === sent.baseSequence &&
    stored.baseTimestamp === sent.baseTimestamp &&
    stored.lastOffset - stored.baseOffset + 1 === sent.recordCount
  )
}
