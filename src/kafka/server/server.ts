import {
  type Address,
  type Entropy,
  type Listener,
  type Logger,
  type Network,
  type NodeBudget,
  type Time,
  unlimitedBudget,
} from '../../base/io/index.ts'
import { concatBytes, QuorateError } from '../../base/util/index.ts'
import type { Broker } from '../broker/index.ts'
import {
  apiKeys,
  elementsPerSlice,
  errorCodes,
  KafkaReader,
  KafkaWriter,
  type RequestHeader,
  readRequestHeader,
  writeResponseHeader,
} from '../codec/index.ts'
import type { RecordCompression } from '../compression/index.ts'
import { currentPermissions, isUnauthenticated, type KafkaAccess } from './access/index.ts'
import { ConnectionServer, type Exchange, FetchMemory, type ResponseBytes } from './connections/index.ts'
import { GroupHost } from './groups/index.ts'
import {
  type Call,
  loginApis,
  type Served,
  type Services,
  servedApis,
  serveRaw,
  unknownApiVersions,
} from './handlers/index.ts'
import { BacklogGate, ClientQuotas } from './quotas/index.ts'
import {
  countOne,
  createCounts,
  defaultKafkaLimits,
  type KafkaCounts,
  type KafkaLimits,
} from './requests/index.ts'
import { type BrokerSettings, defaultBrokerSettings } from './settings/index.ts'
import { type MeasuredShares, ShareHost } from './shares/index.ts'

export interface KafkaServerOptions {
  readonly broker: Broker
  readonly network: Network
  readonly time: Time
  readonly entropy: Entropy
  readonly logger: Logger
  readonly limits?: Partial<KafkaLimits>
  /** The memory and disk budget of the node. Default: no limit. */
  readonly budget?: NodeBudget | undefined
  readonly isCutOff?: Services['isCutOff']
  /** Default: those of Kafka. */
  readonly settings?: BrokerSettings | undefined
  /** Needed to copy dead letters of share groups whose records are compressed. */
  readonly borrow?: RecordCompression['borrow']
  /** Undefined: there are no users. */
  readonly access?: KafkaAccess | undefined
}

export interface KafkaServer {
  readonly counts: Readonly<KafkaCounts>
  /** The share groups in the partitions that this node leads. */
  measureShares(): Promise<MeasuredShares>
  /**
   * Accepts clients at an address; it can be called for several. With `isLoginRequired`, clients there must authenticate, even
   * while there is no access control. `network` replaces that of the options. Errors: `address-in-use`, `address-invalid`.
   */
  listen(address: Address, isLoginRequired?: boolean, network?: Network): Promise<Listener>
  /** Responds to the requests that have arrived, and closes all connections. */
  stop(): Promise<void>
}

/** Serves the topics and consumer groups of `broker` to Kafka clients. */
export function createKafkaServer(options: KafkaServerOptions): KafkaServer {
  const { broker, network, time, entropy, logger, access, settings = defaultBrokerSettings } = options
  const limits = { ...defaultKafkaLimits, ...options.limits }
  const { budget = unlimitedBudget } = options
  const counts = createCounts()
  const groups = new GroupHost({ broker, time, logger, entropy, budget })
  const shares = new ShareHost(options)
  const reportBug = (error: unknown): void => {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error)
    logger.log('error', 'kafka-handler-failed', { error: text })
  }
  const quotas = new ClientQuotas(broker, time)
  const backlogs = new BacklogGate()
  const services = {
    broker,
    time,
    entropy,
    access,
    limits,
    budget,
    isCutOff: options.isCutOff,
    fetchMemory: new FetchMemory(budget),
    settings,
    groups,
    shares,
    quotas,
    backlogs,
    reportBug,
  }
  const requests = new RequestServer(services, counts)
  const serve = (request: Uint8Array, exchange: Exchange): Promise<ResponseBytes> =>
    requests.serve(request, exchange)
  const admit = (remote: string): number => quotas.connect(remote)
  const connections = new ConnectionServer({
    network,
    time,
    logger,
    limits,
    budget,
    counts,
    admit,
    serve,
    isUnauthenticated: (session, remote) => isUnauthenticated({ access, session, remote }),
  })
  return {
    counts,
    measureShares: () => shares.measures.read(),
    listen: (address, isLoginRequired, other) => connections.listen(address, isLoginRequired, other),
    async stop() {
      groups.stop()
      await connections.stop()
      shares.stop()
    },
  }
}

