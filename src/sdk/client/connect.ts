import type { Address } from '../../base/io/index.ts'
import { createNodeEntropy, createNodeTime } from '../../base/platform/index.ts'
import { assert, QuorateError } from '../../base/util/index.ts'
import { tokenLoginName } from '../../cluster/auth/index.ts'
import { type RemoteRegistry, readRegistryUrls, registryOfMembers } from '../../schemas/client/index.ts'
import { callFields, describe, invalid, oneOf, optional, readFields } from '../arguments/index.ts'
import { Calls, createQuietTime, createVersions, Holdings, lazyMessaging } from '../embedded/index.ts'
import type { JobPort } from '../jobs/index.ts'
import type { Messaging, SaslMechanism } from '../messaging/index.ts'
import { type Client, createCoordination } from '../recipes/index.ts'
import type { BrokerRoute } from '../topics/index.ts'
import { readBrokers } from './brokers.ts'
import type { Login } from './credentials.ts'
import { type ClientTlsOptions, tlsOptionsOf } from './dial.ts'
import { type Discovery, findAddresses } from './discovery.ts'
import { readEndpoints } from './endpoints.ts'
import { loadChannels, loadMessaging } from './lazy.cjs'
import { Members } from './members.ts'
import { RemoteRedis } from './redis.ts'
import { RemoteStore } from './remote-store.ts'
import { timeAt } from './test-clocks.ts'
import { type TokenOption, TokenSource } from './token-source.ts'

export interface ClientOptions {
  /** The user and the password, if the cluster has users. */
  readonly user?: string | undefined
  readonly password?: string | undefined
  /** In place of user and password: a token of the cluster's OpenID Connect provider, or a function that gets a new one. */
  readonly token?: string | (() => string | Promise<string>) | undefined
  /** Turns TLS on, as an address with `https:` does. `true`: with the CAs that Node trusts. */
  readonly tls?: boolean | ClientTlsOptions | undefined
  /** "host:port" of Kafka brokers, for topics. Default: those that the cluster advertises. */
  readonly brokers?: string | readonly string[] | undefined
  /** How brokers get the password. Default: SCRAM-SHA-256, which does not send it. */
  readonly sasl?: SaslMechanism | undefined
  /** URLs of a schema registry. It gets only the credentials in these URLs. Default: the registry of the members. */
  readonly schemaRegistry?:
    | string
    | readonly string[]
    | { readonly url: string | readonly string[]; readonly tls?: ClientTlsOptions | undefined }
    | undefined
}

