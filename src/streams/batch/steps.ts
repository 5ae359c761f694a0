import { randomU32, sleep } from '../../base/io/index.ts'
import { isQuorateError, messageOf, present, QuorateError } from '../../base/util/index.ts'
import {
  deleteGroup,
  deleteTopic,
  describeGroup,
  Producer,
  TransactionalProducer,
} from '../../kafka/client/index.ts'
import { hasSameStages, inOrderOf, mixUpBetween, outlineOf, type Plan, stageTopicsOf } from '../plan/index.ts'
import { ensureTopic, isSourceOrOutput, onceKnown, prepareOutputs } from '../worker/index.ts'
import type { JobSettings } from './contract.ts'
import { type Entry, hasEnded, Journal, type Opened, type Reading, type Run } from './journal.ts'
import { findRanges, wholeTopics } from './ranges.ts'
import { describeRequest, invalid, type Request } from './request.ts'
import { copiedRecords, deliveryTo, keysAsRecords, type Part } from './transfers.ts'

/**
 * The timeout of a step's transaction. That of a dead worker holds up the readers of the output until another worker or the
 * timeout aborts it. So a step first asks for the time that its records should need, and only then for `max`, the most that
 * brokers allow by default.
 */
const transactionMs = { min: 60_000, perRecord: 0.1, max: 900_000 } as const
const partitionsDefault = 8
/** The clean-up waits up to `max` for a group to become empty, because a dead member stays until its session ends. */
const cleanUpMs = { max: 30_000, poll: 100 } as const
const lasting = {
  'cleanup.policy': 'delete',
  'retention.ms': '-1',
  'retention.bytes': '-1',
  'message.timestamp.type': 'CreateTime',
  'max.message.bytes': '16000000',
}

/** The steps that change a job as a whole. Any worker can do each of them, and again after a failure. */
export class Steps {
  readonly journal: Journal
  /** The plan under the program's own name, not that of a run. */
  readonly plan: Plan
  readonly #settings: JobSettings
  readonly #reading: Reading
  #needsLongest = false

  constructor(settings: JobSettings, reading: Reading) {
    this.plan = settings.planOf()
    this.journal = new Journal(reading, this.plan.name, settings.job)
    this.#settings = settings
    this.#reading = reading
  }

  /** Returns the prefix of a run's temporary topics, groups and stores. It is also the name of the workers' group. */
  nameOf({ opened }: Run): string {
    return `${this.plan.name}.batch-${opened.id}`
  }

  /** What the workers of a run execute. */
  planOf(run: Run): Plan {
    return this.#inOrderOf(run, this.#settings.planOf(this.nameOf(run)))
  }

  electionGroupOf(run: Run): string {
    return `${this.nameOf(run)}.turn`
  }

  /** Returns the staged topic that a run uses for an output or for a source of keys. Any other topic is returned as it is. */
  topicOf(run: Run, topic: string): string {
    const isKeys = run.opened.request.keys.some((each) => each.topic === topic)
    return isKeys || this.plan.outputs.includes(topic) ? this.#stagedTopicOf(run, topic) : topic
  }

  /** The run of the job that is not cancelled. */
  async find(): Promise<Run | undefined> {
    try {
      await this.#reading.client.topics([this.journal.topic])
    } catch (error) {
      if (isQuorateError(error, 'topic-not-found')) return undefined
      throw error
    }
    await this.journal.read('stable')
    return this.journal.current
  }