/**
 * A request of this size starts in a bulk turn, of which the node runs one at a time, however many connections send them. Produce
 * is exempt, because it is large only by its batches.
 */
const largeRequestBytesMin = 64 * 1024

/** Finds the handler of a request, and writes its response. */
class RequestServer {
  readonly #services: Services
  readonly #counts: KafkaCounts
  readonly #writer = new KafkaWriter()

  constructor(services: Services, counts: KafkaCounts) {
    this.#services = services
    this.#counts = counts
  }

  /**
   * Returns the response to a request. Error: `frame-malformed` if it cannot be answered; the client must then lose its
   * connection, as in Kafka.
   */
  async serve(request: Uint8Array, exchange: Exchange): Promise<ResponseBytes> {
    const { access, time } = this.#services
    const { session, remote } = exchange
    if (session.isRaw) return rawFrame(await serveRaw({ access, session }, request))
    const reader = new KafkaReader(request)
    const header = readRequestHeader(reader)
    const { apiKey, apiVersion, clientId = '' } = header
    const api = servedApis.get(apiKey)
    if (api === undefined) throw unservable(header, `API ${apiKey}, which is not served`)
    countOne(this.#counts.requests, api.name)
    const isServed = apiVersion >= api.versionMin && apiVersion <= api.versionMax
    if (!isServed && apiKey !== apiKeys.apiVersions) {
      const served = `${api.versionMin} to ${api.versionMax}`
      throw unservable(header, `${api.name} in version ${apiVersion}, but the versions ${served} are served`)
    }
    const isLarge = request.length >= largeRequestBytesMin && apiKey !== apiKeys.produce
    if (isLarge) await time.yieldBulkTurn()
    const problem = loginApis.has(apiKey) ? undefined : session.problem(access)
    if (problem !== undefined) throw unservable(header, `${api.name}, but ${problem}`)
    const permissions = currentPermissions({ access, session, remote })
    const call: Call = { ...this.#services, ...exchange, version: apiVersion, clientId, permissions }
    const served = isServed ? await api.serve(call, reader) : unknownApiVersions
    if (served === undefined) return undefined
    for (const slices = this.#write(header, served); ; await time.yieldBulkTurn()) {
      const slice = slices.next()
      if (slice.done === true) return slice.value
    }
  }

  /** Counts the errors in a response and encodes it. It yields between the slices of a long one. */
  *#write(header: RequestHeader, { response, write }: Served): Generator<void, ResponseBytes, void> {
    const structs = [response]
    for (let count = 1, struct = structs.pop(); struct !== undefined; struct = structs.pop()) {
      this.#countErrors(struct, structs)
      if (count++ % elementsPerSlice === 0) yield
    }
    const frame = yield* this.#writer.writeInSlices(() => {
      writeResponseHeader(this.#writer, header)
      write(this.#writer)
    })
    return frame.parts
  }

  /** Counts the field `errorCode` of a struct, and adds the structs in its arrays to `inner`. */
  #countErrors(struct: object, inner: object[]): void {
    for (const field in struct) {
      const value = struct[field as keyof object] as unknown
      if (field === 'errorCode' && value !== errorCodes.none) countOne(this.#counts.errors, Number(value))
      if (!Array.isArray(value)) continue
      for (const element of value) {
        if (typeof element !== 'object' || element === null || element instanceof Uint8Array) break
        inner.push(element)
      }
    }
  }
}

function rawFrame(message: Uint8Array): ResponseBytes {
  const size = new Uint8Array(4)
  new DataView(size.buffer).setInt32(0, message.length)
  return [concatBytes([size, message])]
}

function unservable({ clientId = '' }: RequestHeader, what: string): QuorateError {
  return new QuorateError('frame-malformed', `the client "${clientId}" asked for ${what}`)
}
