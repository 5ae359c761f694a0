import { type Logger, sleep, type Time } from '../../base/io/index.ts'
import { isQuorateError, present, QuorateError, SeededRandom } from '../../base/util/index.ts'
import { NodeRpc } from '../../cluster/rpc/index.ts'
import {
  type Applied,
  type ConsistentCore,
  createConsistentCore,
  decodeCommand,
  defaultRangeCacheLimits,
  defaultWatchLimits,
} from '../../etcd/mvcc/index.ts'
import {
  catalogOf,
  createEtcdServices,
  defaultEtcdOptions,
  type MaintenanceHooks,
} from '../../etcd/server/index.ts'
import { drain } from '../../redis-leaderless/service/index.ts'
import {
  defaultGroupLimits,
  type Member,
  openNode,
  parseAddress,
  type QuorateNode,
} from '../../replication/groups/index.ts'
import {
  createMemoryBackend,
  createStore,
  type MemoryBackend,
  type StoreReader,
} from '../../replication/tables/index.ts'
import { EtcdClient } from './etcd-client.ts'
import { urlOf } from './messages.ts'
import { MoreGroups } from './more-groups.ts'
import { SharedServers } from './redis-servers.ts'
import type {
  CallTerms,
  KeepAliveListener,
  ListedMember,
  ServerAnswer,
  ServerKeepAliveStream,
  ServerRequest,
  ServerSetup,
  ServerWatchStream,
  SimulatedServer,
  StartServer,
  WatchListener,
} from './server-interface.ts'
import { type RunningTopics, TopicServers } from './topic-servers.ts'

/**
 * Runs the real node in the simulator: the production modules from the etcd services down, on a simulated disk, network and
 * clock. Only the transport is missing. An API client in the same process calls the services.
 */

/** Terms for callers that give none. */
const defaultTerms: CallTerms = { timeoutMs: 4_000, onCancel: () => undefined }
/** Small enough that some writes are too large, and that a watch that catches up receives fragments. */
const requestBytesMax = 8_192
const progressNotifyIntervalMs = 300
const leaseTtlSecondsMin = 1
/** With these limits a client that pauses falls behind at once. Its missed revisions may be compacted before it reads again. */
const tightWatchLimits = { tailBytesMax: 2_048, pendingRevisionsMax: 4, watchersPerStreamMax: 1_000 }
/** With these limits, small ranges leave cached chunks of two keys. */
const tightRangeCacheLimits = { bytesMax: 16_384, chunkWork: 18, rangeWorkMin: 0 }

/** How long running calls may take to end before the node stops. */
const drainMs = 200

/** The state store of each data directory. It outlives the processes that use it. */
const stores = new WeakMap<object, MachineStore>()

export const startQuorate: StartServer = (setup) => {
  const store = stores.get(setup.data) ?? new MachineStore(setup.seed)
  stores.set(setup.data, store)
  return start(setup, store)
}

/**
 * The durable state store of a data directory, for tests that corrupt it. Reads return the stored bytes themselves: a caller
 * that changes them changes the store without the knowledge of the program.
 */
export function storeOf(data: ServerSetup['data']): StoreReader {
  return present(stores.get(data)?.backend, 'a program has run with this data directory')
}

/** The state store of one machine. It loses data in a power cut as the disk does, and its commits take as long. */
class MachineStore {
  readonly #random: SeededRandom
  #world: ServerSetup['world'] | undefined
  #backend: MemoryBackend | undefined
  /** The error of the last commit; undefined if it succeeded. */
  #failure: QuorateError | undefined

  constructor(seed: number) {
    this.#random = new SeededRandom(seed)
  }

  get backend(): MemoryBackend | undefined {
    return this.#backend
  }

