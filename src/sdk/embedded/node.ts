import { type Address, randomU64 } from '../../base/io/index.ts'
import { createNodeTime } from '../../base/platform/index.ts'
import { copyBytes, type LeaseId, QuorateError } from '../../base/util/index.ts'
import type { KeyValue, RangeResult, TransactionResult, WatchEvent } from '../../etcd/mvcc/index.ts'
import {
  type Server,
  type ServerEnvironment,
  type ServerStatus,
  schemaRegistryPath,
  startServer,
  urlOf,
} from '../../server/main/index.ts'
import type {
  CallOptions,
  DeleteOptions,
  Key,
  KeyValueList,
  Lease,
  LeaseReference,
  LeaseStatus,
  ListOptions,
  PutOptions,
  ReadOptions,
  RecordTransactionInput,
  RecordTransactionResult,
  TransactionInput,
  Versions,
  WatchOptions,
} from '../api/index.ts'
import { refuseOptions } from '../api/index.ts'
import { callFields, leaseId, readFields, wholeNumber } from '../arguments/index.ts'
import type { Messaging } from '../messaging/index.ts'
import { type Coordination, createCoordination, TtlLeases } from '../recipes/index.ts'
import { Calls, stopped } from './calls.ts'
import type { Quorate, QuorateOptions } from './contract.ts'
import { copyList, copyPair, copyPairs, copyTransactionResult } from './copies.ts'
import { createEmbeddedEnvironment } from './environment.ts'
import { Holdings } from './holdings.ts'
import { localJobPort } from './job-port.ts'
import { loadChannels } from './lazy.cjs'
import { HeldLease } from './leases.ts'
import { lazyMessaging } from './messaging.ts'
import { isReadOnly, transactionOperation } from './operations.ts'
import { Requests, type WaitOptions } from './requests.ts'
import { type Settings, settingsOf } from './settings.ts'
import {
  type Reading,
  readCount,
  readDelete,
  readGet,
  readLeaseSeconds,
  readList,
  readPut,
  readWatch,
} from './store-arguments.ts'
import { createVersions } from './versions.ts'
import { openWatch, startWatch, type Watch } from './watch.ts'

/** Opens a node and resolves when it is ready. Errors: `invalid-argument`, and those of `startServer`. */
export async function openQuorate(options: QuorateOptions = {}): Promise<Quorate> {
  const settings = settingsOf(options)
  const environment = createEmbeddedEnvironment(settings.isInMemory, settings.logger)
  for (const note of settings.config.notes) environment.logger.log('warn', 'configuration-note', { note })
  const calls = new Calls()
  const closing = new AbortController()
  let node: EmbeddedNode | undefined
  const failed = (error: unknown): void => {
    node?.failed(error)
    settings.onFailed(error)
  }
  try {
    const server = await calls.track(startServer(settings.config, { failed }, environment))
    node = new EmbeddedNode(settings, environment, server, calls, closing)
    const recipes = createCoordination({
      store: node,
      grantWithDeadline: EmbeddedNode.deadlineGrantOf(node),
      time: createNodeTime(),
      backgroundTime: environment.time,
      entropy: environment.entropy,
      closing: closing.signal,
    })
    const keys = Object.assign(node, recipes)
    const channel: Quorate['channel'] = (name, given) =>
      loadChannels().openChannel({ recipes, closing: closing.signal, hosts: ownHosts(settings) }, name, given)
    return Object.assign(keys, EmbeddedNode.messagingOf(keys), { channel })
  } catch (error) {
    calls.release()
    throw error
  }
}

/** Returns the hosts at which other members reach this node, or those for clients if it does not listen for peers. */
function ownHosts({ config }: Settings): string[] {
  const urls = config.peerAddresses.length > 0 ? config.peerUrls : config.advertisedClientUrls
  return urls
    .filter((url) => url.startsWith('http'))
    .map((url) => new URL(url).hostname.replace(/^\[|\]$/g, ''))
}