/** A client of Kafka brokers. It has no keys. */
export interface BrokerClient extends Messaging {
  /** Sends the records that wait, and stops consumers. Later calls fail with `stopped`. */
  close(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

export type Addresses = string | URL | readonly (string | URL)[]

/** Returns a client with topics only, for Kafka. */
export function connect(
  options: ClientOptions & { readonly brokers: string | readonly string[] },
): BrokerClient
/**
 * Returns a client of a Quorate cluster or of etcd. It connects with the first call. `members` are the addresses of one member or
 * of several: "host:port", "https://host:port", "unix:path". Errors: `address-invalid`, `invalid-argument`.
 */
export function connect(members: Addresses, options?: ClientOptions): Client
export function connect(members: Addresses | ClientOptions, options?: ClientOptions): Client | BrokerClient {
  if (typeof members === 'object' && members !== null && 'brokers' in members) {
    if (options !== undefined)
      throw invalid('connect: with brokers, all options belong into the first argument')
    return connectToBrokers(readOptions(members))
  }
  const settings = readOptions(options)
  const { tls, login } = settings
  const endpoints = readEndpoints(members, tls !== undefined)
  const clock = timeAt(endpoints.flatMap(({ at }) => ('host' in at ? at : [])))
  const closing = new AbortController()
  const store = new RemoteStore(new Members(endpoints, tls ?? {}), login, closing, () => redis.close())
  const recipes = createCoordination({
    store,
    grantWithDeadline: RemoteStore.deadlineGrantOf(store),
    time: createNodeTime(clock),
    backgroundTime: createQuietTime(clock),
    entropy: createNodeEntropy(),
    closing: closing.signal,
  })
  const { calls, holdings, view, jobPort } = RemoteStore.partsOf(store)
  const findBrokers = async (): Promise<readonly Address[]> =>
    settings.brokers ?? (await advertisedBrokers({ view, endpoints }))
  const route = async () => ({ ...routeOf(settings, await findBrokers()), findBrokers })
  const registry = settings.registry ?? {
    addresses: registryOfMembers(endpoints),
    login,
    tls: () => tlsOptionsOf(tls ?? {}),
  }
  const time = createQuietTime(clock)
  const redis: RemoteRedis = new RemoteRedis({ view, endpoints, login, tls: tls ?? {} })
  const redisCalls: Pick<Client, 'versions' | 'findRedisUrl'> = {
    versions: createVersions({ run: (words, signal) => redis.run(words, signal), calls, time }),
    findRedisUrl: async (given) =>
      calls.run(readFields('findRedisUrl', given, { signal: callFields.signal }).signal, () => redis.url()),
  }
  const hosts = endpoints.flatMap(({ at }) => ('host' in at ? at.host : []))
  const channel: Client['channel'] = (name, given) =>
    loadChannels().openChannel({ recipes, closing: closing.signal, hosts }, name, given)
  const keys = Object.assign(store, recipes)
  const messaging = lazyMessaging({ route, registry, calls, time, keys, jobPort }, holdings)
  return Object.assign(keys, redisCalls, { ...messaging, channel })
}

/** Returns the calls of quorate.Jobs on the connection of a client from `connect`. */
export function jobPortOf(client: Client): JobPort {
  assert(client instanceof RemoteStore, 'connect has made the client')
  return RemoteStore.partsOf(client).jobPort
}

function connectToBrokers(settings: Settings): BrokerClient {
  const { brokers, registry } = settings
  if (brokers === undefined) throw new QuorateError('address-invalid', 'connect: brokers has no address')
  const calls = new Calls()
  const holdings = new Holdings(calls, () => Promise.resolve(), new AbortController())
  const route = async () => routeOf(settings, brokers)
  const close = (): Promise<void> => holdings.close('this client is closed', () => undefined)
  return {
    ...lazyMessaging({ route, registry, calls, time: createQuietTime(timeAt(brokers)) }, holdings),
    close,
    [Symbol.asyncDispose]: close,
  }
}

/** Returns the brokers that the cluster advertises. A client with TLS refuses plaintext brokers unless it names them. */
async function advertisedBrokers(discovery: Discovery): Promise<readonly Address[]> {
  const brokers = await findAddresses('kafka', discovery)
  if (brokers.some(({ isSecure }) => isSecure) || !discovery.endpoints.some(({ isSecure }) => isSecure))
    return brokers
  const urls = brokers.map(({ url }) => url).join()
  throw invalid(`the cluster serves topics without TLS; to accept that, connect with { brokers: '${urls}' }`)
}

function routeOf({ tls, login, sasl }: Settings, brokers: readonly Address[]): BrokerRoute {
  return loadMessaging().remoteRoute({ brokers, login, sasl, tls: () => tlsOptionsOf(tls ?? {}) })
}

interface Settings {
  readonly login: Login | undefined
  readonly tls: ClientTlsOptions | undefined
  readonly brokers: readonly Address[] | undefined
  readonly sasl: SaslMechanism
  readonly registry: RemoteRegistry | undefined
}

function readOptions(options: unknown): Settings {
  const { user, password, token, tls, brokers, sasl, schemaRegistry } = readFields('connect', options, {
    user: optional(text),
    password: optional(text),
    token: optional(readToken),
    tls: readTls,
    brokers: (given) => given,
    sasl: optional(readSasl),
    schemaRegistry: optional(readRegistry),
  })
  if ((user === undefined) !== (password === undefined)) {
    throw invalid('connect: user and password are needed together')
  }
  if (token !== undefined && user !== undefined) throw invalid('connect: token replaces user and password')
  if (sasl !== undefined && user === undefined) throw invalid('connect: sasl needs a user and a password')
  return {
    login: user === undefined || password === undefined ? token : { name: user, password },
    tls,
    brokers: brokers === undefined ? undefined : readBrokers(brokers, 'connect: brokers', tls !== undefined),
    sasl: sasl ?? 'SCRAM-SHA-256',
    registry: schemaRegistry,
  }
}

function readToken(given: unknown, name: string): Login {
  if (typeof given !== 'string' && typeof given !== 'function')
    throw invalid(`${name} must be a string or a function`)
  const source = new TokenSource(given as TokenOption, createNodeTime())
  return { name: tokenLoginName, password: () => source.get() }
}

function readRegistry(given: unknown, name: string): RemoteRegistry {
  const urls = (list: unknown): string =>
    [list]
      .flat()
      .map((one) => text(one, name))
      .join()
  const isUrls = typeof given !== 'object' || Array.isArray(given)
  const { url, tls } = readFields(name, isUrls ? { url: given } : given, { url: urls, tls: readTls })
  const registry = readRegistryUrls(url, name)
  if (tls !== undefined && !registry.addresses.every(({ isSecure }) => isSecure))
    throw invalid(`${name}: tls needs URLs with https`)
  return { ...registry, tls: () => tlsOptionsOf(tls ?? {}) }
}

function readSasl(given: unknown, name: string): SaslMechanism {
  const mechanism = typeof given === 'string' ? given.toUpperCase() : given
  return oneOf(['SCRAM-SHA-256', 'SCRAM-SHA-512', 'PLAIN'])(mechanism, name)
}

function text(given: unknown, name: string): string {
  if (typeof given === 'string') return given
  throw invalid(`${name} must be a string, not ${describe(given)}`)
}

function readTls(given: unknown, name: string): ClientTlsOptions | undefined {
  if (given === undefined || given === false) return undefined
  if (given === true) return {}
  return readFields(name, given, {
    ca: certificate,
    cert: certificate,
    key: certificate,
    serverName: optional(text),
  })
}

function certificate(given: unknown, name: string): string | Uint8Array | URL | undefined {
  if (given === undefined || typeof given === 'string' || given instanceof URL || given instanceof Uint8Array)
    return given
  throw invalid(`${name} must be the path or the content of a PEM file, not ${describe(given)}`)
}
