import type { Address, Entropy, Network, Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { Delivery, OutgoingRecord, Receipt } from '../../kafka/client/index.ts'
import { type ClientLogin, KafkaClient, Publisher } from '../../kafka/client/index.ts'
import type { RecordCompression } from '../../kafka/compression/index.ts'
import { type RegistryCall, RegistryClient } from '../../schemas/client/index.ts'
import { HeldRecords } from './held-records.ts'

/** An operation other than publishing is retried for this long. Elections and restarts take less. */
const timeoutMs = 30_000
/** The time that `close` gives to the records that wait. */
const flushMsMax = 10_000

/** How to reach the brokers. */
export interface BrokerRoute {
  readonly network: Network
  /** The bootstrap brokers, at least one. */
  readonly brokers: readonly Address[]
  /** Asks the cluster for its brokers again. */
  findBrokers?(): Promise<readonly Address[]>
  /** Called for each connection. Undefined: the client does not authenticate. */
  login(): ClientLogin | undefined
}

/** The pending calls of a node or client. They keep the program alive; sockets and timers do not. */
export interface PendingCalls {
  /** Throws `stopped` if the owner is closed. */
  assertOpen(): void
  track<T>(work: Promise<T>): Promise<T>
  /** Runs a call of the user. Errors: `stopped`, `cancelled`. */
  run<T>(signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T>
}

export interface LinkOptions {
  /** Returns the route to the brokers. After a failure, the next use of the link calls it again. */
  route(): Promise<BrokerRoute>
  /** Undefined: there is no schema registry. */
  readonly registry?: RegistryCall | undefined
  /** The node or client that owns the link, which transactions compare by identity. Undefined for a client of brokers. */
  readonly keys?: object | undefined
  readonly calls: PendingCalls
  readonly time: Time
  readonly entropy: Entropy
  readonly compression: RecordCompression
  /** Tells the user of a problem that no call can report. */
  warn(text: string): void
}

/** What all topics and job queues of a node or client share. It connects with the first call. */
export class KafkaLink {
  readonly keys: object | undefined
  readonly calls: PendingCalls
  readonly time: Time
  readonly entropy: Entropy
  readonly compression: RecordCompression
  readonly warn: LinkOptions['warn']
  /** Add records through `publish`, not directly, so that they keep the program alive. */
  readonly publisher: Publisher
  readonly held: HeldRecords = new HeldRecords()
  readonly schemas: RegistryClient
  readonly #route: LinkOptions['route']
  readonly #beforeClose = new Set<() => Promise<void>>()
  #client: Promise<KafkaClient> | undefined
  readonly #forks = new Map<string, KafkaClient>()
  readonly #commits = new Set<Promise<unknown>>()
  #isPublishing = false
  #isEnded = false

  constructor(options: LinkOptions) {
    this.keys = options.keys
    this.calls = options.calls
    this.time = options.time
    this.entropy = options.entropy
    this.compression = options.compression
    this.warn = options.warn
    this.#route = options.route
    const call = options.registry ?? withoutRegistry
    this.schemas = new RegistryClient({ call, time: this.time, timeoutMs, isClosed: () => this.#isEnded })
    const client = (): Promise<KafkaClient> => this.fork('records')
    this.publisher = new Publisher({ time: this.time, client, compress: this.compression.compress })
  }

  /** Adds a record, which keeps the program alive until it has an outcome. Errors: those of `Publisher.add`. */
  publish(delivery: Delivery, record: OutgoingRecord, receipt: Receipt): void {
    this.calls.assertOpen()
    this.publisher.add(delivery, record, receipt)
    if (!this.#isPublishing) void this.calls.track(this.#whilePublishing())
  }

  async #whilePublishing(): Promise<void> {
    this.#isPublishing = true
    while (!this.publisher.isIdle) await this.publisher.flush()
    this.#isPublishing = false
  }

  /** The shared client. Requests that wait for long need a fork of it. Errors: `stopped`, those of the route. */
  client(): Promise<KafkaClient> {
    this.#client ??= this.#open().catch((error: unknown) => {
      this.#client = undefined
      throw error
    })
    return this.#client
  }

  /**
   * Returns a client with its own connections for one purpose. Responses on a connection keep their order, so a topic with a full
   * backlog would delay other requests.
   */
  async fork(purpose: 'records' | 'transactions'): Promise<KafkaClient> {
    const shared = await this.client()
    if (this.#isEnded) throw closed()
    const forked = this.#forks.get(purpose) ?? shared.fork()
    this.#forks.set(purpose, forked)
    return forked
  }

  /** Registers a pending commit. `close` waits for it as long as for unsent records. */
  beforeEnd<Result>(commit: Promise<Result>): Promise<Result> {
    this.#commits.add(commit)
    return commit.finally(() => this.#commits.delete(commit))
  }

  async #open(): Promise<KafkaClient> {
    const route = this.#isEnded ? undefined : await this.#route()
    if (route === undefined || this.#isEnded) throw closed()
    return new KafkaClient({ ...route, time: this.time, clientId: 'quorate', timeoutMs })
  }

  /**
   * `stop` runs when the owner closes, while all its calls still work, and after the node has failed. It must end within seconds.
   * Returns a function that removes it.
   */
  beforeClose(stop: () => Promise<void>): () => void {
    this.#beforeClose.add(stop)
    return () => this.#beforeClose.delete(stop)
  }

  /** Stops consumers and workers, sends the records that wait, and closes all connections. Never rejects. */
  async close(): Promise<void> {
    await this.#stopAll()
    const late = Promise.withResolvers<void>()
    const timer = this.time.startTimer(flushMsMax, late.resolve)
    await Promise.race([Promise.allSettled([this.publisher.flush(), ...this.#commits]), late.promise])
    timer.cancel()
    this.end()
  }

  /** Closes all connections at once. */
  end(): void {
    this.#isEnded = true
    void this.#stopAll()
    this.publisher.end(closed())
    for (const forked of this.#forks.values()) forked.close()
    this.#client?.then(
      (client) => client.close(),
      () => undefined,
    )
  }

  async #stopAll(): Promise<void> {
    const stops = [...this.#beforeClose]
    this.#beforeClose.clear()
    await Promise.allSettled(stops.map((stop) => stop()))
  }
}

async function withoutRegistry(): Promise<never> {
  throw new QuorateError(
    'invalid-argument',
    'a client of brokers needs the option schemaRegistry for schemas',
  )
}

function closed(): QuorateError {
  return new QuorateError('stopped', 'the client was closed')
}
