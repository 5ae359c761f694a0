import type { LogFields, LogLevel, Maybe } from '../../../base/io/index.ts'
import { assert, isQuorateError, present, type SeededRandom } from '../../../base/util/index.ts'
import { clusterVersionMax } from '../../../etcd/mvcc/index.ts'
import { clusterVersionMin } from '../../../replication/groups/index.ts'
import type { RaftView } from '../../../replication/raft/index.ts'
import type { Violation } from '../checkers/index.ts'
import { RedisServers } from '../clients/index.ts'
import { type Scheduler, SimulatedMachine, SimulatedNetwork, type StrayKind } from '../environment/index.ts'
import { ClusterChecker } from './check-cluster.ts'
import {
  type ClusterNode,
  isInCore,
  newMembership,
  peerPort,
  runsOtherCluster,
  type ServerLife,
} from './cluster-node.ts'
import type { Journal } from './journal.ts'
import { maybeChanceOf } from './maybe-chances.ts'
import { MoreGroups } from './more-groups.ts'
import { hasClockFaults, type SimulationOptions, withoutConflicts } from './options.ts'
import { PlacedServers } from './placed-servers.ts'
import type { MachineResources, ServerMember, StartServer } from './server-interface.ts'
import { damageEvents, TopicServers, topicFiles } from './topic-servers.ts'

/** Extra machines for members that join later. */
const spareMachines = 2
/** Error codes of a server that found its files damaged. */
const damageCodes = ['data-damaged', 'data-wrong-cluster', 'format-unsupported'] as const
/** Interval at which every running server is asked for its status, whether its raft state changed or not. */
const observeEveryMs = 100
/** The same interval for servers without a `raft` view, which cannot show when they change. */
const observeBlindEveryMs = 10
/** A server that has not stopped in order after this time is killed. */
const stopTimeoutMs = 3_000

/** The machines, the servers on them, and everything that the nemesis and the operator can do to them. */
export class SimulatedCluster {
  readonly nodes: readonly ClusterNode[]
  readonly network: SimulatedNetwork
  readonly checker: ClusterChecker
  readonly violations: Violation[] = []
  readonly groups: MoreGroups
  /** Undefined if this run has no topic. */
  readonly topics: TopicServers | undefined
  /** Undefined if this run has no clients of Redis. */
  readonly shared: RedisServers | undefined
  /** Undefined if this run has no data nodes. */
  readonly placed: PlacedServers | undefined
  /** By the name of the machine. Undefined if the servers of this run have no budgets. */
  readonly resources: ReadonlyMap<string, MachineResources> | undefined
  /** How often each mark was reached: log events of the servers, and rare states that the clients met. */
  readonly marks: Map<string, number> = new Map()
  /** Nodes that were left out in a way that gossip must notice. */
  readonly unreachable: Set<ClusterNode> = new Set()
  /** When a server last became the leader. */
  lastElectedAt = 0
  /** The nodes that have started from an old copy. After a restart, they vote only with a leader or with all others up. */
  readonly oldCopies: Set<ClusterNode> = new Set()
  /** Called after an event for each node whose raft state it changed: that of the Redis group if it runs, or of group 0. */
  readonly onMoved: Set<(node: ClusterNode, raft: RaftView) => void> = new Set()
  readonly scheduler: Scheduler
  readonly options: SimulationOptions
  readonly #journal: Journal | undefined
  readonly #random: SeededRandom
  readonly #startServer: StartServer
  #isHealed = false
  /** The leader at the time when the current joint configuration was seen. */
  #jointLeader: string | undefined
  readonly #firstVersion: number
  #isUpgrading = false

