import { type MaybePlace, maybePlaces } from '../../../base/io/index.ts'
import { SeededRandom } from '../../../base/util/index.ts'
import { type RedisExtra, withRedisExtras } from './redis-extras.ts'
import type { ServerTuning } from './server-interface.ts'

export const faultKinds = [
  'crash',
  'crashAll',
  'kill',
  'stop',
  'upgrade',
  'absence',
  'pause',
  'strobe',
  'partition',
  'oneWay',
  'swizzle',
  'clog',
  'cut',
  'halfOpen',
  'flaky',
  'corrupt',
  'slowDisk',
  'hungDisk',
  'diskError',
  'noSpace',
  'diskFull',
  'rot',
  'lostWrite',
  'misdirectedWrite',
  'oldCopy',
  'clockRate',
  'wallJump',
  'ambush',
] as const
export type FaultKind = (typeof faultKinds)[number]

/** Whether wall clocks can drift or jump. The checkers of expiry rely on runs in which they cannot. */
export function hasClockFaults({ faults }: Pick<SimulationOptions, 'faults'>): boolean {
  return faults.includes('clockRate') || faults.includes('wallJump')
}

/** Faults that fit short election timeouts and frequent changes of term. */
const stormFaults = [
  'crash',
  'crashAll',
  'kill',
  'absence',
  'pause',
  'partition',
  'oneWay',
  'swizzle',
  'clog',
  'cut',
  'flaky',
  'slowDisk',
] as const

/** Everything that defines a run besides its seed. It is plain data, so that `reduceRun` can make a failing run smaller. */
export interface SimulationOptions {
  readonly nodes: number
  readonly clients: number
  readonly keys: number
  readonly faults: readonly FaultKind[]
  /** Mean time between two faults. */
  readonly faultEveryMs: number
  /** Duration of load and faults. */
  readonly chaosMs: number
  /** How long the healed cluster may take to serve and agree again. */
  readonly healMs: number
  /** Typical pause of a client between two calls. */
  readonly thinkMs: number
  readonly leases: boolean
  readonly compaction: boolean
  /** Use numbered requests, and reads with a minimum revision: promises of Quorate beyond the etcd API. */
  readonly extensions: boolean
  /** Flip bits in files of one node, once. Needs several nodes, because the others must hold the data that it loses. */
  readonly rot: boolean
  /** Add, remove, move and wipe members. Excludes `rot`, so that a majority keeps all acknowledged writes. */
  readonly members: boolean
  readonly networkDelayMs: number
  /** Leave up to a minority dead, paused, cut off or with a hung disk when the faults end. Excludes `members`. */
  readonly healsMajority: boolean
  /** Places at which the product does something rare but legal, until the faults end. */
  readonly maybe: readonly MaybePlace[]
  readonly tuning: ServerTuning
  /** Groups beside group 0. Default: 0. */
  readonly groups?: number
  /** Partitions of a topic for producers and consumers. 0: none. Default: 0. Excludes `groups`. */
  readonly partitions?: number
  /** Clients of Redis. 0: the servers do not serve any. Default: 0. */
  readonly redisClients?: number
  /** Whether the servers serve Redis even without `redisClients`, for a workload of `simulateWith`. */
  readonly servesRedis?: boolean
  /** Whether the Redis clients use a consistent database. Default: false, the always-writable one. */
  readonly consistentRedis?: boolean
  /** `consistent`: servers have no `--redis-mode`, and `consistentRedis` uses database 0. Default: it is always-writable. */
  readonly redisMode?: 'consistent' | null
  /** What the Redis clients do besides their usual calls. Default: nothing. */
  readonly redisExtras?: readonly RedisExtra[]
  /** The replication factor of Redis data. Default: all. */
  readonly redisCopies?: number | 'all'
  /**
   * Nodes that join the cluster to hold only Redis data. Needs `redisClients`; excludes `members`, `healsMajority`. Default: 0.
   */
  readonly dataMembers?: number
  /** Nodes that join with roles, and take over groups. `drawPlacedOptions` has the other options for them. Default: 0. */
  readonly dataNodes?: number
  /** Clients of one lock or election that close their calls and retry. Default: 0. */
  readonly lockClients?: number
  /** Workers of a job queue, beside a producer. Only the real server has jobs. Default: 0. */
  readonly jobWorkers?: number
  /** Clients give up while nodes hang. `withImpatientClients` has the other options for them. Default: false. */
  readonly impatient?: boolean
  /** Nodes are short of disk space or memory, or have slow disks. `withDegradedNodes` has the other options. Default: false. */
  readonly degradedNodes?: boolean
  /** Switch access control on, and change permissions. Excludes `groups`. Default: false. */
  readonly users?: boolean
  /** Wait until the gossip of the healed cluster agrees. The nodes gossip in every run. Default: false. */
  readonly checksGossip?: boolean
  /** Check that TTLs end within their bounds in the healed cluster, under stalls and an outage. Default: false. */
  readonly checksExpiry?: boolean
}

