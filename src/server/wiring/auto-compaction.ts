import type { Timer } from '../../base/io/index.ts'
import { messageOf, QuorateError } from '../../base/util/index.ts'
import type { Catalog } from '../../cluster/catalog/index.ts'
import type { GossipMember } from '../../cluster/liveness/index.ts'
import { currentAccessVersion, encodeCommand } from '../../etcd/mvcc/index.ts'
import type { CompactionPolicy, NodePlatform } from './contract.ts'
import type { GroupZero } from './group-zero.ts'
import {
  decodeLimit,
  decodeRevisionTimes,
  encodeLimit,
  encodeRevisionTimes,
  historyBytesMax,
  keptShare,
  revisionAt,
  revisionTimesName,
  withSample,
} from './history-rules.ts'
import type { StoreQuota } from './store-quota.ts'

export interface AutoCompactionOptions
  extends GroupZero,
    Pick<NodePlatform, 'time' | 'logger' | 'disk' | 'budget'> {
  readonly policy: Exclude<CompactionPolicy, { kind: 'off' }>
  readonly catalog: Catalog
  readonly gossip: Pick<GossipMember, 'tell' | 'heard'>
  readonly quota: Pick<StoreQuota, 'bytes' | 'freeBytes'>
}

const checkMs = 250
const retryMs = 5_000
/** As in etcd. */
const revisionIntervalMs = 5 * 60_000
const timeoutMs = 5_000
const gossipKey = 'history'

/**
 * Compacts the history of keys. Each member of the core tells by gossip how much history it has room for, and the leader keeps
 * the history below the smallest of these limits. It also applies the retention, if one is set. `history-rules` has the numbers.
 */
export class AutoCompaction {
  readonly #options: AutoCompactionOptions
  /** With the monotonic clock, this gives a wall clock that does not jump. */
  readonly #wallOffsetMs: number
  #toldLimit = ''
  #nextRevisionRunMs = Number.NEGATIVE_INFINITY
  #timer: Timer | undefined
  #isStopped = false

  constructor(options: AutoCompactionOptions) {
    this.#options = options
    this.#wallOffsetMs = options.time.wallMs() - options.time.monotonicMs()
    this.#schedule(checkMs)
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  #schedule(delayMs: number): void {
    // A check that was running during `stop` ends here.
    if (this.#isStopped) return
    this.#timer = this.#options.time.startTimer(delayMs, () => {
      this.#check().then(
        () => this.#schedule(checkMs),
        (error: unknown) => {
          if (this.#isActive)
            this.#options.logger.log('warn', 'auto-compaction-failed', { cause: messageOf(error) })
          this.#schedule(retryMs)
        },
      )
    })
  }

  get #isActive(): boolean {
    return !this.#isStopped && this.#options.node.group.isSettledLeader
  }

  async #check(): Promise<void> {
    const { policy, backend, core, gossip } = this.#options
    const { total, used } = backend.sizeBytes()
    const ownBytesMax = this.#tellLimit(total - used)
    if (!this.#isActive) return
    const { nodeId } = this.#options.node.group
    const others = [...gossip.heard(gossipKey)].flatMap(([id, text]) =>
      id === nodeId ? [] : decodeLimit(text),
    )
    const bytesMax = Math.min(ownBytesMax, ...others)
    // A store that is smaller than the limit cannot have too much history, so it is not measured.
    if (used + core.pending.bytes > bytesMax) await this.#keepSize(bytesMax)
    if (policy.kind === 'periodic') await this.#keepTime(policy.retentionMs)
    if (policy.kind === 'revision') await this.#keepRevisions(policy.retention)
  }

  /** Computes this member's limit, tells it by gossip, and returns it. */
  #tellLimit(freePageBytes: number): number {
    const { budget, disk, quota, gossip } = this.#options
    const bytes = historyBytesMax({
      freeDiskBytes: (budget?.freeDiskBytes?.() ?? Number.POSITIVE_INFINITY) + freePageBytes,
      memoryBytes: budget?.memoryBytesMax ?? Number.POSITIVE_INFINITY,
      isInMemory: disk.isInMemory === true,
      quotaBytes: quota.bytes,
      freeQuotaBytes: quota.freeBytes(),
    })
    const text = encodeLimit(bytes)
    if (text !== this.#toldLimit) gossip.tell(gossipKey, text)
    this.#toldLimit = text
    return bytes
  }

  async #keepSize(bytesMax: number): Promise<void> {
    const { core, time } = this.#options
    const { revision } = core
    while (this.#isActive && core.measureHistory(revision)) await time.yieldBulkTurn()
    if (core.history.bytes > bytesMax)
      await this.#compact(core.history.revisionKeeping(keptShare * bytesMax), 'size')
  }

  /** The times of revisions are in the catalog, so they outlast restarts and changes of the leader. */
  async #keepTime(retentionMs: number): Promise<void> {
    const { core, catalog, time } = this.#options
    const samples = decodeRevisionTimes(catalog.get(revisionTimesName)?.value)
    // After a jump of the wall clock, neither clock is known to be right. So a revision is as young as either says.
    const clocks = (): number[] => [time.wallMs(), this.#wallOffsetMs + time.monotonicMs()]
    await this.#compact(revisionAt(samples, Math.min(...clocks()) - retentionMs), 'retention')
    const { revision, compactRevision } = core
    const next = withSample(
      samples,
      { atMs: Math.max(...clocks()), revision },
      { retentionMs, compactRevision },
    )
    if (next === undefined || !this.#isActive) return
    const change = { name: revisionTimesName, value: encodeRevisionTimes(next), expected: undefined }
    await catalog.commit([change], { timeoutMs })
  }

  /** The first run is at once, because a process may never live for a whole interval. */
  async #keepRevisions(retention: number): Promise<void> {
    const { core, time } = this.#options
    if (time.monotonicMs() < this.#nextRevisionRunMs) return
    await this.#compact(core.revision - retention, 'retention')
    this.#nextRevisionRunMs = time.monotonicMs() + revisionIntervalMs
  }

  async #compact(revision: number, reason: 'size' | 'retention'): Promise<void> {
    const { node, core, logger } = this.#options
    if (!this.#isActive || revision <= core.compactRevision) return
    const accessVersion = currentAccessVersion(core.catalog)
    const command = encodeCommand({ session: undefined, accessVersion, write: { kind: 'compact', revision } })
    const { result } = (await node.group.propose(command, { timeoutMs })).result
    if (result.kind !== 'refused') return logger.log('info', 'auto-compacted', { revision, reason })
    // A client has compacted further, or has changed permissions. The next check sees that.
    if (result.code !== 'revision-compacted' && result.code !== 'access-changed')
      throw new QuorateError(result.code, result.detail)
  }
}