class EmbeddedNode implements Omit<Quorate, keyof Coordination | keyof Messaging | 'channel'> {
  readonly versions: Versions
  readonly #settings: Settings
  readonly #environment: ServerEnvironment
  readonly #server: Server
  readonly #calls: Calls
  readonly #requests: Requests
  readonly #holdings: Holdings
  readonly #ttlLeases: TtlLeases

  constructor(
    settings: Settings,
    environment: ServerEnvironment,
    server: Server,
    calls: Calls,
    beforeClose: AbortController,
  ) {
    this.#holdings = new Holdings(calls, (id, options) => this.revokeLease(id, options), beforeClose)
    this.#ttlLeases = new TtlLeases(EmbeddedNode.deadlineGrantOf(this), environment.time)
    this.#settings = settings
    this.#environment = environment
    this.#server = server
    this.#calls = calls
    this.#requests = new Requests(settings, environment.time, server, calls)
    this.versions = createVersions({ run: server.runRedis, calls, time: environment.time })
    // This wait never succeeds. It fails when the group stops, which is before the store closes, so that reads stop in time.
    const never = (): boolean => false
    server.node.group.waitApplied(never, { timeoutMs: Infinity }).catch(() => this.failed(undefined))
  }

  static messagingOf(node: EmbeddedNode & Coordination): Messaging {
    const owner = { route: node.#server.openKafkaRoute, calls: node.#calls, time: node.#environment.time }
    const jobPort = localJobPort(node.#server.jobs, node.#requests, node.#calls)
    return lazyMessaging(
      { ...owner, keys: node, jobPort, registry: node.#server.schemaRegistry.call },
      node.#holdings,
    )
  }

  /** Returns the function that grants the leases of keys with `ttlSeconds`. It is static, so that programs do not see it. */
  static deadlineGrantOf(node: EmbeddedNode): Quorate['grantLease'] {
    return async (ttlSeconds, options) => {
      const wait = readFields('grantLease', options, callFields)
      const seconds = readLeaseSeconds(ttlSeconds, 'grantLease: ttlSeconds')
      return (await node.#grant(wait, seconds, true)).id
    }
  }

  get clientUrl(): string | undefined {
    const address = this.#server.clientAddresses[0]
    return address === undefined ? undefined : localUrl(address)
  }

  get kafkaBroker(): string | undefined {
    const address = this.#server.kafkaAddresses[0]
    return address === undefined ? undefined : localUrl(address).slice('http://'.length)
  }

  get redisUrl(): string | undefined {
    const address = this.#server.redisAddresses[0]
    return address === undefined ? undefined : localUrl(address).replace(/^http/, 'redis')
  }

  get schemaRegistryUrl(): string | undefined {
    const [own] = this.#server.schemaRegistry.addresses
    if (own !== undefined) return localUrl(own)
    return this.#settings.config.hasGateway && this.clientUrl
      ? this.clientUrl + schemaRegistryPath
      : undefined
  }

  async findRedisUrl(options?: Pick<CallOptions, 'signal'>): Promise<string> {
    const { signal } = readFields('findRedisUrl', options, { signal: callFields.signal })
    return this.#calls.run(signal, async () => {
      if (this.redisUrl !== undefined) return this.redisUrl
      const text =
        'this node has no Redis port: open it with listenRedis, such as { listenRedis: 0 } for a free one'
      throw new QuorateError('connect-failed', text)
    })
  }

  status(options?: unknown): ServerStatus {
    refuseOptions('status', options)
    this.#calls.assertOpen()
    return this.#server.status()
  }

  // ---- keys ------------------------------------------------------------------------------------------------------

  async put(key: Key, value: Key, options?: PutOptions): Promise<{ revision: number; previous?: KeyValue }> {
    const { wait, put, ttlSeconds } = readPut(key, value, options)
    if (ttlSeconds !== undefined) {
      const { previous } = put
      return this.#ttlLeases.use([ttlSeconds], wait, ([lease]) =>
        this.put(put.key, put.value, { ...wait, lease, previous }),
      )
    }
    const { revision, result } = await this.#requests.write(wait, put, 'put')
    return result.previous === undefined ? { revision } : { revision, previous: copyPair(result.previous) }
  }

  async get(key: Key, options?: ReadOptions): Promise<KeyValue | undefined> {
    const { pairs } = await this.#range(readGet(key, options))
    return pairs[0] === undefined ? undefined : copyPair(pairs[0])
  }

  async list(prefix: Key, options?: ListOptions): Promise<KeyValueList> {
    const found = await this.#range(readList(prefix, options))
    return copyList(found.pairs, found, () => this.#environment.time.yieldTurn())
  }

  async count(prefix: Key, options?: ReadOptions & { rangeEnd?: Key | undefined }): Promise<number> {
    return (await this.#range(readCount(prefix, options))).count
  }

  async delete(
    key: Key,
    options?: DeleteOptions,
  ): Promise<{ deleted: number; revision: number; previous?: readonly KeyValue[] }> {
    const { wait, deletion } = readDelete(key, options)
    const { revision, result } = await this.#requests.write(wait, deletion, 'deleteRange')
    const { deleted, previous } = result
    return deletion.previous ? { deleted, revision, previous: copyPairs(previous) } : { deleted, revision }
  }

  transaction(given: RecordTransactionInput, options?: CallOptions): Promise<RecordTransactionResult>
  transaction(given: TransactionInput, options?: CallOptions): Promise<TransactionResult>
  async transaction(
    given: TransactionInput,
    options?: CallOptions,
  ): Promise<TransactionResult | RecordTransactionResult> {
    const wait = readFields('transaction', options, callFields)
    const { transaction: operation, records } = transactionOperation(given)
    if ('records' in given) {
      const done = await this.#requests.transact(wait, operation, records)
      return { ...copyTransactionResult(done.result), records: done.records }
    }
    if (!isReadOnly(operation)) {
      return copyTransactionResult((await this.#requests.write(wait, operation, 'transaction')).result)
    }
    this.#requests.check(operation)
    const { result } = await this.#requests.read(wait, false, () =>
      this.#server.core.readTransaction(operation),
    )
    return copyTransactionResult(result)
  }

  async compact(revision: number, options?: CallOptions): Promise<void> {
    const wait = readFields('compact', options, callFields)
    await this.#requests.write(
      wait,
      { kind: 'compact', revision: wholeNumber(revision, 'compact: revision') },
      'done',
    )
  }

  async #range({ wait, serializable, range }: Reading): Promise<RangeResult & { readonly revision: number }> {
    const read = await this.#requests.read(wait, serializable, () => this.#server.core.range(range))
    return { ...read.result, revision: range.revision > 0 ? range.revision : read.revision }
  }

  // ---- leases ----------------------------------------------------------------------------------------------------

  async grantLease(ttlSeconds: number, options?: CallOptions): Promise<LeaseId> {
    const wait = readFields('grantLease', options, callFields)
    return (await this.#grant(wait, readLeaseSeconds(ttlSeconds, 'grantLease: ttlSeconds'))).id
  }

  async holdLease(ttlSeconds: number, options?: CallOptions): Promise<Lease> {
    const wait = readFields('holdLease', options, callFields)
    const { time } = this.#environment
    const requestedMs = time.monotonicMs()
    const granted = await this.#grant(wait, readLeaseSeconds(ttlSeconds, 'holdLease: ttlSeconds'))
    const renew = (timeoutMs: number): Promise<number> => this.#renew(granted.id, timeoutMs)
    const expiresOnlyHere = (): boolean => this.#server.node.group.isOnlyVoter
    return this.#holdings.lease(
      granted.id,
      (parts) => new HeldLease({ ...granted, ...parts, time, requestedMs, renew, expiresOnlyHere }),
    )
  }

  async renewLease(lease: LeaseReference, options?: CallOptions): Promise<{ ttlSeconds: number }> {
    const { signal, timeoutMs } = readFields('renewLease', options, callFields)
    const id = leaseId(lease, 'renewLease: lease')
    return { ttlSeconds: await this.#calls.run(signal, () => this.#renew(id, timeoutMs)) }
  }

  async revokeLease(lease: LeaseReference, options?: CallOptions): Promise<void> {
    const wait = readFields('revokeLease', options, callFields)
    const write = { kind: 'leaseRevoke', id: leaseId(lease, 'revokeLease: lease'), expired: false } as const
    await this.#requests.write(wait, write, 'done')
  }

  async getLease(lease: LeaseReference, options?: CallOptions): Promise<LeaseStatus | undefined> {
    const { signal, timeoutMs } = readFields('getLease', options, callFields)
    const id = leaseId(lease, 'getLease: lease')
    return this.#calls.run(signal, async () => {
      await this.#server.node.group.readBarrier({ timeoutMs })
      const remainingSeconds = await this.#requests.askAboutLease('remaining', id, timeoutMs)
      const { core, node } = this.#server
      // A large command is applied over several turns, and the keys of a lease are incomplete in between.
      while (core.isApplying) await node.group.waitApplied(() => !core.isApplying, { timeoutMs })
      const found = core.lease(id, this.#environment.time.monotonicMs())
      if (remainingSeconds === undefined || found === undefined) return undefined
      return { id, ttlSeconds: found.grantedSeconds, remainingSeconds, keys: found.keys.map(copyBytes) }
    })
  }

  async #grant(
    wait: WaitOptions,
    ttlSeconds: number,
    hasDeadline = false,
  ): Promise<{ id: LeaseId; ttlSeconds: number }> {
    // Like for other clients, the minimum is long enough to survive an election.
    const ttlSecondsMin = Math.ceil((1.5 * this.#settings.config.electionMs) / 1000)
    const id = BigInt.asUintN(62, randomU64(this.#environment.entropy)) + 1n
    const write = {
      kind: 'leaseGrant',
      id,
      ttlSeconds: Math.max(ttlSeconds, ttlSecondsMin),
      ...(hasDeadline && { hasDeadline }),
    } as const
    return (await this.#requests.write(wait, write, 'leaseGrant')).result
  }

  async #renew(id: LeaseId, timeoutMs: number): Promise<number> {
    const ttlSeconds = await this.#requests.askAboutLease('renew', id, timeoutMs)
    if (ttlSeconds === undefined) throw new QuorateError('lease-not-found', `there is no lease ${id}`)
    return ttlSeconds
  }

  // ---- watches ---------------------------------------------------------------------------------------------------

  watch(key: Key, options?: WatchOptions): AsyncIterableIterator<WatchEvent> {
    return startWatch(this.#calls, () => this.#watch(key, options))
  }

  #watch(key: Key, options: WatchOptions | undefined): Watch {
    const { interval, fromRevision, previous, signal } = readWatch(key, options)
    const request = {
      ...interval,
      startRevision: fromRevision,
      watchId: 0,
      previous,
      noPut: false,
      noDelete: false,
      progressNotify: false,
      fragment: true,
    }
    return this.#holdings.watch(signal, (ended) => openWatch(this.#server.core, request, this.#calls, ended))
  }

  // ---- stopping --------------------------------------------------------------------------------------------------

  async close(options?: unknown): Promise<void> {
    refuseOptions('close', options)
    return this.#holdings.close('this node is closed', async () => {
      this.#requests.endReads()
      await this.#calls.track(this.#server.stop())
    })
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Ends all watches and leases after a failure. Called twice: when the group stops, and with `error` after the server. */
  failed(error: unknown): void {
    if (this.#holdings.isClosing) return
    this.#requests.endReads()
    const text = 'this node has failed; the cause is in the log and was passed to onFailed'
    this.#holdings.end(text, error, stopped(text, error))
  }
}

/** A URL that works on this machine: the loopback address replaces a wildcard. */
function localUrl(address: Address): string {
  const { host } = address
  const reachable = host === '0.0.0.0' ? '127.0.0.1' : host === '::' ? '::1' : host
  return urlOf({ ...address, host: reachable })
}