export const optionNames: readonly (keyof SimulationOptions)[] = [
  ...(['nodes', 'clients', 'keys', 'faults', 'faultEveryMs', 'chaosMs', 'healMs', 'thinkMs'] as const),
  ...(['leases', 'compaction', 'extensions', 'rot', 'members', 'networkDelayMs', 'healsMajority'] as const),
  ...(['maybe', 'tuning', 'groups', 'partitions', 'redisClients', 'consistentRedis', 'redisMode'] as const),
  ...([
    'servesRedis',
    'redisExtras',
    'redisCopies',
    'dataMembers',
    'dataNodes',
    'lockClients',
    'jobWorkers',
    'impatient',
    'degradedNodes',
    'users',
    'checksGossip',
    'checksExpiry',
  ] as const),
]

const topicChance = 0.1
/** The chance of Redis clients, among the runs without topics and further groups. */
const redisChance = 0.15
/** The chance of a consistent database, among the remaining runs. */
const consistentChance = 0.3
/** The chance of lock clients, among the runs that have only etcd clients. */
const lockChance = 0.4
/** The chance of access control, among the runs with a topic, with or without data nodes. */
const topicUsersChance = 0.5
/** The chance of expiry checks, among the runs with leases or a consistent database. */
const expiryChance = 0.3
/** Each feature draws from a random stream of its own, so that it does not change what a seed draws for the others. */
const redisStream = 0x5ed15
const copiesStream = 0xc091e5
const consistentStream = 0xc3f24
const clusterStream = 0xc1a57e
const lockStream = 0x10c5
const impatientStream = 0x1a9a7
const degradedStream = 0x51c
const placementStream = 0x91ace
const usersStream = 0xacce55
const expiryStream = 0xe8954

/**
 * Draws the options of a run. Swarm testing: some runs have one kind of fault at a high rate, some have all kinds, and the
 * others have a random selection. `redisClients` and `isConsistent` replace what the seed draws.
 */
export function drawOptions(seed: number, redisClients?: number, isConsistent?: boolean): SimulationOptions {
  const run = withRedisExtras(drawLoad(seed, redisClients, isConsistent), seed)
  const random = new SeededRandom(seed ^ clusterStream)
  const hasRedis = Boolean(run.redisClients)
  const dataMembers = hasRedis ? random.pick([0, 0, 1, 2]) : 0
  const users = run.partitions ? drawTopicUsers(seed) : !run.groups && random.chance(hasRedis ? 0.5 : 0.2)
  // In a queue of two RPCs, pings to a dead node hold up those to all others.
  const checksGossip = run.tuning.queueMax > 2 && random.chance(dataMembers > 0 ? 1 : 0.4)
  return {
    ...run,
    dataMembers,
    dataNodes: 0,
    impatient: false,
    degradedNodes: false,
    jobWorkers: 0,
    lockClients: hasRedis || run.partitions ? 0 : drawLockClients(seed),
    users,
    checksGossip,
    checksExpiry: (run.leases || run.consistentRedis === true) && drawExpiry(seed),
    ...(dataMembers > 0 && { members: false, healsMajority: false }),
  }
}

