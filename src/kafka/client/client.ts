import { type Address, Backoff, type BackoffPolicy } from '../../base/io/index.ts'
import { assert, isQuorateError, QuorateError } from '../../base/util/index.ts'
import { apiKeys, errorCodes } from '../codec/index.ts'
import { BrokerConnection, type ConnectionOptions } from './broker-connection.ts'
import { calls, type KafkaCall } from './calls.ts'
import { type ClusterTopic, KnownTopics, type TopicView } from './known-topics.ts'
import { type BrokerReport, hasLeaders, metadataRequest, reportOf } from './metadata.ts'
import { check, isRetriableError, leaderFailure } from './refusals.ts'

export interface KafkaClientOptions extends ConnectionOptions {
  /** The bootstrap brokers. The servers then say where the others are. */
  readonly brokers: readonly Address[]
  /** Called when no known server can be reached: the cluster may have moved to others. */
  findBrokers?(): Promise<readonly Address[]>
  /** An operation that fails is retried for this long, if its error is retriable. */
  readonly timeoutMs: number
}

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

/** What a client shares with its forks. */
interface Knowledge {
  readonly topics: KnownTopics
  /**
   * The addresses of brokers by node id, including those that a later report has left out. The most recently reported one is
   * last.
   */
  readonly addresses: Map<number, Address>
}

const retries: BackoffPolicy = { firstMs: 50, maxMs: 1_000 }
/** After this long without a response, the client gives up on a broker and tries another. */
const responseMsMax = 10_000
/**
 * After this many connections were closed before any response, the client concludes that a login is required. Servers that demand
 * one close the connections of other clients silently, but a restart can look like that, too.
 */
const refusedMax = 3
/** A survey asks this many brokers at once, and waits this long for the silent ones among them. */
const survey = { brokersMax: 5, waitMs: 500 } as const

/**
 * The errors after which a request was certainly not done. `retryRefused` retries only these: after an unknown outcome, the
 * second response would mislead.
 */
const refusedCodes = ['not-leader', 'no-leader', 'overloaded'] as const

/**
 * The APIs that get connections of their own, by key. Servers may respond late to them, and responses keep the order of their
 * requests.
 */
const lanes: ReadonlyMap<number, string> = new Map([
  [apiKeys.fetch, 'fetch'],
  [apiKeys.joinGroup, 'join'],
  [apiKeys.syncGroup, 'join'],
  [apiKeys.shareFetch, 'share'],
  [apiKeys.shareAcknowledge, 'share'],
])

/** The servers of a Kafka cluster: connections, leaders and coordinators, and retries until a deadline. */
export class KafkaClient {
  readonly #options: KafkaClientOptions
  readonly #connections = new Map<string, Promise<BrokerConnection>>()
  #known: Knowledge = { topics: new KnownTopics(), addresses: new Map() }
  /** The brokers of the last report, by node id. Empty before the first report. */
  #brokers: ReadonlyMap<number, Address> = new Map()
  /** Topics whose leaders are probably still the same. */
  readonly #topics = new Map<string, ClusterTopic>()
  /** The server that responded last. It is asked first, because another one may not respond at all. */
  #lastResponder: Address | undefined
  /** Servers whose last call failed are asked last: to wait for one that is cut off takes seconds. */
  readonly #failed = new Set<string>()
  /** The last result of `findBrokers`. */
  #found: readonly Address[] = []
  #isFinding = false
  #surveyedMs = Number.NEGATIVE_INFINITY
  #isClosed = false
  /** The number of connections that servers closed before their first response. */
  #refusedCount = 0
  #isServed = false

  constructor(options: KafkaClientOptions) {
    assert(options.brokers.length > 0, 'a client knows a server')
    this.#options = options
  }

  get time(): ConnectionOptions['time'] {
    return this.#options.time
  }