  constructor(setup: {
    scheduler: Scheduler
    random: SeededRandom
    options: SimulationOptions
    startServer: StartServer
    /** Records the events of the run for its story. */
    journal?: Journal | undefined
  }) {
    const { scheduler, random } = setup
    const options = withoutConflicts(setup.options)
    this.scheduler = scheduler
    this.#random = random.fork()
    this.options = options
    this.checker = new ClusterChecker(options.tuning.inflightMax)
    this.groups = new MoreGroups(options.partitions ? 0 : (options.groups ?? 0), () => scheduler.now)
    this.topics = options.partitions ? new TopicServers(options.partitions) : undefined
    this.shared =
      options.redisClients || options.servesRedis
        ? new RedisServers(scheduler, options.redisCopies, options.redisMode ? undefined : 'always-writable')
        : undefined
    this.placed = options.dataNodes ? new PlacedServers() : undefined
    this.#startServer = setup.startServer
    this.#journal = setup.journal
    this.network = new SimulatedNetwork({ scheduler, random: random.fork() })
    this.network.setDelay({ least: options.networkDelayMs / 5, typical: options.networkDelayMs })
    const names = Array.from({ length: options.nodes }, (_, i) => `n${i + 1}`)
    const members = names.map((name) => ({ name, host: name, port: peerPort }))
    const spares = options.members ? spareMachines : options.dataNodes || (options.dataMembers ?? 0)
    const version = options.faults.includes('upgrade') ? clusterVersionMin : clusterVersionMax
    this.#firstVersion = version
    this.nodes = Array.from({ length: options.nodes + spares }, (_, i) => {
      const name = `n${i + 1}`
      const machine = new SimulatedMachine({
        name,
        scheduler,
        network: this.network,
        random: random.fork(),
        maybe: this.#maybe(random.fork()),
      })
      this.shared?.correct(machine.clock)
      const membership =
        i < options.nodes ? newMembership({ memberId: 0n, members, isJoining: false }) : undefined
      const whole = { isDamaged: false, isLost: false, isLeftOut: false }
      return { name, machine, life: undefined, ...whole, version, lives: 0, membership }
    })
    this.resources = options.degradedNodes
      ? new Map(this.nodes.map(({ name }) => [name, { memoryShare: 0, freeReserves: 10 }]))
      : undefined
    this.#observeAll()
    scheduler.afterEach(() => this.#checkMoved())
  }

  startAll(): void {
    for (const node of this.nodes) this.restart(node)
  }

  start(node: ClusterNode): void {
    assert(node.life === undefined, `${node.name} is not running`)
    const membership = present(node.membership, `${node.name} is a member`)
    const world = node.machine.boot()
    const life: ServerLife = {
      node,
      number: ++node.lives,
      server: undefined,
      raft: undefined,
      isOver: false,
      onOver: new Set(),
    }
    node.life = life
    this.#record(false, `${node.name} starts (life ${life.number})`)
    const setup = {
      name: node.name,
      self: { name: node.name, host: node.name, port: membership.port },
      members: membership.members,
      isJoining: membership.isJoining,
      isOutsideCore: membership.isOutsideCore,
      isForced: membership.isForced,
      dataDirectory: '/data',
      data: membership.data,
      version: node.version,
      world,
      tuning: this.options.tuning,
      logger: {
        log: (level: LogLevel, event: string, fields?: LogFields) => {
          this.mark(event)
          this.#markDetails(event, fields)
          if (event === 'member-published') membership.isPublished = true
          if (typeof fields?.group === 'number') this.placed?.stepped(event, fields.group)
          if (damageEvents.includes(event) && !node.isDamaged) this.#foundDamage(node, fields)
          this.#journal?.logged(this.scheduler.now, node.name, level, event, fields)
        },
      },
      seed: this.#random.nextU32(),
      // Another cluster has groups of its own.
      groups: runsOtherCluster(node) ? new MoreGroups(0, () => 0) : this.groups,
      topics: runsOtherCluster(node) ? undefined : this.topics,
      shared: runsOtherCluster(node) ? undefined : this.shared,
      placed: this.placed,
      resources: this.resources?.get(node.name),
      showRaft: (raft: RaftView) => {
        life.raft = raft
      },
    }
    this.#startServer(setup).then(
      (server) => {
        if (life.isOver) return
        life.server = server
        life.raft = server.raft
        server.stopped.then(
          (reason) => this.#stoppedItself(life, reason),
          (reason) => this.#stoppedItself(life, reason),
        )
      },
      (reason) => this.#stoppedItself(life, reason),
    )
  }

  /** Members of the core that must serve once the cluster is healed. */
  get healableNodes(): readonly ClusterNode[] {
    return this.nodes.filter(
      (node) => !node.isLost && !node.isLeftOut && node.membership?.isOutsideCore === false,
    )
  }

  /** Whether a member stays away after the faults. */
  get hasAbsentMember(): boolean {
    return this.nodes.some(
      ({ membership, isLost, isLeftOut }) => membership !== undefined && (isLost || isLeftOut),
    )
  }

  get dataMembers(): readonly ClusterNode[] {
    return this.nodes.filter(({ membership }) => membership?.isOutsideCore === true)
  }

