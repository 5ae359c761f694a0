import { type Client, type RedisServer, WatchedKeys } from '../../redis/server/index.ts'
import type { Call } from './call.ts'
import type { ReceivedCall } from './messages.ts'

/** A client of another node at the leader, with the keys that it watches here. */
export interface ProxyClient {
  readonly client: Client
  readonly watched: WatchedKeys
}

/**
 * The limit for idle proxies. The leader does not hear when a connection closes, so it drops them all at this number. By default,
 * a node accepts fewer connections.
 */
const idleCountMax = 12_000

/** The proxies for the clients of one other process. To make one costs more than a GET or SET, so they outlast their calls. */
export class ProxyClients {
  readonly #server: Pick<RedisServer, 'loginOf' | 'proxyClient'>
  /** The proxies with a watch, by client id. `#idle` has those with neither a watch nor a call. */
  readonly #watching = new Map<number, ProxyClient>()
  readonly #idle = new Map<number, ProxyClient>()

  constructor(server: Pick<RedisServer, 'loginOf' | 'proxyClient'>) {
    this.#server = server
  }

  /** Returns a proxy with the settings that the call has brought. Call `release` when the call has ended. */
  take(call: ReceivedCall): ProxyClient {
    const proxy = this.#find(call)
    const { client } = proxy
    client.databaseNumber = call.databaseNumber
    client.version = call.version
    client.name = call.name
    client.isNoLoop = call.isNoLoop
    client.status.isNoTouch = call.isNoTouch
    client.tracksScripts = call.tracksScripts
    return proxy
  }

  #find(call: ReceivedCall): ProxyClient {
    // An internal call has all permissions and no client id of its own, so its proxy is never shared.
    if (call.isInternal) return this.#create(call)
    const { clientId, user } = call
    const kept = this.#watching.get(clientId) ?? this.#idle.get(clientId)
    this.#idle.delete(clientId)
    // A proxy has the permissions of one login, so another login gets a new proxy and loses the watches.
    if (kept !== undefined && kept.client.login.user === user) return kept
    kept?.watched.clear()
    return this.#create(call)
  }

  #create({ clientId, remote, user, isInternal }: ReceivedCall): ProxyClient {
    const client = this.#server.proxyClient(clientId, remote, this.#server.loginOf(user, isInternal))
    client.isInternal = isInternal
    return { client, watched: new WatchedKeys(client.server.turns) }
  }

  release(proxy: ProxyClient): void {
    if (proxy.client.isInternal) return
    const clientId = proxy.client.link.id
    if (isWatching(proxy)) {
      this.#watching.set(clientId, proxy)
      return
    }
    // A forwarded read that its node has answered locally meanwhile can end after a later WATCH of its client.
    if (isWatching(this.#watching.get(clientId))) return
    this.#watching.delete(clientId)
    if (this.#idle.size >= idleCountMax) this.#idle.clear()
    this.#idle.set(clientId, proxy)
  }

  unwatch(clientId: number): void {
    this.#watching.get(clientId)?.watched.clear()
    this.#watching.delete(clientId)
  }

  /** Drops all proxies, and ends their watches. */
  clear(): void {
    for (const { watched } of this.#watching.values()) watched.clear()
    this.#watching.clear()
    this.#idle.clear()
  }
}

/** Returns a received call as the call of its proxy. */
export function callOf({ client }: ProxyClient, received: ReceivedCall): Call {
  const { databaseNumber, batches, form, watchCount, user, isResumed, slotEnd, lateSinceMs } = received
  return { client, databaseNumber, batches, form, watchCount, user, isResumed, slotEnd, lateSinceMs }
}

function isWatching(proxy: ProxyClient | undefined): boolean {
  return proxy !== undefined && proxy.watched.requestCount > 0
}
