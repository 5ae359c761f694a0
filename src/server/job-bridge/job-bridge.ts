import { sleep } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import { topicOfQueue } from '../../etcd/job-service/index.ts'
import type { JobReads } from '../../etcd/jobs/index.ts'
import type { Topic } from '../../kafka/broker/index.ts'
import { persist } from './attempts.ts'
import type { BridgeNode, OldQueues } from './contract.ts'
import { EndWatch } from './end-watch.ts'
import { PageCopier } from './page-copier.ts'
import { PartitionCopier } from './partition-copier.ts'

/** A node looks this often whether it leads, and which topics the queues have. Records do not wait for that. */
const tickMs = 100
const queuesPerTick = 128
/** The keys of an old queue are read this often. */
const followEveryMs = 5_000
const topicSuffix = topicOfQueue('')

/** What the leader does for a queue. */
interface Plan {
  /** Describes the topics and the state that the plan was made for. When that changes, the plan is replaced. */
  readonly fingerprint: string
  readonly ended: AbortController
}

/** Decides which partitions this node copies. Only a voter has one. */
export class JobBridge {
  readonly #node: BridgeNode
  readonly #old: OldQueues
  readonly #pages: PageCopier
  readonly #ends: EndWatch
  readonly #plans = new Map<string, Plan>()
  readonly #stopping = new AbortController()
  readonly #stopListening: () => void
  /** The queues that may have topics, as far as the names of `topics` tell. */
  #candidates: { readonly topics: readonly Topic[]; readonly queues: readonly string[] } = {
    topics: [],
    queues: [],
  }
  #turn = 0
  #isRunning = false

  constructor(node: BridgeNode, old: OldQueues) {
    this.#node = node
    this.#old = old
    this.#pages = new PageCopier(node, old)
    this.#ends = new EndWatch(node)
    this.#stopListening = node.catalog.onChange(() => this.#start())
    this.#start()
  }

  /** Returns at once. Calls and proposals that are under way end with the node. */
  stop(): void {
    this.#stopListening()
    this.#stopping.abort()
    this.#endPlans(() => true)
  }

  #start(): void {
    if (this.#isRunning || this.#queues().length === 0) return
    this.#isRunning = true
    this.#run().catch(this.#node.failed)
  }

  async #run(): Promise<void> {
    const { time, jobs } = this.#node
    const { signal } = this.#stopping
    for (
      await sleep(time, 0, signal);
      !signal.aborted && this.#queues().length > 0;
      await sleep(time, tickMs, signal)
    ) {
      try {
        if (this.#node.isInCharge()) await jobs.readLocally((reads) => this.#planSome(reads))
        else this.#endPlans(() => true)
      } catch (error) {
        if (!isQuorateError(error)) throw error
      }
    }
    this.#isRunning = false
  }

  #queues(): readonly string[] {
    const topics = this.#node.broker.topics()
    if (topics === this.#candidates.topics) return this.#candidates.queues
    const queueOf = (topic: Topic): string | undefined =>
      topic.name.endsWith(topicSuffix) ? topic.name.slice(0, -topicSuffix.length) : this.#old.queueOf(topic)
    const queues = new Set(topics.flatMap((topic) => queueOf(topic) || []))
    this.#candidates = { topics, queues: [...queues] }
    this.#endPlans((queue) => !queues.has(queue))
    return this.#candidates.queues
  }

  #endPlans(isOver: (queue: string) => boolean): void {
    for (const queue of this.#plans.keys()) if (isOver(queue)) this.#endPlan(queue)
  }

  #endPlan(queue: string): void {
    this.#plans
      .get(queue)
      ?.ended.abort(new QuorateError('stopped', `this node no longer copies these topics of ${queue}`))
    this.#plans.delete(queue)
  }

  #planSome(reads: JobReads): void {
    if (this.#stopping.signal.aborted) return
    const queues = this.#queues()
    for (let left = Math.min(queues.length, queuesPerTick); left > 0; left--)
      this.#plan(queues[this.#turn++ % queues.length] as string, reads)
    this.#ends.start()
  }

  #plan(queue: string, reads: JobReads): void {
    const { broker, logger } = this.#node
    const oldTopics = this.#old.topicsOf(queue)
    const isOld = oldTopics.length > 0
    const topicId = reads.queue(queue)?.topicId ?? ''
    const named = broker.topic(topicOfQueue(queue))
    const topics = isOld ? oldTopics : named?.id === topicId ? [named] : []
    const isMigrating = isOld && !this.#old.isMigrated(queue)
    const fingerprint = isMigrating
      ? 'migration'
      : [isOld, topicId, ...topics.map(({ id, partitions }) => `${id} ${partitions}`)].join()
    if (this.#plans.get(queue)?.fingerprint === fingerprint) return
    this.#endPlan(queue)
    const ended = new AbortController()
    const { signal } = ended
    this.#plans.set(queue, { fingerprint, ended })
    if (isMigrating) return void this.#migrate(queue, ended)
    if (isOld) void this.#follow(queue, signal)
    if (topics.length === 0 && topicId !== '')
      logger.log('warn', 'job-topic-replaced', {
        queue,
        cause: 'its records are no jobs until a program calls create()',
      })
    for (const topic of topics)
      for (const partition of topic.partitions.keys()) this.#copy(queue, topic, partition, signal)
  }

  /**
   * Migrates a queue, and then ends its plan. Otherwise a queue that is obliterated and restored before the next tick would keep
   * this plan, and never get its second migration.
   */
  async #migrate(queue: string, ended: AbortController): Promise<void> {
    await persist(this.#node, queue, ended.signal, () => this.#old.migrate(queue, this.#pages, ended.signal))
    if (!ended.signal.aborted) this.#endPlan(queue)
  }

  async #follow(queue: string, signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await sleep(this.#node.time, followEveryMs, signal))
      await persist(this.#node, queue, signal, () => this.#old.follow(queue, signal))
  }

  /** Starts to copy a partition. It gets a signal of its own, because a signal with many listeners is slow. */
  #copy(queue: string, topic: Topic, partition: number, ended: AbortSignal): void {
    const source = { queue, topic, partition }
    const signal = AbortSignal.any([ended])
    const copier = new PartitionCopier(this.#node, this.#pages, source, signal)
    this.#ends.add(source, () => copier.wake(), signal)
  }
}