  /** Starts a newly added member on this machine, with an empty disk. A server that ran here before is removed. */
  join(node: ClusterNode, memberId: bigint, members: readonly ServerMember[], isOutsideCore = false): void {
    this.retire(node)
    node.machine.wipe()
    node.isDamaged = false
    node.isLost = false
    // A new member must understand the cluster version, which may be that of the newest build.
    node.version = Math.max(...this.nodes.map(({ version }) => version))
    node.membership = { ...newMembership({ memberId, members, isJoining: true }), isOutsideCore }
    this.start(node)
  }

  /** Ends the server. Its machine belongs to no member afterwards. */
  retire(node: ClusterNode): void {
    this.kill(node)
    node.membership = undefined
  }

  /**
   * Loses a majority for good. `survivor` has all committed entries; it restarts and forces a new cluster. The `others` are a
   * minority with intact disks. The caller restarts them later, and the survivor must reject them.
   */
  loseMajority(survivor: ClusterNode, others: readonly ClusterNode[]): void {
    for (const node of this.nodes) {
      if (node.membership === undefined || node === survivor) continue
      this.crash(node)
      if (others.includes(node)) node.membership.isRemoved = true
      else this.retire(node)
    }
    this.crash(survivor)
    present(survivor.membership, 'it is a member').isForced = true
    this.groups.forced(others.map(({ membership }) => membership?.memberId))
    this.#record(true, `a majority is lost, ${survivor.name} continues alone`)
    this.start(survivor)
  }

  /** Loses the member's disk with all data. The member does not restart by itself: the operator decides about it. */
  wipe(node: ClusterNode): void {
    const membership = present(node.membership, `${node.name} is a member`)
    this.crash(node)
    node.machine.wipe()
    membership.data = {}
    membership.wipe = 'wiped'
    // A start that forces a new cluster needs existing data and would fail.
    membership.isForced = false
    this.mark('disk-wiped')
    this.#record(true, `wipe ${node.name}`)
  }

  /**
   * Whether the files of this node may be damaged. Everything acknowledged must then still be on a majority of intact disks.
   * All others must run, because an absent one may have the only other copy of the entries in a damaged tail
   * (docs/internals/design/storage.md). Runs with always-writable Redis data allow no damage: its newest writes are only in the
   * files of one member.
   */
  mayDamage(node: ClusterNode): boolean {
    const members = this.nodes.filter(({ membership }) => membership !== undefined)
    const others = members.filter((other) => other !== node)
    const areWhole = others.every(({ isDamaged, membership }) => !isDamaged && membership?.wipe === 'none')
    const arePresent = others.every(({ life, machine }) => life?.server !== undefined && !machine.isPaused)
    const coreCount = members.filter(({ membership }) => membership?.isOutsideCore !== true).length
    const areFilesSpared = coreCount < 3 || (this.shared !== undefined && !this.options.consistentRedis)
    // The operator replaces only members of group 0.
    if (node.membership?.isOutsideCore === true) return false
    if (this.oldCopies.size > 0 && !this.canElectWithout([node])) return false
    return !areFilesSpared && node.membership?.wipe === 'none' && areWhole && arePresent
  }

  /** Whether the other nodes have a majority whose disks are neither damaged nor old copies. For runs with fixed members. */
  canElectWithout(absent: readonly ClusterNode[]): boolean {
    const sound = this.nodes.filter((node) => !node.isDamaged && !this.oldCopies.has(node))
    return sound.filter((node) => !absent.includes(node)).length > this.nodes.length / 2
  }

  /** Whether the servers run groups beside group 0. For those, the simulator does not know who has all acknowledged data. */
  get hasOtherGroups(): boolean {
    return this.groups.count > 0 || this.topics !== undefined || this.shared !== undefined
  }

  get hasDamage(): boolean {
    return this.nodes.some(({ isDamaged, membership }) => isDamaged && membership !== undefined)
  }

  /** One of the next writes of this node is acknowledged but lost or misplaced. A power cut reveals it. */
  stray(node: ClusterNode, kind: StrayKind, random: SeededRandom): void {
    if (!this.mayDamage(node)) return
    node.isDamaged = true
    node.machine.disk.strayNext(kind, random.between(1, 20), () => this.mark(`write-${kind}`))
  }

