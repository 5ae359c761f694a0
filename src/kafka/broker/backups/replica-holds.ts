import type { Disk, Logger, Time } from '../../../base/io/index.ts'
import { isQuorateError } from '../../../base/util/index.ts'
import type { HoldRequest } from '../../state/index.ts'
import { topicIdOf } from '../contract/index.ts'
import { hasPolicy, isNeverCleaned, type TopicTable } from '../metadata/index.ts'
import type { Ask, GroupAccess, Replica } from '../partitions/index.ts'

interface ReplicaHoldsOptions {
  readonly time: Pick<Time, 'monotonicMs'>
  readonly disk: Pick<Disk, 'freeBytes'>
  readonly logger: Logger
  readonly dataDirectory: string
  readonly groups: Pick<GroupAccess, 'define'>
  readonly table: Pick<TopicTable, 'topics' | 'topicById'>
  replicas(): Iterable<Replica>
  isDiskShort(): boolean
}

export type HoldChange = Omit<HoldRequest, 'step'> & { readonly step: HoldRequest['step'] | 'release' }

/** The backup that reads a replica. */
export interface Reader {
  readonly hold?: string | undefined
  /** The id of the increment. Undefined for a backup that reads whole partitions. */
  readonly increment?: string | undefined
}

interface LocalHold {
  untilMs: number
  /** By group, the increment for which the hold was last advanced. */
  readonly increments: Map<number, string | undefined>
}

/** A local hold ends this long after the last request of its backup. */
export const localHoldMs = 60_000
const breakMsMax = 5_000

/** The holds in the replicas of this node: it places them for backups, and breaks them when its disk cannot afford them. */
export class ReplicaHolds {
  /** Places, renews or releases a hold, at the leader of a group. Errors: those of `Ask` and of `PartitionGroup.propose`. */
  readonly ask: Ask<HoldChange, void>
  readonly #options: ReplicaHoldsOptions
  readonly #freeAtLeader: Ask<null, void>
  readonly #local = new Map<string, LocalHold>()

  constructor(options: ReplicaHoldsOptions) {
    this.#options = options
    this.ask = options.groups.define('backupHold', change)
    this.#freeAtLeader = options.groups.define('freeHeld', async (replica) => {
      if (replica.log.holds.bytes > 0) await this.#break(replica)
    })
  }

  /** Places a local hold, unless the group has the reader's replicated one. */
  protect({ log, number }: Replica, reader: Reader): void {
    if (log.holds.all.has(reader.hold ?? '')) return
    const id = localIdOf(reader)
    const local = this.#local.get(id) ?? { untilMs: 0, increments: new Map() }
    this.#local.set(id, local)
    this.prolong(reader)
    const step = local.increments.get(number) === reader.increment ? 'keep' : 'advance'
    local.increments.set(number, reader.increment)
    const kept = this.#options.table.topics.filter(({ configuration }) => isNeverCleaned(configuration))
    log.holdLocally({ id, step, topics: kept.map((topic) => topic.id) })
  }

  prolong(reader: Reader): void {
    const local = this.#local.get(localIdOf(reader))
    if (local !== undefined) local.untilMs = this.#options.time.monotonicMs() + localHoldMs
  }

  /**
   * Ends the local holds that have expired. Breaks all holds if they take more than half of the space that would be free without
   * them. When the disk is nearly full, it breaks those that keep any deleted segment, and the compactor ignores the others.
   */
  async check(isStopped: () => boolean): Promise<void> {
    const { time, disk, dataDirectory, replicas, isDiskShort } = this.#options
    for (const [id, { untilMs }] of this.#local) {
      if (untilMs > time.monotonicMs()) continue
      this.#local.delete(id)
      for (const { log } of replicas()) log.releaseLocally([id])
    }
    const costs = Array.from(replicas(), (group) => ({ group, bytes: this.#bytesOf(group) }))
    const total = costs.reduce((sum, { bytes }) => sum + bytes, 0)
    const isTooMuch = total > 0 && total > (await disk.freeBytes(dataDirectory).catch(() => 0))
    if (isStopped()) return
    const isShort = isDiskShort()
    const breaking = costs.map(async ({ group, bytes }) => {
      // The leader is asked, because a replica with a full disk can propose nothing, and may not know what has been deleted.
      // After an error, the next check tries again.
      if (isShort) await this.#freeAtLeader(group.number, null, breakMsMax)
      if (isStopped()) return
      if (isTooMuch ? bytes > 0 : isShort && group.log.holds.bytes > 0) await this.#break(group)
    })
    for (const result of await Promise.allSettled(breaking))
      if (result.status === 'rejected' && !isQuorateError(result.reason)) throw result.reason
  }

  /**
   * Returns the disk space that holds cost: the deleted segments that they keep, and the closed segments of compacted topics that
   * were appended under them.
   */
  #bytesOf({ log }: Replica): number {
    if (log.holds.all.size === 0) return 0
    const sinceMs = Math.min(...Array.from(log.holds.all.values(), (hold) => hold.sinceMs))
    let { bytes } = log.holds
    for (const name of log.partitions()) {
      const topic = this.#options.table.topicById(topicIdOf(name))
      if (topic === undefined || !hasPolicy(topic.configuration, 'compact')) continue
      for (const segment of log.partition(name)?.segments.slice(0, -1) ?? [])
        if (segment.appendedMs > sinceMs) bytes += segment.bytes
    }
    return bytes
  }

  async #break(replica: Replica): Promise<void> {
    const { log, number } = replica
    this.#options.logger.log('warn', 'backup-hold-broken', { group: number, bytes: this.#bytesOf(replica) })
    log.releaseLocally([...log.holds.all.keys()])
    const holds = [...log.holds.all.keys()]
    // Local holds need an empty command, because files are removed only after an entry is applied.
    if (holds.length === 0) await replica.propose({ kind: 'trim', trims: [] }, 'trimmed', breakMsMax)
    else await replica.propose({ kind: 'release', holds }, 'done', breakMsMax)
  }
}

async function change(replica: Replica, { id, step, topics }: HoldChange, timeoutMs: number): Promise<void> {
  await replica.catchUp(timeoutMs)
  const { log } = replica
  if (step === 'release') {
    if (log.holds.all.has(id)) await replica.propose({ kind: 'release', holds: [id] }, 'done', timeoutMs)
    return
  }
  const hold = log.planHold({ id, step, topics })
  if (hold !== undefined) await replica.propose({ kind: 'hold', ...hold }, 'done', timeoutMs)
}

/** Returns the id of a reader's local hold. All full saves share one, because they never release it. */
function localIdOf({ hold = '', increment }: Reader): string {
  return increment === undefined ? 'local saves' : `local increments ${hold}`
}
