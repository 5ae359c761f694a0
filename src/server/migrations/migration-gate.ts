import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { notMigratedText } from '../../etcd/job-service/index.ts'
import { jobLimits } from '../../etcd/jobs/index.ts'
import type { Topic } from '../../kafka/broker/index.ts'
import { keysUnder } from './key-changes.ts'
import { isMigrated, type MigratingNode } from './migrating-node.ts'
import { keysOf } from './old-job-keys.ts'
import { topicsOf } from './old-job-records.ts'
import type { OldKeyCopier } from './old-key-copier.ts'

/** The finding that a queue has nothing to migrate is cached for this long. */
const cacheMs = 1_000
const cachedQueuesMax = 10_000

/** Holds back the requests for a queue until that is migrated. Each voter has one. */
export class MigrationGate {
  readonly #node: MigratingNode
  readonly #keys: OldKeyCopier
  readonly #stopped: AbortSignal
  /** The queues that have nothing to migrate. It is valid until `untilMs`, and while the broker has the same `topics`. */
  readonly #cache = { queues: new Set<string>(), untilMs: 0, topics: [] as readonly Topic[] }
  /** The queues without topics whose keys this node is copying. */
  readonly #copying = new Map<string, Promise<void>>()

  constructor(node: MigratingNode, keys: OldKeyCopier, stopped: AbortSignal) {
    this.#node = node
    this.#keys = keys
    this.#stopped = stopped
  }

  /** See `JobTopics.migrated`. */
  migrated(queue: string, waitMs: number): Promise<void> | undefined {
    const { time, core, broker } = this.#node
    const cache = this.#cache
    const nowMs = time.monotonicMs()
    // A restore can bring the topics of an old queue.
    if (cache.topics !== broker.topics()) cache.untilMs = 0
    if (nowMs < cache.untilMs && cache.queues.has(queue)) return undefined
    if (queue.length > jobLimits.nameLength || this.#stopped.aborted) return undefined
    if (nowMs >= cache.untilMs || cache.queues.size >= cachedQueuesMax) {
      cache.queues.clear()
      cache.untilMs = nowMs + cacheMs
      cache.topics = broker.topics()
    }
    const hasTopics = topicsOf(broker, queue).length > 0
    if (hasTopics && !isMigrated(this.#node, queue)) return this.#awaitMigration(queue, waitMs)
    if (!hasTopics && keysUnder(core, keysOf(queue).control, undefined, 1).length > 0)
      return this.#copyLoneKeys(queue)
    cache.queues.add(queue)
    return undefined
  }

  async #awaitMigration(queue: string, waitMs: number): Promise<void> {
    const isDone = (): boolean => {
      try {
        return topicsOf(this.#node.broker, queue).length === 0 || isMigrated(this.#node, queue)
      } catch (error) {
        if (!isQuorateError(error, 'leader-changed')) throw error
        return false
      }
    }
    await this.#node.group.waitApplied(isDone, { timeoutMs: waitMs }).catch((error: unknown) => {
      if (!isQuorateError(error, 'revision-wait-timeout')) throw error
      const text = `the queue ${queue} ${notMigratedText}`
      if (this.#node.isUpgraded()) throw new QuorateError('leader-wait-timeout', text)
      throw new QuorateError('cluster-version-too-low', `${text}, which begins when all nodes are upgraded`)
    })
  }

  /**
   * Copies the keys of an old queue without topics, which has only been paused or limited. The bridge finds queues by their
   * topics, so the first request has to do this.
   */
  #copyLoneKeys(queue: string): Promise<void> {
    const copy = async (): Promise<void> => {
      try {
        await this.#keys.copyControl(queue, this.#stopped)
        this.#cache.queues.add(queue)
      } catch (error) {
        // The outcome of the copy may be unknown, but the request itself has done nothing.
        if (!isQuorateError(error, 'outcome-unknown')) throw error
        throw new QuorateError(
          'leader-wait-timeout',
          `the settings of ${queue} are not migrated yet: ${error.message}`,
        )
      }
    }
    return this.#copying.getOrInsertComputed(queue, () => copy().finally(() => this.#copying.delete(queue)))
  }
}