  /** Flips a bit in some files of this node, if they may be damaged, and restarts it. Only a start reads all files. */
  rot(node: ClusterNode, random: SeededRandom): void {
    if (!this.mayDamage(node)) return
    const { disk } = node.machine
    node.isDamaged = true
    this.#record(true, `rot ${node.name}`)
    // A damaged log may end the server, and then no files of topics are repaired.
    const isLogSpared = this.topics !== undefined && random.chance(0.7)
    for (const path of disk.paths('cached').filter((each) => !isLogSpared || topicFiles.test(each))) {
      const size = disk.cachedBytes(path)?.length ?? 0
      if (size === 0 || random.chance(0.5)) continue
      const first = random.between(0, size)
      disk.rot(path, { first, end: first + 1 })
      this.mark('bits-rotted')
    }
    this.kill(node)
    this.#startLater(node)
  }

  /** Cuts the power of the machine. */
  crash(node: ClusterNode): void {
    this.#end(node)
    node.machine.crash()
  }

  kill(node: ClusterNode): void {
    this.#end(node)
    node.machine.kill()
  }

  /** Stops the server in order, as before a planned restart. Resolves when the program has ended for any reason. */
  stop(node: ClusterNode): Promise<void> {
    const { life } = node
    const server = life?.server
    if (life === undefined || server === undefined) {
      this.kill(node)
      return Promise.resolve()
    }
    life.server = undefined
    this.#disconnectClients(life)
    return new Promise((resolve) => {
      const end = (isOrderly: boolean): void => {
        if (node.life === life) {
          if (isOrderly) this.mark('stopped-in-order')
          this.kill(node)
          // After the heal, the nemesis no longer restarts the nodes that it stopped.
          if (this.#isHealed) this.restart(node)
        }
        resolve()
      }
      life.onOver.add(() => end(false))
      this.scheduler.after(stopTimeoutMs, () => end(false))
      node.machine.process.deliver(() => {
        server.stop().then(
          () => end(true),
          (reason: unknown) => {
            if (node.life === life) this.#endedBadly(life, reason)
            end(false)
          },
        )
      })
    })
  }

  get isUpgrading(): boolean {
    return this.#isUpgrading
  }

  /** Restarts one member after the other, in order or not, as a build that understands one more command version. */
  async upgrade(isOver: () => boolean): Promise<void> {
    this.#isUpgrading = true
    const version = 1 + Math.max(...this.nodes.map((node) => node.version))
    // The cluster version can rise without a member that has not published itself, whose old build would then stop.
    for (const node of this.nodes) {
      if (node.membership?.isPublished !== false || node.membership.isOutsideCore) continue
      node.version = version
      this.kill(node)
      this.restart(node)
    }
    for (const node of this.nodes) {
      node.version = version
      if (node.membership === undefined || isOver()) continue
      if (this.#random.chance(0.7)) await this.stop(node)
      else this.kill(node)
      this.mark('upgraded')
      this.restart(node)
      await this.scheduler.wait(1_000 * this.#random.unit())
    }
    this.#isUpgrading = false
  }

  /** Ends all faults of machines, network and clocks, and starts the stopped servers. May leave out a minority. */
  heal(): void {
    this.#isHealed = true
    this.#record(true, 'heal')
    this.network.heal()
    this.network.setFaults({})
    for (const node of this.nodes) {
      node.machine.resume()
      node.machine.clock.setRate(1)
      if (hasClockFaults(this.options)) this.shared?.correct(node.machine.clock)
      node.machine.disk.clearFaults()
    }
    const { healsMajority, members } = this.options
    if (healsMajority && !members && this.nodes.length >= 3) this.#leaveMinorityOut()
    this.startAll()
  }

  /** Leaves out as many nodes as a majority can do without. Those that may be unable to vote come first. */
  #leaveMinorityOut(): void {
    const count = this.#random.between(1, Math.floor((this.nodes.length - 1) / 2) + 1)
    // A damaged node may never start again, so it comes before the old copies.
    const rankOf = (node: ClusterNode): number =>
      node.isDamaged ? 2 : this.oldCopies.has(node) ? 1 : this.#random.unit()
    const rank = new Map(this.nodes.map((node) => [node, rankOf(node)]))
    const byRank = [...this.nodes].sort((left, right) => (rank.get(right) ?? 0) - (rank.get(left) ?? 0))
    const absent = byRank.slice(0, count)
    // With too many old copies, an election needs every node.
    if (this.oldCopies.size > 0 && !this.canElectWithout(absent)) return
    for (const node of absent) {
      const how = this.#random.pick(['dead', 'paused', 'cut off', 'hung'] as const)
      this.mark(`left out: ${how}`)
      node.isLeftOut = true
      if (how !== 'hung') this.unreachable.add(node)
      if (node.life !== undefined) this.#disconnectClients(node.life)
      if (how === 'dead') this.kill(node)
      else if (how === 'paused') node.machine.pause()
      else if (how === 'hung') node.machine.disk.hang()
      else {
        const others = this.nodes.filter((other) => other !== node).map(({ name }) => name)
        this.network.partition([node.name], others, 'both')
      }
    }
  }

  /** Servers that etcd and Kafka clients use. */
  get serving(): readonly ServerLife[] {
    return this.nodes.flatMap((node) =>
      node.life?.server === undefined || node.isLeftOut || !isInCore(node) ? [] : [node.life],
    )
  }

  /** The nodes of `serving`, and the data nodes that run. */
  get brokers(): readonly ClusterNode[] {
    const joined =
      this.placed === undefined ? [] : this.dataMembers.filter(({ life }) => life?.server !== undefined)
    return [...this.serving.map(({ node }) => node), ...joined]
  }

  get etcdServers(): readonly ServerLife[] {
    return this.brokers.flatMap(({ life }) => life ?? [])
  }

  get leader(): ClusterNode | undefined {
    return this.serving.find(({ server }) => server?.status().isLeader === true)?.node
  }

  /** The leader of the consistent Redis databases, if the run has them. */
  get redisLeader(): ClusterNode | undefined {
    return this.serving.find(({ server }) => server?.redisRaft?.role === 'leader')?.node
  }

  #end(node: ClusterNode): void {
    const { life } = node
    node.life = undefined
    if (life === undefined) return
    this.#record(false, `${node.name} ends (life ${life.number})`)
    life.isOver = true
    this.#disconnectClients(life)
  }

  #disconnectClients({ onOver }: ServerLife): void {
    const callbacks = [...onOver]
    onOver.clear()
    for (const callback of callbacks) callback()
  }

