import type { CopiedJob, CopiedJobs } from '../../etcd/codec/index.ts'
import type { TransactionOperation } from '../../etcd/mvcc/index.ts'
import { blankCopy, emptyCopy, sizeOfCopy } from '../job-bridge/index.ts'
import { KeyChanges, pagesOfKeys, SharedLeases } from './key-changes.ts'
import type { MigratingNode } from './migrating-node.ts'
import {
  fenceWith,
  fieldsOf,
  formats,
  idOf,
  isOver,
  keysOf,
  scheduleOf,
  settingsOf,
  withStatus,
} from './old-job-keys.ts'
import { topicsOf } from './old-job-records.ts'

/** The fence of a status stays this long. Until then, an old program that uses its id gets an error. */
const statusFenceSeconds = 7 * 86_400
/** An entry ends with the key that reaches this size. */
const entryBytesMax = 1024 * 1024

/** Adds what a key holds to a copy, and returns about its size. */
type TakeKey = (
  key: string,
  changes: KeyChanges,
  copy: { jobs: CopiedJob[]; schedules: CopiedJobs['schedules'][number][] },
) => number

/** Copies the settings, schedules and statuses of old queues. The entry that copies a key also replaces it with a fence. */
export class OldKeyCopier {
  readonly #node: MigratingNode
  readonly #leases: SharedLeases

  constructor(node: MigratingNode) {
    this.#node = node
    this.#leases = new SharedLeases(node, statusFenceSeconds)
  }

  /** Copies the settings and the schedules. Resolves with the number of schedules that cannot be read. */
  async copyControl(queue: string, signal: AbortSignal): Promise<number> {
    await this.copySettings(queue, signal)
    const { schedules } = keysOf(queue)
    const unread = new Set<string>()
    await this.#copyKeys(queue, schedules, signal, (key, changes, copy) => {
      const value = changes.get(key)
      const fields = value && fieldsOf(value)
      if (fields === undefined || fields.format === formats.fence) return 0
      const schedule = scheduleOf(queue, key.slice(schedules.length), fields)
      if (schedule === undefined) unread.add(key)
      else {
        copy.schedules.push(schedule)
        changes.put(key, fenceWith())
      }
      return value?.length ?? 0
    })
    return unread.size
  }

  /** Copies the settings and fences them. A queue with topics gets that fence even if it has no settings. */
  async copySettings(queue: string, signal: AbortSignal): Promise<void> {
    const key = keysOf(queue).settings
    for (;;) {
      signal.throwIfAborted()
      const changes = new KeyChanges(this.#node.core)
      const value = changes.get(key)
      const fields = value && fieldsOf(value)
      const isOpen =
        topicsOf(this.#node.broker, queue).length > 0
          ? fields?.format !== formats.fence
          : fields?.format === formats.old
      if (!isOpen) return
      changes.put(key, fenceWith())
      const settings =
        fields === undefined || fields.isNotice === true ? undefined : settingsOf(queue, fields)
      if (await this.commit({ ...emptyCopy(queue), settings }, changes.transaction(), signal)) return
    }
  }

  /**
   * Copies the statuses of finished and cancelled jobs. Any other stays until its record comes. Resolves with the number of those
   * that stay.
   */
  async copyEndedStatuses(queue: string, signal: AbortSignal): Promise<number> {
    const { ids } = keysOf(queue)
    let leftCount = 0
    await this.#copyKeys(queue, ids, signal, (key, changes, { jobs }) => {
      const [id, value] = [idOf(key.slice(ids.length)), changes.get(key)]
      const fields = value && fieldsOf(value)
      if (id === undefined || fields?.format !== formats.old) return 0
      if (isOver(fields)) {
        jobs.push(withStatus({ ...blankCopy, job: { ...blankCopy.job, id }, hasOwnId: true }, fields))
        changes.put(key, fenceWith({ token: fields.token }))
      } else leftCount++
      return sizeOfCopy(blankCopy) + (value?.length ?? 0)
    })
    return leftCount
  }

  /**
   * Gives each key with a prefix to `take`, and commits the result in batches. A batch is repeated if one of its keys has changed
   * meanwhile.
   */
  async #copyKeys(queue: string, prefix: string, signal: AbortSignal, take: TakeKey): Promise<void> {
    const { core, time } = this.#node
    for await (const page of pagesOfKeys(core, time, prefix, signal)) {
      for (let first = 0, next = 0; first < page.length;) {
        signal.throwIfAborted()
        const changes = new KeyChanges(core)
        const copy: Parameters<TakeKey>[2] = { jobs: [], schedules: [] }
        let bytes = 0
        for (next = first; next < page.length && bytes < entryBytesMax; next++)
          bytes += take(page[next] as string, changes, copy)
        const transaction = copy.jobs.length > 0 ? await this.withLease(changes) : changes.transaction()
        if (
          changes.writeCount === 0 ||
          (await this.commit({ ...emptyCopy(queue), ...copy }, transaction, signal))
        )
          first = next
      }
    }
  }

  /** Proposes a copy, whatever the quota. Resolves with false if a key of the transaction has changed. */
  commit(
    copy: CopiedJobs,
    transaction: TransactionOperation | undefined,
    signal: AbortSignal,
  ): Promise<boolean> {
    signal.throwIfAborted()
    return this.#node.jobs().copy(copy, { transaction, isOverQuota: true })
  }

  /** Resolves with the transaction of the changes, whose fences expire after `statusFenceSeconds`. */
  async withLease(changes: KeyChanges): Promise<TransactionOperation | undefined> {
    return changes.transaction(
      changes.writeCount === 0 ? 0n : await this.#leases.leaseFor(changes.writeCount),
    )
  }
}
