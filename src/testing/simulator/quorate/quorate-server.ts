import { sleep } from '../../../base/io/index.ts'
import { isQuorateError, QuorateError } from '../../../base/util/index.ts'
import { membersViewOf } from '../../../cluster/nodes/index.ts'
import { type Member, parseAddress } from '../../../replication/groups/index.ts'
import { budgetClusterOf, etcdServicesOf, Parts, WiredNode } from '../../../server/wiring/index.ts'
import { RedisServers } from '../clients/index.ts'
import {
  type CallTerms,
  type GossipView,
  type KeepAliveListener,
  type ListedMember,
  MoreGroups,
  PlacedServers,
  type ServerAnswer,
  type ServerKeepAliveStream,
  type ServerRequest,
  type ServerSetup,
  type ServerWatchStream,
  type SimulatedServer,
  type StartServer,
  TopicServers,
  type UnaryCall,
  type WatchListener,
} from '../cluster/index.ts'
import { EtcdClient } from './etcd-client.ts'
import { machineBudget } from './machine-budget.ts'
import { configOf, platformOf } from './quorate-setup.ts'

/** The timeout and cancellation for callers that give none. */
const defaultTerms: CallTerms = { timeoutMs: 4_000, onCancel: () => undefined }
/** How long running calls may take to end before the node stops. */
const drainMs = 200

/**
 * Runs the node of `server/wiring` on a simulated disk, network and clock. Only the transport of the etcd API is missing: a
 * client in the same process calls the services. Unlike a server, it does so before the node is ready, so that the checkers see
 * that time.
 */
export const startQuorate: StartServer = async (setup) => {
  const parts = new Parts()
  const stopped = Promise.withResolvers<unknown>()
  try {
    const { resources, world, logger } = setup
    const budget = resources && parts.add(machineBudget(() => resources, world.time, logger))
    const wired = await WiredNode.open(configOf(setup), platformOf(setup, stopped.resolve, budget), parts)
    if (budget !== undefined) await budget.start(budgetClusterOf(wired))
    return new QuorateUnderSimulation(wired, setup, { parts, stopped: stopped.promise })
  } catch (error) {
    if (!isQuorateError(error, 'stopped')) throw error
    // Like a server, it reports why the node has failed. A stop without a cause remains a violation.
    throw await Promise.race([stopped.promise, error])
  }
}

function noDownloads(): never {
  throw new QuorateError('unimplemented', 'the simulator downloads no snapshots')
}

class QuorateUnderSimulation implements SimulatedServer {
  readonly stopped: Promise<unknown>
  readonly #wired: WiredNode
  readonly #node: WiredNode['node']
  readonly #parts: Parts
  readonly #client: EtcdClient
  /** Functions that cancel the running calls. */
  readonly #calls = new Set<() => void>()
  readonly #streams = new Set<{ close(): void }>()
  #listed: { readonly index: number; readonly members: readonly ListedMember[] } | undefined
  #isStopping = false

  constructor(
    wired: WiredNode,
    setup: ServerSetup,
    { parts, stopped }: { readonly parts: Parts; readonly stopped: Promise<unknown> },
  ) {
    const { node, catalog } = wired
    const {
      groups,
      logger,
      world: { time },
    } = setup
    this.#wired = wired
    this.#node = node
    this.#parts = parts
    this.stopped = stopped
    const services = etcdServicesOf(wired, {
      openSnapshot: async () => noDownloads(),
      createSha256: noDownloads,
    })
    this.#client = new EtcdClient(services, (callback) => void time.startTimer(0, callback))
    const fail = (error: unknown): void => {
      if (!isQuorateError(error, 'stopped')) node.fail(error)
    }
    if (groups instanceof MoreGroups && groups.count > 0) {
      const name = `${setup.name} ${setup.seed}`
      groups.start(node, wired.cluster.replicas, time, name).catch(fail)
      groups.catalog.run({ group: node.group, catalog, time, logger, name }).catch(fail)
    }
    if (setup.shared instanceof RedisServers) setup.shared.areUsed = true
    if (setup.topics instanceof TopicServers) setup.topics.areUsed = true
    if (setup.placed instanceof PlacedServers) setup.placed.opened(setup.name, wired)
    this.#serve(setup).catch(fail)
  }