  /** Handles a server that stopped by itself. It may do so for a failed or full disk; only faults of the run cause these. */
  #stoppedItself(life: ServerLife, reason: unknown): void {
    if (life.isOver) return
    const { node } = life
    this.#record(false, `${node.name} stops by itself: ${reason instanceof Error ? reason.message : reason}`)
    if (this.#leavesForGood(node, reason)) return
    if (node.isDamaged && isQuorateError(reason, ...damageCodes)) {
      node.isLost = true
      this.mark('damage-noticed')
      this.kill(node)
      return
    }
    const hasNotJoined = node.membership?.isJoining === true && isQuorateError(reason, 'no-leader')
    const isExcused = isQuorateError(reason, 'disk-failed', 'disk-full') || hasNotJoined
    if (!isExcused) {
      this.violations.push({
        promise: 'a server stops only for a reason',
        facts: `${node.name}: ${explain(reason)}`,
      })
      this.#journal?.broken(this.scheduler.now)
    }
    this.kill(node)
    this.#startLater(node)
  }

  /** Reports an orderly stop that failed. Only a disk may cause that, whatever the server was doing. */
  #endedBadly({ node }: ServerLife, reason: unknown): void {
    const isExcused =
      isQuorateError(reason, 'disk-failed', 'disk-full') ||
      (node.isDamaged && isQuorateError(reason, ...damageCodes))
    if (isExcused) return
    const facts = `${node.name}: ${explain(reason)}`
    this.violations.push({ promise: 'a server that is stopped ends in order', facts })
    this.#journal?.broken(this.scheduler.now)
  }

  /** Whether the node ended because the others rejected it: it lost its data, or it was removed. */
  #leavesForGood(node: ClusterNode, reason: unknown): boolean {
    const membership = present(node.membership, 'a life belongs to a member')
    if (membership.wipe !== 'none' && isQuorateError(reason, 'data-wiped')) {
      membership.wipe = 'refused'
      this.mark('wiped-refused')
      this.kill(node)
      return true
    }
    // A member that was removed before it could join gets `handshake-refused`.
    const isRejected = isQuorateError(reason, 'member-not-found', 'handshake-refused')
    if (!membership.isRemoved || !isRejected) return false
    this.mark('removed-ended')
    this.retire(node)
    return true
  }

  /** Starts a stopped node, if it may run. The operator restarts a wiped member with `start`. */
  restart(node: ClusterNode): void {
    const mayRun =
      node.membership !== undefined && node.membership.wipe === 'none' && !node.isLost && !node.isLeftOut
    if (node.life === undefined && mayRun) this.start(node)
  }

  #startLater(node: ClusterNode): void {
    this.scheduler.after(500, () => this.restart(node))
  }

  #record(isFault: boolean, text: string): void {
    if (isFault) this.#journal?.fault(this.scheduler.now, text)
    else this.#journal?.server(this.scheduler.now, text)
  }

  /** The `Maybe` of one machine. It always says no once the cluster is healed. */
  #maybe(random: SeededRandom): Maybe {
    const places = new Set(this.options.maybe)
    // No `reads-full` with Redis: opening its data makes one read at the start, when the queue cannot really be full.
    if (this.shared !== undefined) places.delete('reads-full')
    return (place) => {
      if (this.#isHealed || !places.has(place) || !random.chance(maybeChanceOf(place))) return false
      this.mark(`maybe ${place}`)
      return true
    }
  }

  #markDetails(event: string, fields: LogFields | undefined): void {
    if (event === 'role') this.mark(`${fields?.role}: ${fields?.cause}`)
    if (event === 'role' && fields?.role === 'leader') this.lastElectedAt = this.scheduler.now
    if (event === 'node-failed') this.mark(`${event}: ${fields?.code}`)
    if (event !== 'members-changed') return
    if (Number(fields?.clusterVersion) > this.#firstVersion) this.mark('cluster version raised')
    const leader = this.leader?.name
    if (fields?.outgoing !== '') {
      this.mark('joint configuration')
      this.#jointLeader = leader
    } else {
      const isLeft = this.#jointLeader !== undefined && leader !== undefined
      if (isLeft && leader !== this.#jointLeader) this.mark('joint configuration left by another leader')
      if (isLeft) this.#jointLeader = undefined
    }
  }

  /** Reports damage on a node that no fault has damaged. An I/O error is excused, because the scrub takes it for damage. */
  #foundDamage({ name }: ClusterNode, fields: LogFields | undefined): void {
    if (String(fields?.cause).endsWith('failed: input/output error')) return
    this.violations.push({ promise: 'whole disks keep files whole', facts: `${name}: ${fields?.cause}` })
    this.#journal?.broken(this.scheduler.now)
  }

  /** Counts a rare state that this run has reached. */
  mark(event: string): void {
    this.marks.set(event, (this.marks.get(event) ?? 0) + 1)
  }

  /**
   * Checks the invariants of consensus after each event, and that equal indexes have equal states. Only a program that received
   * something can have changed.
   */
  #checkMoved(): void {
    for (const node of this.nodes) {
      if (!node.machine.takeActivity()) continue
      const { life } = node
      const raft = life?.raft
      if (life === undefined || raft === undefined || !isInCore(node)) continue
      const redisRaft = life.server?.redisRaft
      if (redisRaft !== undefined) for (const tell of this.onMoved) tell(node, redisRaft)
      if (!this.checker.hasMoved(raft, life.number)) continue
      if (node.membership?.isForced === true) this.#noteForced(raft)
      const all = this.nodes.flatMap((one) => (isInCore(one) ? (one.life?.raft ?? []) : []))
      this.checker.checkRaft(raft, life.number, all)
      this.#observe(life)
      if (redisRaft === undefined) for (const tell of this.onMoved) tell(node, raft)
    }
  }

  /** Tells the checker about a forced configuration: this member decides alone, and no majority agreed to that. */
  #noteForced({ id, configurations }: RaftView): void {
    for (const { index, configuration } of configurations) {
      const { voters, outgoing } = configuration
      if (outgoing.length === 0 && voters.length === 1 && voters[0] === id) this.checker.forced(index)
    }
  }

  #observe({ node, number, server }: ServerLife): void {
    // A paused server cannot respond, and the status of another group 0 says nothing about this one.
    if (server === undefined || node.machine.isPaused || !isInCore(node)) return
    this.checker.observe(node.name, number, server.status())
    if (this.checker.violations.length > 0) this.#journal?.broken(this.scheduler.now)
  }

  #observeAll(): void {
    let isBlind = false
    for (const { life } of this.nodes) {
      if (life === undefined) continue
      this.#observe(life)
      isBlind ||= life.server !== undefined && life.raft === undefined
    }
    this.scheduler.after(isBlind ? observeBlindEveryMs : observeEveryMs, () => this.#observeAll())
  }
}

function explain(reason: unknown): string {
  if (reason instanceof Error) return reason.stack ?? reason.message
  return String(reason)
}