  get timeoutMs(): number {
    return this.#options.timeoutMs
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** A client of the same cluster with connections of its own, for a caller whose requests wait long. It is closed separately. */
  fork(): KafkaClient {
    const forked = new KafkaClient(this.#options)
    forked.#known = this.#known
    forked.#brokers = this.#brokers
    forked.#lastResponder = this.#lastResponder
    forked.#isServed = this.#isServed
    return forked
  }

  /** Closes all connections. All calls that wait fail with `stopped`. */
  close(): void {
    this.#isClosed = true
    for (const connection of this.#connections.values()) {
      connection.then(
        (opened) => opened.close(),
        () => undefined,
      )
    }
  }

  /**
   * The topics with these names, or all, never in an earlier state than this client or one of its forks has seen. A caller that
   * misses a partition asks `several` brokers before it gives up. Error: `topic-not-found`.
   */
  topics(names?: readonly string[], asked: 'one' | 'several' = 'one'): Promise<readonly ClusterTopic[]> {
    return this.retry(async () => {
      const known = this.#known.topics
      const report = reportOf(await this.callAny(calls.metadata, metadataRequest(names)))
      known.enter(report.clusterId)
      this.#setBrokers(report.brokers)
      const views = [...report.topics]
      const nowMs = this.time.monotonicMs()
      const needsVote =
        asked === 'several' || views.some(([name, view]) => known.needsVote(name, view, nowMs))
      const surveyed = needsVote ? await this.#survey(names) : []
      // A known topic is stale or lacks leaders. A broker that is cut off would report that for ever, so a better one is sought.
      // Usually it is only an election, so this call does not wait for the search.
      const isSuspect = views.some(
        ([name, view]) => known.idOf(name) !== undefined && !this.#isUseful(name, view),
      )
      if (!needsVote && isSuspect) this.#surveyAside(names)
      const found = this.#learn(report.topics.keys(), surveyed.length > 0 ? surveyed : [report])
      const missing = names?.find((name) => report.topics.has(name) && !found.has(name))
      if (missing !== undefined) throw new QuorateError('topic-not-found', `there is no topic ${missing}`)
      return [...found.values()].sort((left, right) => (left.name < right.name ? -1 : 1))
    })
  }

  /** The id under which this client has last seen a topic. */
  topicId(name: string): string | undefined {
    return this.#known.topics.idOf(name)
  }

  /** Notes that the topic with this id is certainly deleted, whatever a broker still says. */
  retireTopic(name: string, id: string | undefined): void {
    this.#known.topics.retire(name, id)
    this.#topics.delete(name)
  }

  /** Returns the newest state of those topics that exist. */
  #learn(names: Iterable<string>, reports: readonly BrokerReport[]): ReadonlyMap<string, ClusterTopic> {
    const found = new Map<string, ClusterTopic>()
    for (const name of names) {
      const views = reports.map(({ topics }) => topics.get(name))
      const topic = this.#known.topics.learn(name, views, this.time.monotonicMs())
      if (topic === undefined) this.#topics.delete(name)
      else found.set(name, topic)
    }
    for (const [name, topic] of found) this.#topics.set(name, topic)
    return found
  }

  #setBrokers(brokers: ReadonlyMap<number, Address>): void {
    const { addresses } = this.#known
    this.#brokers = brokers
    for (const [id, address] of brokers) {
      addresses.delete(id)
      addresses.set(id, address)
    }
  }

