import { randomU64 } from '../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  copyOf,
  costOf,
  type OutgoingRecord,
  type Transaction,
  TransactionalProducer,
} from '../../kafka/client/index.ts'
import { describe, invalid, optional, readFields } from '../arguments/index.ts'
import { beginSend, type Sending } from '../tracing/index.ts'
import { commitConsumed, OpenConsumer } from './consumer.ts'
import type { TopicTransaction, TopicTransactionOptions } from './contract.ts'
import type { KafkaLink } from './link.ts'
import { bytesOf, keylessFields, recordFields, recordOf, withContext } from './new-records.ts'
import { snapshot } from './schema-options.ts'
import { OpenTopic } from './topic.ts'

/** The limit for the memory of the records of one transaction. */
const transactionBytesMax = 64 * 1024 * 1024
/** The limit of generated transactional ids, and so of concurrent commits of transactions without the option `id`. */
const ownIdsMax = 8
/** The limits for transactions that wait for their commit, and for the values of the option `id` that a client remembers. */
const waitingMax = 1_000
const namedIdsMax = 1_000

/** The spans of a transaction, one for each topic, by the name of the topic. */
type Sendings = Map<string, Sending | undefined>

/** The queue of the transactions of one transactional id, which commit one after the other. */
interface Line {
  readonly id: string
  readonly isShared: boolean
  producer: TransactionalProducer | undefined
  last: Promise<unknown>
  waitingCount: number
}

/** Runs the transactions on topics of a node or client. */
export class TopicTransactions {
  readonly #link: KafkaLink
  readonly #named = new Map<string, Line>()
  readonly #own: Line[] = []
  #waitingCount = 0

  constructor(link: KafkaLink) {
    this.#link = link
  }

  async run(
    work: (transaction: TopicTransaction) => unknown,
    options?: TopicTransactionOptions,
  ): Promise<boolean> {
    const { consumer, id } = readFields('topicTransaction', options, {
      consumer: optional((given, name) => readConsumer(this.#link, given, name)),
      id: optional(readId),
    })
    if (typeof work !== 'function') throw invalid(`topicTransaction needs a function, not ${describe(work)}`)
    return await this.#link.calls.run(undefined, async () => {
      const sendings: Sendings = new Map()
      const endSpans = (error: unknown): void => {
        for (const sending of sendings.values()) sending?.end(error)
      }
      let isCollected = false
      try {
        const records = await collect(this.#link, work, sendings)
        isCollected = true
        const commit = (offsets?: Transaction['offsets']): Promise<void> =>
          this.#link.beforeEnd(this.#commit(id, { records, offsets }))
        await (consumer === undefined ? commit() : commitConsumed(consumer, commit))
        endSpans(undefined)
        return true
      } catch (error) {
        endSpans(error ?? 'thrown')
        const isFenced = id !== undefined && this.#named.get(id)?.producer?.isFenced === true
        if (isCollected && isQuorateError(error, 'session-expired') && !isFenced) return false
        throw error
      }
    })
  }

  async #commit(id: string | undefined, transaction: Transaction): Promise<void> {
    if (this.#waitingCount >= waitingMax)
      throw new QuorateError(
        'overloaded',
        `${waitingMax} transactions wait for their commit; await some of them`,
      )
    const line = id === undefined ? this.#ownLine() : this.#namedLine(id)
    const done = line.last.then(async () => {
      const client = await this.#link.fork('transactions')
      line.producer ??= new TransactionalProducer({
        ...line,
        client,
        compress: this.#link.compression.compress,
      })
      await line.producer.commit(transaction)
    })
    line.last = done.catch(() => undefined)
    line.waitingCount++
    this.#waitingCount++
    try {
      await done
    } finally {
      line.waitingCount--
      this.#waitingCount--
    }
  }

  #ownLine(): Line {
    const [shortest] = this.#own.toSorted((left, right) => left.waitingCount - right.waitingCount)
    if (shortest !== undefined && (shortest.waitingCount === 0 || this.#own.length === ownIdsMax))
      return shortest
    const line = newLine(`quorate-${randomU64(this.#link.entropy).toString(16)}`, false)
    this.#own.push(line)
    return line
  }

  /** Returns the queue of an id. None is evicted: a new producer would take the id back from a client that fenced this one. */
  #namedLine(id: string): Line {
    const line = this.#named.get(id) ?? newLine(id, true)
    if (!this.#named.has(id) && this.#named.size === namedIdsMax)
      throw invalid(
        `topicTransaction: a client can use ${namedIdsMax} ids; an id names a writer, not a transaction`,
      )
    this.#named.set(id, line)
    return line
  }
}

function newLine(id: string, isShared: boolean): Line {
  return { id, isShared, producer: undefined, last: Promise.resolve(), waitingCount: 0 }
}

/** Runs `work`, and returns copies of the records that it has published. */
async function collect(
  link: KafkaLink,
  work: (transaction: TopicTransaction) => unknown,
  sendings: Sendings,
): Promise<Transaction['records']> {
  const records: Transaction['records'][number][] = []
  let bytes = 0
  let isOpen = true
  /** Steps that encode the values whose schema id was not known yet. */
  const completions: (() => Promise<void>)[] = []
  const count = (cost: number): void => {
    if (bytes + cost > transactionBytesMax)
      throw new QuorateError(
        'request-too-large',
        `the records of a transaction need more than ${transactionBytesMax} bytes`,
      )
    bytes += cost
  }
  const add = ({ delivery, destination, name }: OpenTopic<unknown>, given: OutgoingRecord): void => {
    if (!isOpen) throw invalid('the function of this transaction has ended; it has to await all its work')
    if (!sendings.has(name)) sendings.set(name, beginSend(destination))
    const record = withContext(given, sendings.get(name))
    count(costOf(record))
    records.push({ delivery, record: copyOf(record, link.time.wallMs()) })
  }
  const own = (topic: unknown): OpenTopic<unknown> => {
    if (topic instanceof OpenTopic && topic.link === link) return topic
    throw invalid(
      `a transaction needs a result of topic() of the same node or client, not ${describe(topic)}`,
    )
  }
  try {
    await work({
      publish(topic, value, options) {
        const [fields, encode] = [readFields('publish', options, recordFields), own(topic).encoder()]
        if (typeof encode === 'function') return add(own(topic), own(topic).recordOf(fields, encode(value)))
        const [copy, index] = [snapshot(value), records.length]
        add(own(topic), own(topic).recordOf(fields, undefined))
        completions.push(async () => {
          const { delivery, record } = records[index] as (typeof records)[number]
          const encoded = (await encode)(copy)
          count(encoded.length)
          records[index] = { delivery, record: { ...record, value: encoded } }
        })
      },
      publishTombstone(topic, key, options) {
        const fields = readFields('publishTombstone', options, keylessFields)
        add(own(topic), recordOf({ ...fields, key: bytesOf(key, 'publishTombstone: the key') }, undefined))
      },
    })
  } finally {
    isOpen = false
  }
  for (const complete of completions) await complete()
  return records
}

function readConsumer(link: KafkaLink, given: unknown, name: string): OpenConsumer<unknown> {
  if (given instanceof OpenConsumer && given.isOf(link)) return given
  throw invalid(`${name} must be a result of consume() of the same node or client, not ${describe(given)}`)
}

function readId(given: unknown, name: string): string {
  if (typeof given === 'string' && given.length > 0 && given.length <= 249 && given.isWellFormed())
    return given
  throw invalid(`${name} must be a string of 1 to 249 characters, not ${describe(given)}`)
}