/** Draws a run with data nodes, a topic and a consistent database. It is long enough for some rounds of the planner. */
export function drawPlacedOptions(seed: number, dataNodes: number): SimulationOptions {
  const random = new SeededRandom(seed ^ placementStream)
  const run = withTopic(drawOptions(seed, 2, true), random.between(2, 5))
  return {
    ...run,
    dataNodes,
    dataMembers: 0,
    members: false,
    healsMajority: false,
    checksGossip: false,
    checksExpiry: false,
    users: drawTopicUsers(seed),
    nodes: random.pick([1, 3, 3, 3]),
    thinkMs: 300,
    leases: drawRun(seed).leases,
    lockClients: drawLockClients(seed),
    chaosMs: random.between(12_000, 24_000),
    faultEveryMs: Math.max(run.faultEveryMs, 1_000),
    healMs: 90_000,
    rot: false,
    faults: run.faults.filter((kind) => !fileFaults.includes(kind)),
    tuning: slowed(run.tuning, 50),
  }
}

/** Draws a run for clients that wait ten seconds for a response, as those of the SDK do. It is long, with little other load. */
export function drawLongTopicOptions(seed: number): SimulationOptions {
  const run = withTopic(drawOptions(seed), 2)
  const snapshotEntries = Math.max(run.tuning.snapshotEntries, 100)
  return {
    ...run,
    users: false,
    redisClients: 0,
    consistentRedis: false,
    redisMode: null,
    dataMembers: 0,
    nodes: Math.min(run.nodes, 3),
    clients: 1,
    thinkMs: 1_000,
    chaosMs: 15_000,
    faultEveryMs: Math.max(run.faultEveryMs, 1_000),
    tuning: { ...slowed(run.tuning, 100), snapshotEntries },
  }
}

/** A run in which `ImpatientLoad` injects all faults. Without data nodes, it has a topic, a consistent database, or both. */
export function withImpatientClients(drawn: SimulationOptions, seed: number): SimulationOptions {
  const random = new SeededRandom(seed ^ impatientStream)
  const [hasTopic, hasRedis] = random.pick([
    [true, false],
    [false, true],
    [true, true],
  ])
  const base = drawOptions(seed, hasRedis ? 1 : 0, hasRedis)
  const loaded = hasTopic ? withTopic(base, 2) : { ...base, partitions: 0 }
  const run = drawn.dataNodes
    ? drawn
    : { ...loaded, nodes: random.pick([3, 3, 3, 5]), clients: 1, thinkMs: 100 }
  return {
    ...run,
    impatient: true,
    faults: [],
    redisExtras: [],
    rot: false,
    members: false,
    healsMajority: false,
    users: false,
    dataMembers: 0,
    chaosMs: Math.max(run.chaosMs, 14_000),
    tuning: { ...slowed(run.tuning, 50), snapshotEntries: Math.max(run.tuning.snapshotEntries, 100) },
  }
}

/** A run with `DegradedLoad`, a topic and a consistent database. It has the usual timeouts: degradation has fixed delays. */
export function withDegradedNodes(seed: number): SimulationOptions {
  const random = new SeededRandom(seed ^ degradedStream)
  const run = withTopic(drawOptions(seed, 1, true), 2)
  const queues = { queueMax: 16_384, inflightMax: 64, appendBytesMax: 65_536 }
  return {
    ...run,
    degradedNodes: true,
    nodes: random.pick([3, 3, 3, 5]),
    clients: 1,
    thinkMs: 500,
    faults: random.chance(0.25) ? ['crash', 'kill', 'pause', 'partition'] : [],
    faultEveryMs: 4_000,
    chaosMs: 28_000,
    maybe: [],
    redisExtras: [],
    rot: false,
    members: false,
    healsMajority: false,
    users: false,
    dataMembers: 0,
    checksGossip: false,
    checksExpiry: false,
    tuning: { ...run.tuning, ...queues, heartbeatMs: 100, electionMs: 1_000, snapshotEntries: 100 },
  }
}

/** Slows heartbeats and elections down, for long runs with several groups, in which ticks would take most of the time. */
function slowed(tuning: ServerTuning, heartbeatMsMin: number): ServerTuning {
  const slower = Math.ceil(heartbeatMsMin / tuning.heartbeatMs)
  return { ...tuning, heartbeatMs: slower * tuning.heartbeatMs, electionMs: slower * tuning.electionMs }
}