  /** Opens the store. A new data directory gets an empty one, because removing a directory removes its store. */
  async open(world: ServerSetup['world'], directory: string): Promise<MemoryBackend> {
    const { disk } = world
    if (!(await disk.exists(directory))) {
      this.#backend?.crash()
      this.#backend = undefined
      await disk.makeDirectory(directory)
    }
    this.#world = world
    const schedule = async (finish: () => void): Promise<void> => {
      // A commit syncs a file, so it fails, waits or hangs with the disk.
      const { disk, time } = present(this.#world, 'the store was opened')
      await sleep(time, this.#random.between(1, 20))
      this.#failure = await disk.syncDirectory(directory).then(() => undefined, failureOf)
      finish()
    }
    const options = { schedule, random: this.#random.fork(), fault: () => this.#failure }
    this.#backend = this.#backend?.crash() ?? createMemoryBackend(options)
    return this.#backend
  }
}

function failureOf(error: unknown): QuorateError {
  if (!isQuorateError(error)) throw error
  return error
}

async function start(setup: ServerSetup, store: MachineStore): Promise<SimulatedServer> {
  const { world, tuning, members, name, self } = setup
  let core: ConsistentCore | undefined
  let failed: (error: unknown) => void = () => undefined
  const stopped = new Promise<unknown>((resolve) => {
    failed = resolve
  })
  const node = await openNode<Applied>({
    ...world,
    logger: setup.logger,
    dataDirectory: setup.dataDirectory,
    name,
    peerUrls: [urlOf(self)],
    clientUrls: [],
    listenPeerAddresses: [{ host: self.host, port: self.port }],
    initialCluster: members.map((member) => ({ name: member.name, peerUrls: [urlOf(member)] })),
    initialToken: 'simulation',
    initialState: setup.isJoining ? 'existing' : 'new',
    forceNewCluster: setup.isForced,
    dialAddresses: new Map(),
    limits: {
      ...defaultGroupLimits,
      tickMs: tuning.heartbeatMs,
      electionTicks: Math.max(2, Math.round(tuning.electionMs / tuning.heartbeatMs)),
      appendBytesMax: tuning.appendBytesMax,
      inflightMax: tuning.inflightMax,
      windowBytesMax: tuning.windowBytesMax,
      snapshotCount: tuning.snapshotEntries,
      snapshotLogBytesMin: 0,
      // Small values of `snapshotEntries` must take effect, although a snapshot may then be large beside the log.
      snapshotLogShare: tuning.snapshotEntries > 20 ? 1 : 1 / 8,
      flushOperations: tuning.flushOperations,
      flushIntervalMs: tuning.flushIntervalMs,
      updateQueueMax: tuning.queueMax,
      waitingMax: tuning.queueMax,
      readersMax: tuning.queueMax,
      // A smaller inbox might never hold one message of each peer.
      inboxMax: Math.max(16, tuning.queueMax),
      questionsMax: tuning.queueMax,
      uncommittedBytesMax: tuning.uncommittedBytesMax,
    },
    segmentBytesMax: tuning.segmentBytesMax,
    openBackend: (directory) => store.open(world, directory),
    createMachine: (backend) => {
      const { leaseCheckpointMs } = tuning
      core = createConsistentCore({
        store: createStore(backend),
        leaseTtlSecondsMin,
        leaseCheckpointMs,
        watchLimits: setup.seed % 2 === 0 ? defaultWatchLimits : tightWatchLimits,
        rangeCacheLimits: setup.seed % 3 === 0 ? defaultRangeCacheLimits : tightRangeCacheLimits,
      })
      logLeaseCommands(core, setup.logger)
      return setup.version === core.commandVersion ? core : buildOf(core, setup.version)
    },
    failed: (error) => failed(error),
  })
  if (core === undefined) throw new QuorateError('stopped', 'the node was opened without a state machine')
  const catalog = catalogOf(node.group, core, world.time)
  if (setup.groups instanceof MoreGroups && setup.groups.count > 0) {
    const { groups, logger } = setup
    const { time } = world
    const writer = `${name} ${setup.seed}`
    const fail = (error: unknown): void => {
      if (!isQuorateError(error, 'stopped')) node.fail(error)
    }
    // In the background: group 0 serves already, and the checkers must see it.
    groups.start(node, time, writer).catch(fail)
    groups.catalog.run({ group: node.group, catalog, time, logger, name: writer }).catch(fail)
  }
  const topics = setup.topics instanceof TopicServers ? setup.topics.start(node, catalog, setup) : undefined
  const rpc = new NodeRpc(node.group)
  const redis =
    setup.shared instanceof SharedServers ? setup.shared.start({ node, catalog, rpc }, setup) : undefined
  return new QuorateUnderSimulation(node, core, setup, { stopped, rpc, topics, redis })
}

/** Logs the commands that the leader proposes for leases. They have no client that could record them. */
function logLeaseCommands({ leaderTasks }: ConsistentCore, logger: Logger): void {
  const tick = leaderTasks.tick.bind(leaderTasks)
  leaderTasks.tick = (nowMs) => {
    const commands = tick(nowMs)
    for (const command of commands) {
      const { kind } = decodeCommand(command).write
      logger.log('debug', kind === 'leaseCheckpoint' ? 'lease-checkpoint' : 'lease-expired')
    }
    return commands
  }
}

/** Imitates another build: the same rules, but another command version. It stops at a command that is newer. */
function buildOf(core: ConsistentCore, commandVersion: number): ConsistentCore {
  const apply: ConsistentCore['apply'] = (entry) => {
    const needed = core.clusterVersionFor(entry.command)
    if (needed <= commandVersion) return core.apply(entry)
    const text = `a command of version ${needed} reached a build that knows ${commandVersion}`
    throw new QuorateError('format-unsupported', text)
  }
  return new Proxy(core, {
    get: (target, key) => {
      if (key === 'commandVersion') return commandVersion
      if (key === 'apply') return apply
      const value: unknown = Reflect.get(target, key)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}

interface RunningParts {
  readonly stopped: Promise<unknown>
  readonly rpc: NodeRpc
  readonly topics: RunningTopics | undefined
  readonly redis: { stop(): Promise<void> } | undefined
}

class QuorateUnderSimulation implements SimulatedServer {
  readonly stopped: Promise<unknown>
  readonly #node: QuorateNode<Applied>
  readonly #core: ConsistentCore
  readonly #client: EtcdClient
  readonly #time: Time
  readonly #topics: RunningTopics | undefined
  readonly #redis: RunningParts['redis']
  /** Functions that cancel the running calls. */
  readonly #calls = new Set<() => void>()
  readonly #streams = new Set<{ close(): void }>()
  #listed: { readonly index: number; readonly members: readonly ListedMember[] } | undefined

  constructor(
    node: QuorateNode<Applied>,
    core: ConsistentCore,
    { world, tuning }: ServerSetup,
    { stopped, rpc, topics, redis }: RunningParts,
  ) {
    this.#topics = topics
    this.#redis = redis
    const { time, entropy } = world
    this.#node = node
    this.#core = core
    this.#time = time
    this.stopped = stopped
    const services = createEtcdServices({
      group: node.group,
      core,
      time,
      entropy,
      rpc,
      maintenance: maintenanceOf(node, core),
      ...(topics && { transact: topics.transact }),
      ...(redis && { drain: (id) => drain(rpc, id) }),
      options: {
        ...defaultEtcdOptions,
        requestBytesMax,
        electionTimeoutMs: tuning.electionMs,
        progressNotifyIntervalMs,
      },
    })
    this.#client = new EtcdClient(services, (callback) => laterIn(time, callback))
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

  get raft(): NonNullable<SimulatedServer['raft']> {
    return this.#node.raft
  }

  status(): ReturnType<SimulatedServer['status']> {
    const { role, term, commitIndex, lastIndex } = this.#node.raft
    const { configurationIndex, lowWaterMark, durableAppliedIndex } = this.#node.marks
    const { appliedIndex, digest } = this.#core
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
    for (const stream of this.#streams) stream.close()
    const deadlineMs = this.#time.monotonicMs() + drainMs
    while (this.#calls.size > 0 && this.#time.monotonicMs() < deadlineMs) await sleep(this.#time, 10)
    for (const cancel of this.#calls) cancel()
    await sleep(this.#time, 10)
    await this.#topics?.stop()
    await this.#redis?.stop()
    await this.#node.stop()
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

function maintenanceOf(node: QuorateNode<Applied>, core: ConsistentCore): MaintenanceHooks {
  return {
    sizes: () => ({ total: 0, inUse: 0, quota: 0 }),
    alarms: () => [],
    defragment: () => undefined,
    compacted: (timeoutMs) =>
      node.group.waitApplied(() => core.compactionFinishedRevision >= core.compactRevision, { timeoutMs }),
    openSnapshot: () =>
      Promise.reject(new QuorateError('unimplemented', 'the simulator downloads no snapshots')),
    createSha256: () => {
      throw new QuorateError('unimplemented', 'the simulator downloads no snapshots')
    },
  }
}

function laterIn(time: Time, callback: () => void): void {
  time.startTimer(0, callback)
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
