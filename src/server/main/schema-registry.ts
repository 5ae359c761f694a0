import type { Address, NodeBudget } from '../../base/io/index.ts'
import { advertisedAs } from '../../base/io/index.ts'
import { WriteGuard } from '../../base/outages/index.ts'
import { callerOf, clientNameOf, type TlsServer } from '../../base/platform/index.ts'
import { isQuorateError, QuorateError, stackOf } from '../../base/util/index.ts'
import { createClientHandler } from '../../etcd/gateway/index.ts'
import { createGrpcServer } from '../../net/grpc-server/index.ts'
import { urlOf } from '../../replication/groups/index.ts'
import type { ServerConfig } from '../config/index.ts'
import type { HttpHandler, ServerMonitor } from '../monitor/index.ts'
import type { OpenRegistry } from '../schema-registry/index.ts'
import { kafkaAccess, type WiredNode } from '../wiring/index.ts'
import { loadRegistry } from './lazy.cjs'

/** The root of the registry on the ports for etcd clients. */
export const schemaRegistryPath = '/schema-registry'

interface NodeParts {
  readonly wired: WiredNode
  readonly monitor: ServerMonitor
  readonly budget: NodeBudget
}

/** The ways into the schema registry, which is loaded for the first request. */
export class SchemaRegistry {
  /** The registry's own listening addresses. */
  readonly addresses: Address[] = []
  readonly #config: ServerConfig
  readonly #parts: NodeParts
  #opened: Promise<OpenRegistry> | undefined
  #isStopped = false

  constructor(config: ServerConfig, parts: NodeParts) {
    this.#config = config
    this.#parts = parts
  }

  /** A request from this process. Error `stopped`. */
  readonly call: OpenRegistry['call'] = async (request, client) => (await this.#open()).call(request, client)

  /** Serves the registry below its path, and everything else with `other`. */
  before(other: HttpHandler): HttpHandler {
    if (!this.#config.hasGateway || this.#parts.wired.servesOnlyRedis) return other
    return (request, response) => {
      const { url = '' } = request
      const isOwn =
        url.startsWith(schemaRegistryPath) && /^(?:$|[/?])/.test(url.slice(schemaRegistryPath.length))
      ;(isOwn ? this.#handlerBelow(schemaRegistryPath) : other)(request, response)
    }
  }

  /** Listens at the addresses of its own, and tells the cluster. Errors: `address-in-use`, `address-invalid`. */
  async listen(tls: TlsServer | undefined): Promise<void> {
    const { schemaRegistry: wanted, browserRules } = this.#config
    if (wanted === undefined) return
    const { wired, budget } = this.#parts
    const { time, logger } = wired.platform
    const onHttp1Request = createClientHandler(browserRules, undefined, this.#handlerBelow(''))
    // A gRPC server without services is used here for its limits on connections, handshakes and unread responses.
    const server = createGrpcServer({ services: new Map(), time, logger, budget, onHttp1Request })
    for (const address of wanted.addresses) {
      try {
        const listener = await server.listen(address, address.isSecure && tls)
        wired.parts.add({ stop: () => listener.close() })
        this.addresses.push({ ...address, port: listener.address.port })
        logger.log('info', 'serving-schema-registry', { ...listener.address })
      } catch (error) {
        if (wanted.isRequired || !isQuorateError(error, 'address-in-use')) throw error
        logger.log('info', 'not-serving-schema-registry', { cause: error.message })
      }
    }
    const [first] = this.addresses
    if (first !== undefined)
      wired.cluster.gossip.tell('schemas', urlOf(advertisedAs(first, wanted.advertised)))
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    ;(await this.#opened?.catch(() => undefined))?.stop()
  }

  #handlerBelow(root: string): HttpHandler {
    return (request, response) => {
      const path = (request.url ?? '').slice(root.length)
      const guard = WriteGuard.ofCall(this.#parts.wired.platform.time, callerOf(request.socket))
      this.#open()
        .then((registry) => registry.serve(path, request, response, guard))
        .catch((error: unknown) => {
          this.#parts.wired.platform.logger.log('error', 'http-handler-failed', {
            path,
            error: stackOf(error),
          })
          response.destroy()
        })
    }
  }

  async #open(): Promise<OpenRegistry> {
    if (this.#isStopped) throw new QuorateError('stopped', 'this node has stopped')
    this.#opened ??= Promise.resolve().then(() => {
      const { wired, monitor, budget } = this.#parts
      const { catalog, config, platform } = wired
      const access = kafkaAccess(wired.access, catalog, config, platform)
      const { schemaReplies: counts } = monitor
      const replied = (status: number): void => void counts.set(status, (counts.get(status) ?? 0) + 1)
      return loadRegistry().openRegistry({ ...platform, catalog, access, budget, clientNameOf, replied })
    })
    return await this.#opened
  }
}