  async #serve({ topics, name }: ServerSetup): Promise<void> {
    await this.#wired.ready()
    if (this.#isStopping) return
    await this.#wired.serve()
    if (topics instanceof TopicServers) await topics.serve(name, this.#wired, () => this.#isStopping)
  }

  unary(call: UnaryCall, terms: CallTerms): Promise<Uint8Array> {
    return this.#client.unary(call, terms)
  }

  ledGroups(): ReturnType<NonNullable<SimulatedServer['ledGroups']>> {
    const first = { number: 0, role: 'etcd', group: this.#node.group }
    return [first, ...this.#wired.cluster.replicas.all]
      .filter(({ group }) => group.isSettledLeader)
      .map(({ number, role, group }) => ({ group: number, term: group.term, isSpread: role === 'kafka' }))
  }

  viewMembers(): GossipView {
    const { gossip, nodes } = this.#wired.cluster
    return membersViewOf(gossip, nodes)
  }

  async execute(request: ServerRequest, terms: CallTerms = defaultTerms): Promise<ServerAnswer> {
    let cancelNow = (): void => undefined
    const cancel = (): void => cancelNow()
    this.#calls.add(cancel)
    const onCancel = (act: () => void): void => {
      cancelNow = act
      terms.onCancel(act)
    }
    const call = this.#client.execute(request, { ...terms, onCancel })
    const answer = await call.finally(() => this.#calls.delete(cancel))
    const { members } = answer
    return members === undefined ? answer : { ...answer, members: members.map((one) => this.#withRole(one)) }
  }

  openWatches(listener: WatchListener): ServerWatchStream {
    const stream = this.#client.openWatches(listener)
    this.#streams.add(stream)
    return stream
  }

  openKeepAlive(listener: KeepAliveListener): ServerKeepAliveStream {
    const stream = this.#client.openKeepAlive(listener)
    this.#streams.add(stream)
    return stream
  }

  openStream(...given: Parameters<EtcdClient['openStream']>): { close(): void } {
    const stream = this.#client.openStream(...given)
    this.#streams.add(stream)
    return stream
  }

  get raft(): NonNullable<SimulatedServer['raft']> {
    return this.#node.raft
  }

  get redisRaft(): SimulatedServer['redisRaft'] {
    return this.#wired.redis?.consistent.group?.raftView
  }

  get isConvertingRedis(): boolean {
    return this.#wired.redis?.status().conversion !== undefined
  }

  status(): ReturnType<SimulatedServer['status']> {
    const { role, term, commitIndex, lastIndex } = this.#node.raft
    const { configurationIndex, lowWaterMark, durableAppliedIndex } = this.#node.marks
    const { appliedIndex, digest } = this.#wired.core
    // A new member starts with the members it was configured with, which are newer than its applied state.
    const members = configurationIndex === 0 ? undefined : this.#listedAt(configurationIndex)
    const isLeader = role === 'leader'
    const hasState = configurationIndex > 0 && appliedIndex > 0
    const marks = hasState ? { logBegin: lowWaterMark, durablyApplied: durableAppliedIndex } : undefined
    const chain = { commitChain: undefined }
    const { queues } = this.#node
    return { isLeader, term, commitIndex, appliedIndex, lastIndex, digest, ...chain, members, marks, queues }
  }

  /** Stops like the real server: streams end, calls get a short time to finish, then the node stops. */
  async stop(): Promise<void> {
    const { time } = this.#wired.platform
    this.#isStopping = true
    for (const stream of this.#streams) stream.close()
    const deadlineMs = time.monotonicMs() + drainMs
    while (this.#calls.size > 0 && time.monotonicMs() < deadlineMs) await sleep(time, 10)
    for (const cancel of this.#calls) cancel()
    await sleep(time, 10)
    await this.#parts.stop()
  }

  /** Members of the configuration at this index. They are cached, because the simulation asks for the status very often. */
  #listedAt(index: number): readonly ListedMember[] {
    if (this.#listed?.index !== index) {
      this.#listed = { index, members: this.#node.group.members().map(memberOf) }
    }
    return this.#listed.members
  }

  /** Adds the current role. The etcd API shows a future voter as a voter from the start, but the operator must know. */
  #withRole(shown: ListedMember): ListedMember {
    const member = this.#node.group.members().find(({ id }) => id === shown.id)
    return member === undefined ? shown : { ...shown, ...rolesOf(member) }
  }
}

function memberOf(member: Member): ListedMember {
  const { id, name, peerUrls } = member
  const { host, port } = parseAddress(peerUrls[0] ?? '')
  return { id, host, port, ...rolesOf(member), isPublished: name !== '' }
}

function rolesOf({
  isLearner,
  promoteWhenReady,
}: Member): Pick<ListedMember, 'isLearner' | 'isBecomingVoter'> {
  return { isLearner, isBecomingVoter: promoteWhenReady }
}