/** Drops `users` and `dataMembers` if a caller has changed other options in a way that excludes them. */
export function withoutConflicts(options: SimulationOptions): SimulationOptions {
  const { partitions, groups, redisClients, members, healsMajority } = options
  return {
    ...options,
    ...(Boolean(groups && !partitions) && { users: false }),
    ...((!redisClients || groups || members || healsMajority) && { dataMembers: 0 }),
  }
}

function drawLoad(seed: number, redisClients?: number, isConsistent?: boolean): SimulationOptions {
  const run = { ...drawRun(seed), consistentRedis: false, redisMode: null }
  const clients = redisClients ?? drawRedisClients(seed, run)
  const random = new SeededRandom(seed ^ consistentStream)
  const isFree = redisClients === undefined && clients === 0 && !run.partitions && !run.groups
  if (isConsistent ?? (isFree && random.chance(consistentChance))) {
    const drawn = withConsistentRedis(run, redisClients ?? random.between(3, 7))
    return { ...drawn, redisMode: random.chance(0.4) ? 'consistent' : null }
  }
  if (clients === 0) return { ...run, redisClients: 0, redisCopies: 'all' }
  const redisCopies = new SeededRandom(seed ^ copiesStream).pick(['all', 'all', 2, 3] as const)
  // All replicas of a key could be among the servers that stay down.
  const healsMajority = run.healsMajority && redisCopies === 'all'
  return { ...withRedis(run, clients), redisCopies, healsMajority }
}

function drawLockClients(seed: number): number {
  const random = new SeededRandom(seed ^ lockStream)
  return random.chance(lockChance) ? random.between(2, 5) : 0
}

function drawExpiry(seed: number): boolean {
  return new SeededRandom(seed ^ expiryStream).chance(expiryChance)
}

function drawTopicUsers(seed: number): boolean {
  return new SeededRandom(seed ^ usersStream).chance(topicUsersChance)
}

function drawRedisClients(seed: number, { groups, partitions }: SimulationOptions): number {
  const random = new SeededRandom(seed ^ redisStream)
  const mayHaveRedis = !partitions && !groups
  return mayHaveRedis && random.chance(redisChance) ? random.between(2, 5) : 0
}

function drawRun(seed: number): SimulationOptions {
  const random = new SeededRandom(seed)
  const faults = drawFaults(random)
  const heartbeatMs = random.pick([20, 50, 100])
  const nodes = random.pick([1, 3, 3, 3, 5])
  const drawn = {
    nodes,
    clients: random.between(2, 7),
    keys: random.between(1, 9),
    faults,
    faultEveryMs: faults.length === 1 ? random.between(200, 1500) : random.between(500, 3000),
    chaosMs: random.between(6_000, 20_000),
    healMs: 60_000,
    thinkMs: random.pick([5, 30, 100]),
    leases: random.chance(0.5),
    compaction: random.chance(0.5),
    extensions: random.chance(0.5),
    rot: random.chance(0.15) && nodes > 1,
    networkDelayMs: random.pick([0.1, 0.5, 5]),
    healsMajority: random.chance(0.3) && nodes > 1,
    maybe: random.chance(0.5) ? maybePlaces.filter(() => random.chance(0.3)) : [],
    tuning: {
      heartbeatMs,
      electionMs: heartbeatMs * random.between(8, 12),
      segmentBytesMax: random.pick([4096, 16_384, 262_144]),
      snapshotEntries: random.pick([5, 20, 100, 100_000]),
      appendBytesMax: random.pick([64, 1024, 65_536]),
      inflightMax: random.pick([1, 2, 64]),
      windowBytesMax: random.pick([256, 4096, 1_048_576]),
      flushIntervalMs: random.pick([0, 50, 1_000]),
      queueMax: random.pick([2, 16_384, 16_384, 16_384]),
      uncommittedBytesMax: random.pick([4_096, 1_048_576, 1_048_576]),
      leaseCheckpointMs: random.pick([500, 300_000]),
      flushOperations: random.pick([5, 4_000, 4_000]),
    },
  }
  const members = random.chance(0.3)
  const options = {
    ...drawn,
    members,
    rot: drawn.rot && !members,
    healsMajority: drawn.healsMajority && !members,
  }
  const run = random.chance(0.4) ? stormOf(options, random) : options
  if (random.chance(0.3)) return { ...withGroups(run, random.between(1, 4)), partitions: 0 }
  return random.chance(topicChance) ? withTopic(run, random.between(1, 4)) : { ...run, partitions: 0 }
}