  /**
   * Returns the job's run, and first fixes its input unless another worker has. Error `invalid-argument`: the job has another
   * input or program.
   */
  async open(request: Request): Promise<Run> {
    const { journal, plan } = this
    let run = await this.find()
    for (; run === undefined; run = journal.current) {
      if (journal.isForeign || isSourceOrOutput(plan, journal.topic))
        throw invalid(
          `the jobs of ${plan.name} need the topic ${journal.topic}, which is one of yours: give the program another name`,
        )
      const entry = await this.#propose(request)
      await this.#createLasting(journal.topic, 1)
      const { client } = this.#reading
      const producer = await onceKnown(client, () => Producer.open(client, journal.topic))
      producer.add(journal.recordOf(entry))
      await producer.flush()
      await journal.read('all')
    }
    const what = `the job ${journal.job} of ${plan.name}`
    const advice = hasEnded(run) ? 'give this one another name' : 'cancel it, or give this one another name'
    if (JSON.stringify(run.opened.request) !== JSON.stringify(request))
      throw invalid(`${what} is over ${describeRequest(run.opened.request)}: ${advice}`)
    if (run.opened.signature !== this.#inOrderOf(run, plan).signature)
      throw invalid(`${what} began with other operators: ${advice}`)
    const swap = run.opened.outline && mixUpBetween(run.opened.outline, outlineOf(plan))
    if (swap !== undefined && !hasEnded(run))
      throw invalid(`${what} cannot be resumed: ${swap}; or ${advice}`)
    return run
  }

  /** Creates the staged topics, and copies the input keys into their staged topics. */
  async prepare(run: Run): Promise<void> {
    const { id, request, revision, atMs } = run.opened
    const { keyStore, partitions = partitionsDefault, replicas } = this.#settings
    const { client, signal } = this.#reading
    await prepareOutputs(client, this.plan, replicas)
    for (const topic of [...this.plan.outputs, ...request.keys.map((each) => each.topic)])
      await this.#createLasting(this.topicOf(run, topic), partitions)
    const sources = request.keys.map(({ topic, prefix }) => ({ topic: this.topicOf(run, topic), prefix }))
    await this.#commit(run, 0, async function* () {
      for (const { topic, prefix } of sources) {
        const store = present(keyStore, 'the client of a job over keys has keys')
        for await (const part of keysAsRecords(store, { prefix, revision }, { topic, timestamp: atMs })) {
          signal.throwIfAborted()
          yield part
        }
      }
      return { kind: 'prepared', id }
    })
  }

  /** Copies the staged output into the output topics. All tasks must have finished. */
  async publish(run: Run): Promise<void> {
    const reading = this.#reading
    const staged = await Promise.all(
      this.plan.outputs.map(async (topic) => ({
        topic,
        count: 0,
        ranges: await wholeTopics(reading.client, [this.topicOf(run, topic)]),
      })),
    )
    const offsetCount = staged.flatMap(({ ranges }) => ranges).reduce((sum, { end }) => sum + end, 0)
    await this.#commit(run, offsetCount, async function* () {
      for (const output of staged) {
        for await (const part of copiedRecords(reading, output.ranges, output.topic)) {
          output.count += part.length
          yield part
        }
      }
      const outputs = Object.fromEntries(staged.map(({ topic, count }) => [topic, count]))
      return { kind: 'published', id: run.opened.id, atMs: Math.floor(reading.client.time.wallMs()), outputs }
    })
  }

  async cancel(run: Run): Promise<void> {
    await this.#commit(run, 0, async function* () {
      yield* []
      return { kind: 'cancelled', id: run.opened.id }
    })
  }

  /**
   * Removes the groups, topics and stores of the runs that have ended. A failure is only a warning, and the next call tries
   * again.
   */
  async cleanUp(): Promise<void> {
    const { client } = this.#reading
    const { link, warn = link.warn, removeStores } = this.#settings
    for (const run of this.journal.runs.filter(hasEnded)) {
      const name = this.nameOf(run)
      const removeTopics = async (): Promise<void> => {
        const temporary = this.#temporaryTopicsOf(run)
        for (const topic of await client.topics())
          if (temporary.includes(topic.name)) await deleteTopic(client, topic.name).catch(unlessGone)
      }
      // The groups go first: workers leave them when they see the end, and should not lose their topics before.
      for (const step of [
        () => Promise.all([name, this.electionGroupOf(run)].map((group) => this.#removeGroup(group))),
        removeTopics,
        () => removeStores(name),
      ])
        await step().catch((error: unknown) => warn(`something of ${name} is left: ${messageOf(error)}`))
    }
  }

  #inOrderOf({ opened: { outline } }: Run, plan: Plan): Plan {
    return outline !== undefined && hasSameStages(outline, outlineOf(plan)) ? inOrderOf(outline, plan) : plan
  }

  #stagedTopicOf(run: Run, topic: string): string {
    return `${this.nameOf(run)}.${topic}.staged`
  }

  /**
   * Returns a run's temporary topics. Their names come from the journal, because the program may have changed since, and not from
   * a prefix, because the user may have a topic with the same one.
   */
  #temporaryTopicsOf(run: Run): string[] {
    const { signature, request, outputs = [] } = run.opened
    // A worker that resumes the run stages the outputs of its own program.
    const staged = [...outputs, ...this.plan.outputs, ...request.keys.map(({ topic }) => topic)]
    return [
      ...stageTopicsOf(signature, this.nameOf(run)),
      ...staged.map((topic) => this.#stagedTopicOf(run, topic)),
    ]
  }

  async #propose(request: Request): Promise<Opened> {
    const { link, keyStore } = this.#settings
    const atMs = Math.floor(link.time.wallMs())
    if ((request.untilMs ?? 0) > atMs) throw invalid(`${describeRequest(request)} have not passed yet`)
    const found = await findRanges(this.#reading.client, this.plan, request, {
      areOlder: this.#settings.deletedAreOlder ?? false,
      earlierStarts: this.journal.earlierStarts,
    })
    let { revision } = request
    for (const { prefix } of request.keys) {
      const store = present(keyStore, 'the client of a job over keys has keys')
      const page = await store.list(prefix, { revision, limit: 1, keysOnly: true })
      revision ??= page.revision
    }
    const id = randomU32(link.entropy).toString(16).padStart(8, '0')
    const { signature, outputs } = this.plan
    return {
      kind: 'opened',
      id,
      atMs,
      signature,
      outline: outlineOf(this.plan),
      outputs,
      request,
      revision,
      ...found,
    }
  }

  /**
   * Commits records and the entry that follows them, unless the run has changed meanwhile. All steps of a run have one
   * transactional id, so no other step can commit between the read of the journal and the end of this one.
   */
  async #commit(run: Run, recordCount: number, records: () => AsyncGenerator<Part, Entry>): Promise<void> {
    const { journal } = this
    const { last } = run
    const { time } = this.#settings.link
    const expectedMs = Math.ceil(transactionMs.min + recordCount * transactionMs.perRecord)
    const limitMs = this.#needsLongest ? transactionMs.max : Math.min(expectedMs, transactionMs.max)
    async function* parts(): AsyncGenerator<Part> {
      await journal.read('all')
      if (run.last !== last) return
      const entry = yield* records()
      yield [{ delivery: deliveryTo(journal.topic), record: journal.recordOf(entry) }]
    }
    const client = this.#reading.client.fork()
    const producer = new TransactionalProducer({
      client,
      id: this.electionGroupOf(run),
      isShared: true,
      transactionMs: limitMs,
    })
    const beganMs = time.monotonicMs()
    try {
      await producer.commitParts(parts())
    } catch (cause) {
      const isTooLong = time.monotonicMs() - beganMs > 0.75 * limitMs && !producer.isFenced
      this.#needsLongest ||= isTooLong
      if (!isTooLong || limitMs < transactionMs.max) throw cause
      const text = `the records of job ${journal.job} cannot be copied within a transaction of ${limitMs / 60_000} minutes`
      throw new QuorateError('request-too-large', text, { cause })
    } finally {
      client.close()
    }
    await journal.read('all')
  }

  async #createLasting(name: string, partitions: number): Promise<void> {
    const configuration = new Map(Object.entries(lasting))
    await ensureTopic(this.#reading.client, {
      name,
      partitions,
      replicas: this.#settings.replicas,
      configuration,
    })
  }

  async #removeGroup(name: string): Promise<void> {
    const { client } = this.#reading
    for (
      const untilMs = client.time.monotonicMs() + cleanUpMs.max;
      ;
      await sleep(client.time, cleanUpMs.poll)
    ) {
      try {
        if ((await describeGroup(client, name)) !== undefined) await deleteGroup(client, name)
        return
      } catch (error) {
        if (!isQuorateError(error, 'invalid-argument') || client.time.monotonicMs() > untilMs) throw error
      }
    }
  }
}

function unlessGone(error: unknown): void {
  if (!isQuorateError(error, 'topic-not-found')) throw error
}