  #isUseful(name: string, view: TopicView): boolean {
    return this.#known.topics.isUpToDate(name, view) && hasLeaders(view)
  }

  /** Asks several brokers at once, and returns the reports that come in time. The best informed broker is then asked first. */
  async #survey(names: readonly string[] | undefined): Promise<readonly BrokerReport[]> {
    const reports: (BrokerReport & { readonly address: Address })[] = []
    const ask = async (address: Address): Promise<void> => {
      try {
        const report = reportOf(await this.#callAt(address, calls.metadata, metadataRequest(names)))
        // The address of a broker that has left may belong to another cluster by now.
        if (report.clusterId === this.#known.topics.clusterId) reports.push({ ...report, address })
      } catch (error) {
        if (!isQuorateError(error)) throw error
      }
    }
    const addresses = [...this.#known.addresses.values()].slice(-survey.brokersMax)
    const late = Promise.withResolvers<void>()
    const timer = this.time.startTimer(survey.waitMs, late.resolve)
    await Promise.race([Promise.all(addresses.map(ask)), late.promise])
    timer.cancel()
    const gapsOf = ({ topics }: BrokerReport): number =>
      [...topics].filter(([name, view]) => !this.#isUseful(name, view)).length
    // Brokers that more reports list are preferred: one that is cut off lists all others, but they leave it out.
    const listed = reports.flatMap(({ brokers }) => [...brokers.values()].map(nameOf))
    const mentionsOf = (address: Address): number => listed.filter((name) => name === nameOf(address)).length
    const ranked = reports.toSorted(
      (left, right) => gapsOf(left) - gapsOf(right) || mentionsOf(right.address) - mentionsOf(left.address),
    )
    const [best] = ranked
    if (best !== undefined) {
      this.#lastResponder = best.address
      this.#setBrokers(best.brokers)
    }
    return ranked
  }

  /** Looks for a better broker than the one that is asked first, without holding up a call. */
  #surveyAside(names: readonly string[] | undefined): void {
    const nowMs = this.time.monotonicMs()
    if (this.#known.addresses.size < 2 || nowMs - this.#surveyedMs < survey.waitMs) return
    this.#surveyedMs = nowMs
    void this.#survey(names ?? [])
  }

  /** Node ids of all servers, after `topics` was called. */
  brokerIds(): readonly number[] {
    return [...this.#brokers.keys()]
  }

  /** `host:port` of a server, after `topics` was called. Undefined while it is down. */
  brokerAddress(id: number): string | undefined {
    const address = this.#brokers.get(id)
    return address && nameOf(address)
  }

  /** The server that manages a consumer group or a transactional id. */
  async coordinator(key: string, kind: 'group' | 'transaction' = 'group'): Promise<number> {
    const request = { key, keyType: kind === 'group' ? 0 : 1, coordinatorKeys: [] }
    const { errorCode, errorMessage, nodeId, host, port } = await this.callAny(calls.findCoordinator, request)
    if (errorCode !== errorCodes.none) this.#surveyAside([])
    check(errorCode, `coordinator of ${kind} ${key}`, errorMessage)
    this.#setBrokers(new Map([...this.#brokers, [nodeId, { host, port }]]))
    return nodeId
  }

  /**
   * Calls `ask` with the coordinator of a consumer group, and retries while there is none. `ask` must throw if that broker is no
   * longer the coordinator.
   */
  atCoordinator<Response>(group: string, ask: (broker: number) => Promise<Response>): Promise<Response> {
    return this.retry(async () => await ask(await this.coordinator(group)))
  }

  /**
   * Asks the leaders of these partitions, and again while they change. `ask` gets the partitions of one leader, and returns their
   * responses or errors in the same order. The result has the responses in the order of `items`.
   */
  async atLeaders<Item extends TopicPartition, Response>(
    items: readonly Item[],
    ask: (broker: number, items: readonly Item[]) => Promise<readonly (Response | QuorateError)[]>,
  ): Promise<readonly Response[]> {
    const responses = new Map<Item, Response>()
    await this.retry(async () => {
      const byLeader = await this.byLeader(items.filter((item) => !responses.has(item)))
      const requested = [...byLeader].map(async ([broker, theirs]) => {
        const results = await (broker === undefined
          ? noLeader(theirs)
          : ask(broker, theirs).catch((error: unknown) => theirs.map(() => ownError(error))))
        return theirs.map((item, i) => ({ item, result: results[i] }))
      })
      let failure: QuorateError | undefined
      for (const { item, result } of (await Promise.all(requested)).flat()) {
        if (!(result instanceof QuorateError)) responses.set(item, result as Response)
        else if (failure === undefined || failure.retriable) failure = leaderFailure(result)
      }
      if (failure === undefined) return
      this.forgetLeaders()
      throw failure
    })
    return items.map((item) => responses.get(item) as Response)
  }

  /** Drops the cached leaders, so that the next request to a leader looks them up first. */
  forgetLeaders(): void {
    this.#topics.clear()
  }

  /** The partitions of each leader. Partitions without a leader are under undefined. Error: `topic-not-found`. */
  async byLeader<Item extends TopicPartition>(
    items: readonly Item[],
  ): Promise<ReadonlyMap<number | undefined, readonly Item[]>> {
    const names = new Set(items.map(({ topic }) => topic))
    const cached = [...names].flatMap((name) => this.#topics.get(name) ?? [])
    // A topic with a partition that has no leader is dropped from the cache below, so it is looked up again here.
    const found = cached.length === names.size ? cached : await this.topics([...names])
    let known = byName(found)
    if (items.some(({ topic, partition }) => known.get(topic)?.partitions[partition] === undefined))
      known = byName(await this.topics([...names], 'several'))
    const byLeader = new Map<number | undefined, Item[]>()
    for (const item of items) {
      const { topic, partition } = item
      const place = known.get(topic)?.partitions[partition]
      if (place === undefined)
        throw new QuorateError('topic-not-found', `topic ${topic} has no partition ${partition}`)
      if (place.leader === undefined) this.#topics.delete(topic)
      const theirs = byLeader.get(place.leader)
      if (theirs === undefined) byLeader.set(place.leader, [item])
      else theirs.push(item)
    }
    return byLeader
  }

  /** Asks the server with this node id. Errors: those of `BrokerConnection.call`, `no-leader` if nobody knows it. */
  async callBroker<Request, Response>(
    broker: number,
    call: KafkaCall<Request, Response>,
    request: Request,
    responseMs: number = this.#responseMs,
  ): Promise<Response> {
    const address = this.#known.addresses.get(broker)
    if (address === undefined) throw new QuorateError('no-leader', `node ${broker} is not in the cluster`)
    return await this.#callAt(address, call, request, responseMs)
  }

  /** Asks any server that can be reached. `onUnanswered` is called for each silent one that may have the request. */
  async callAny<Request, Response>(
    call: KafkaCall<Request, Response>,
    request: Request,
    onUnanswered?: () => void,
  ): Promise<Response> {
    const known = [this.#lastResponder, ...this.#brokers.values(), ...this.#options.brokers, ...this.#found]
    const addresses = new Map(known.flatMap((address) => (address ? [[nameOf(address), address]] : [])))
    let failure: unknown
    const rank = (address: Address): number => Number(this.#failed.has(nameOf(address)))
    for (const address of [...addresses.values()].sort((left, right) => rank(left) - rank(right))) {
      try {
        const response = await this.#callAt(address, call, request)
        this.#lastResponder = address
        return response
      } catch (error) {
        if (!isRetriableError(error)) throw error
        if (error.code !== 'connect-failed') onUnanswered?.()
        failure = error
      }
    }
    void this.#findBrokers()
    throw failure
  }

  async #findBrokers(): Promise<void> {
    if (this.#isFinding || this.#isClosed) return
    this.#isFinding = true
    this.#found = (await this.#options.findBrokers?.().catch(() => undefined)) ?? this.#found
    this.#isFinding = false
  }

  /** Retries `attempt` while its error is retriable. The last error is thrown when the time is over. */
  retry<Result>(attempt: () => Promise<Result>): Promise<Result> {
    return this.#retryIf(isRetriableError, attempt)
  }

  /** Like `retry`, for a request that must not be done twice: it is retried only if it was refused. */
  retryRefused<Result>(attempt: () => Promise<Result>): Promise<Result> {
    return this.#retryIf((error) => isQuorateError(error, ...refusedCodes), attempt)
  }

  async #retryIf<Result>(
    isRetriable: (error: unknown) => boolean,
    attempt: () => Promise<Result>,
  ): Promise<Result> {
    const { time, timeoutMs } = this.#options
    const backoff = new Backoff(retries, { time, deadlineMs: time.monotonicMs() + timeoutMs })
    for (let isFirst = true; ; isFirst = false) {
      try {
        return await attempt()
      } catch (error) {
        // No server has ever responded, so the address is probably wrong. The user should know at once.
        const isUnknown = this.#brokers.size === 0 && isQuorateError(error, 'connect-failed')
        if (this.#isClosed || isUnknown || backoff.isLate || !isRetriable(error)) throw error
        // After a planned change of the leader, the new one is usually there already.
        if (isFirst && isQuorateError(error, 'not-leader')) continue
        if (!isFirst) this.#surveyAside([])
      }
      await backoff.wait()
    }
  }

  async #callAt<Request, Response>(
    address: Address,
    call: KafkaCall<Request, Response>,
    request: Request,
    responseMs: number = this.#responseMs,
  ): Promise<Response> {
    let connection: BrokerConnection | undefined
    try {
      connection = await this.#connect(address, lanes.get(call.key) ?? '')
      const response = await connection.call(call, request, responseMs)
      this.#isServed = true
      this.#failed.delete(nameOf(address))
      return response
    } catch (error) {
      this.#failed.add(nameOf(address))
      const isRefused =
        connection !== undefined && !this.#isServed && isQuorateError(error, 'connection-lost')
      if (isRefused && this.#options.login?.() === undefined) this.#refusedCount++
      if (!isRefused || this.#refusedCount < refusedMax) throw error
      throw new QuorateError('permission-denied', `${nameOf(address)} serves no client without a login`)
    }
  }

  get #responseMs(): number {
    return Math.min(responseMsMax, this.#options.timeoutMs)
  }

  async #connect(address: Address, lane: string): Promise<BrokerConnection> {
    const name = `${nameOf(address)} ${lane}`
    const last = this.#connections.get(name)
    const opened = await last?.catch(() => undefined)
    if (this.#isClosed) throw new QuorateError('stopped', 'the client was closed')
    if (opened?.isOpen === true) return opened
    // Another caller may have begun to connect while this one waited.
    const next = this.#connections.get(name)
    if (next !== undefined && next !== last) return await next
    const opening = BrokerConnection.open(this.#options, address, this.#responseMs)
    this.#connections.set(name, opening)
    return await opening
  }
}

function nameOf({ host, port }: Address): string {
  return `${host}:${port}`
}

function byName(topics: readonly ClusterTopic[]): ReadonlyMap<string, ClusterTopic> {
  return new Map(topics.map((topic) => [topic.name, topic]))
}

function noLeader(items: readonly TopicPartition[]): readonly QuorateError[] {
  return items.map(
    ({ topic, partition }) =>
      new QuorateError('no-leader', `partition ${partition} of ${topic} has no leader`),
  )
}

function ownError(error: unknown): QuorateError {
  if (error instanceof QuorateError) return error
  throw error
}