/** Faults that damage or exchange files, which is allowed only while a majority holds everything that is acknowledged. */
const fileFaults: readonly FaultKind[] = ['rot', 'lostWrite', 'misdirectedWrite', 'oldCopy']

/** A run with other groups beside group 0. Only for group 0 does the simulation know which nodes hold everything. */
function withGroups(options: SimulationOptions, groups: number): SimulationOptions {
  const faults = options.faults.filter((kind) => !fileFaults.includes(kind))
  return { ...options, groups, rot: false, faults: faults.length > 0 ? faults : ['crash'] }
}

/** A run with clients of Redis. It is short, with little other load, because all members keep and compare their data. */
function withRedis(options: SimulationOptions, redisClients: number): SimulationOptions {
  const load = { clients: Math.min(options.clients, 2), thinkMs: Math.max(options.thinkMs, 30) }
  // A snapshot of this data looks at thousands of slots, so one for every few entries would take most of the time.
  const snapshotEntries = Math.max(options.tuning.snapshotEntries, 100)
  // RPCs to a member that is away wait for seconds, and in a queue of two they would hold up those to all others.
  const queueMax = Math.max(options.tuning.queueMax, 64)
  const tuning = { ...options.tuning, snapshotEntries, queueMax }
  return {
    ...options,
    ...load,
    tuning,
    leases: false,
    redisClients,
    chaosMs: Math.min(options.chaosMs, 6_000),
  }
}

/** A run with clients of a consistent database, and little other load. */
function withConsistentRedis(options: SimulationOptions, redisClients: number): SimulationOptions {
  const { groups: _, ...run } = withRedis(options, redisClients)
  const tuning = { ...run.tuning, snapshotEntries: options.tuning.snapshotEntries }
  return {
    ...run,
    tuning,
    clients: 1,
    thinkMs: 100,
    partitions: 0,
    consistentRedis: true,
    redisCopies: 'all',
  }
}

/** A run with partition groups. They cost much, so the run is short, with little other load. */
export function withTopic(options: SimulationOptions, partitions: number): SimulationOptions {
  const { groups: _, ...run } = options
  const load = { clients: Math.min(run.clients, 2), thinkMs: Math.max(run.thinkMs, 30) }
  return { ...run, ...load, leases: false, partitions, chaosMs: Math.min(run.chaosMs, 6_000) }
}

/**
 * Draws a run that stresses consensus. Election timeouts are short compared with network and disk delays, so terms change
 * fast, and faults strike at critical moments (ambush.ts). No fault damages files here: after a torn tail was cut, a node is
 * protected for ten election timeouts only (docs/internals/design/storage.md), and these are short.
 */
function stormOf(options: SimulationOptions, random: SeededRandom): SimulationOptions {
  const heartbeatMs = random.pick([10, 20])
  return {
    ...options,
    nodes: random.pick([3, 3, 5]),
    clients: random.between(2, 5),
    faults: ['ambush', ...stormFaults.filter(() => random.chance(0.3))],
    faultEveryMs: random.between(200, 1000),
    chaosMs: random.between(5_000, 12_000),
    rot: false,
    thinkMs: random.pick([30, 100]),
    networkDelayMs: random.pick([0.1, 0.5, 5]),
    tuning: {
      ...options.tuning,
      heartbeatMs,
      electionMs: heartbeatMs * random.between(5, 9),
      appendBytesMax: random.pick([1, 1, 64, 1024]),
      inflightMax: random.pick([1, 1, 2, 64]),
    },
  }
}

function drawFaults(random: SeededRandom): FaultKind[] {
  const shape = random.between(0, 3)
  if (shape === 0) return [random.pick(faultKinds)]
  if (shape === 1) return [...faultKinds]
  return faultKinds.filter(() => random.chance(0.4))
}
