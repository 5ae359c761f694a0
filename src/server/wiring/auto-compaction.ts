import type { Logger, Time, Timer } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { currentAccessVersion, encodeCommand } from '../../etcd/mvcc/index.ts'
import type { CompactionPolicy } from './contract.ts'
import type { GroupZero } from './group-zero.ts'

export interface AutoCompactionOptions {
  readonly policy: CompactionPolicy
  readonly time: Time
  readonly logger: Logger
  isLeader(): boolean
  revision(): number
  compactRevision(): number
  compact(revision: number): Promise<void>
}

const revisionIntervalMs = 5 * 60_000
const samplesPerRetention = 10
const intervalMsMax = 3_600_000 / samplesPerRetention
/** Lower limit for very short retentions. */
const intervalMsMin = 100
const compactTimeoutMs = 5_000

/** Starts `AutoCompaction` for the keys of group 0. */
export function compactAutomatically(
  policy: CompactionPolicy,
  { node, core }: GroupZero,
  { time, logger }: Pick<AutoCompactionOptions, 'time' | 'logger'>,
): AutoCompaction {
  return new AutoCompaction({
    policy,
    time,
    logger,
    isLeader: () => node.group.isSettledLeader,
    revision: () => core.revision,
    compactRevision: () => core.compactRevision,
    compact: async (revision) => {
      const accessVersion = currentAccessVersion(core.catalog)
      const command = encodeCommand({
        session: undefined,
        accessVersion,
        write: { kind: 'compact', revision },
      })
      const { result } = await node.group.propose(command, { timeoutMs: compactTimeoutMs })
      if (result.result.kind === 'refused') throw new QuorateError(result.result.code, result.result.detail)
    },
  })
}

/**
 * Compacts the history by policy while this node is the leader. Revision mode keeps the newest `retention` revisions and runs
 * every five minutes. Periodic mode removes what is older than the retention. It runs ten times per retention, and at least
 * every six minutes.
 */
export class AutoCompaction {
  readonly #options: AutoCompactionOptions
  readonly #intervalMs: number
  /** The revision at earlier times, oldest first. A revision that is at least one retention old can be compacted. */
  readonly #samples: { atMs: number; revision: number }[] = []
  #timer: Timer | undefined
  #isStopped = false

  constructor(options: AutoCompactionOptions) {
    this.#options = options
    const { policy } = options
    this.#intervalMs =
      policy.kind === 'periodic'
        ? Math.max(Math.min(policy.retentionMs / samplesPerRetention, intervalMsMax), intervalMsMin)
        : revisionIntervalMs
    if (policy.kind !== 'off') this.#schedule()
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  #schedule(): void {
    // A compaction that was running during `stop` ends here.
    if (this.#isStopped) return
    this.#timer = this.#options.time.startTimer(this.#intervalMs, () => {
      this.#run().then(
        () => this.#schedule(),
        (error: unknown) => {
          const cause = error instanceof Error ? error.message : String(error)
          this.#options.logger.log('warn', 'auto-compaction-failed', { cause })
          this.#schedule()
        },
      )
    })
  }

  async #run(): Promise<void> {
    const target = this.#target()
    const { isLeader, compactRevision, compact, logger } = this.#options
    if (!isLeader() || target === undefined || target <= compactRevision()) return
    try {
      await compact(target)
      logger.log('info', 'auto-compacted', { revision: target })
    } catch (error) {
      // A client has compacted further in the meantime.
      if (!isQuorateError(error, 'revision-compacted')) throw error
    }
  }

  #target(): number | undefined {
    const { policy, time, revision } = this.#options
    if (policy.kind === 'revision') return revision() - policy.retention
    if (policy.kind !== 'periodic') return undefined
    const nowMs = time.monotonicMs()
    this.#samples.push({ atMs: nowMs, revision: revision() })
    let target: number | undefined
    for (let first = this.#samples[0]; first !== undefined; first = this.#samples[0]) {
      if (nowMs - first.atMs < policy.retentionMs) break
      target = first.revision
      this.#samples.shift()
    }
    return target
  }
}
