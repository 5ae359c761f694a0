/**
 * simulator: a whole cluster in one process and one thread, in virtual time. A seed draws the cluster, its load and its
 * faults: power cuts, lost writes, network partitions, clocks that drift, paused processes. Clients record every call and every
 * watch event. At the end, checkers test the records against the guarantees of the server.
 *
 * Terms:
 * - machine: a disk, clocks and a network address. They outlive programs.
 * - process: one life of a program on a machine.
 * - nemesis: injects faults. The operator changes the members of the cluster.
 * - record: everything that one revision changed. The log of a history is the list of all records.
 * - call: a request and its response. The outcome of a call may be unknown.
 * - sighting: a moment at which a client saw that a revision exists.
 * - mark: a rare state that a run has reached.
 * - place: a point in the product that asks `Maybe` (module io) whether to do something rare but legal.
 *
 * Invariants:
 * 1. A run depends on its seed and options only. Time and order come from `Scheduler`, chance comes from the seed. Two runs
 *    of one seed have equal digests.
 * 2. Data that the disk reported as durable survives `crash`. Other data may survive or not.
 * 3. A dead process receives nothing. A paused process receives everything later, in order.
 * 4. A connection delivers a prefix of the bytes that were written, in order and without a gap.
 * 5. Checkers are functions of a recorded history and accept every correct one. Their tests change one value of a correct
 *    history and expect a violation. Tests compare the linearizability checkers with a search through all orders. Checkers
 *    also accept histories of real processes, if all clients take their times from one clock.
 * 6. The simulation knows a server only through `StartServer`.
 * 7. Requests to Quorate pass the encoder, the services of module etcd and the decoder, with metadata and errors. Only the
 *    transport is missing (in-process-grpc.ts). If an error says that the write did not happen, the history must not show it.
 *
 * The parts, of which each imports only those before it: `environment/` (time, disks and the network), `checkers/`, `clients/`
 * (of Kafka and Redis), `cluster/` (the nodes, and what a seed draws for them), `faults/`, `loads/` (what clients and operators
 * do), `quorate/` (the real node).
 *
 * Files in reading order: `simulation` is one run, and `run-result` calls the checkers. After a failure, `reduce` makes the run
 * smaller, and `story` tells it. `marks` has the rare states that runs must reach.
 *
 * Two simulations live elsewhere. test/simulation/sdk runs the SDK's producer, consumer and job worker behind broker-relay.ts,
 * which delays responses and repeats stale ones. server/budget/simulation.test.ts checks each refusal of a budget.
 *
 * Sources: FoundationDB's and TigerBeetle's simulators (the idea), etcd's robustness tests (what to check of watches and
 * revisions), Wing and Gong 1993 and Lowe 2017 (linearizability by search), "All File Systems Are Not Created Equal"
 * (OSDI 2014; what a crash leaves), "Can Applications Recover from fsync Failures?" (ATC 2020).
 *
 * Not simulated: a lost write at the very end of a file, and an old copy of a disk while other members still rely on newer
 * data. No single member can detect either (docs/internals/design/storage.md). Bytes of a connection are never reordered: TCP
 * prevents it. The platform of a server is missing too: TLS, cryptography, compression and webhook endpoints. Seeds run
 * without budgets for memory and disk. Of the Kafka clients, only guests log in.
 */

export {
  type AgreedCall,
  type AmountCall,
  type AtomicCall,
  type AtomicCommand,
  type AtomicOutcome,
  type AtomicValue,
  type BatchOutcome,
  type CallOutcome,
  type Committer,
  type CompareTarget,
  type ConsistentHistory,
  checkKv,
  checkLeases,
  checkTransactions,
  checkWatches,
  type Deletion,
  type FinalData,
  type ItemCall,
  isInSpan,
  isLinearizable,
  isReadOnly,
  type KeySpan,
  type KvHistory,
  KvModel,
  type LeasePeace,
  type LeaseRecord,
  type LinkedRecord,
  type MemberGeneration,
  type ModelCompare,
  type ModelEvent,
  type ModelPair,
  type ModelPut,
  type ModelRequest,
  type ModelResult,
  type ModelTransaction,
  type NumberedRequest,
  type OffsetCall,
  type Poll,
  partitionCalls,
  plainRange,
  type RangeVariant,
  type RecordedCall,
  type RecordedWatch,
  type RegisterInput,
  type RegisterOutput,
  type RevisionRecord,
  recordLease,
  registerModel,
  type SeenRecord,
  type SentBatch,
  type SentTransaction,
  type SequentialModel,
  type SessionCall,
  type SharedCall,
  type SharedHistory,
  type Sighting,
  type SimpleRequest,
  type SimpleResult,
  type StoredRecord,
  searchLinearization,
  type TextCall,
  type TimedCall,
  type ToldEvent,
  type TopicHistory,
  type Violation,
  type WatchMessage,
  type WatchRequest,
} from './checkers/index.ts'
export {
  type EarlierResponses,
  RedisConnection,
  RedisServers,
  type RelayFaults,
  redisPort,
  throughRelay,
} from './clients/index.ts'
export {
  type CallTerms,
  drawOptions,
  drawPlacedOptions,
  type FaultKind,
  type GossipView,
  type Happening,
  type HashAnswer,
  Journal,
  type KeepAliveListener,
  type LeaseAnswer,
  type ListedMember,
  type MachineResources,
  type MembersRequest,
  type NodeStatus,
  type RedisExtra,
  type RequestStamp,
  type ServerAnswer,
  type ServerKeepAliveStream,
  type ServerMember,
  type ServerRequest,
  type ServerSetup,
  type ServerTuning,
  type ServerWatchMessage,
  type ServerWatchRequest,
  type ServerWatchStream,
  type SimulatedServer,
  type SimulationOptions,
  type StartServer,
  type Told,
  type UnaryCall,
  type WatchListener,
  withDegradedNodes,
  withImpatientClients,
} from './cluster/index.ts'
export {
  createSimulatedDisk,
  createSimulatedTime,
  type DiskCopy,
  type DiskFailure,
  type DiskFaults,
  type DiskLatency,
  type DiskOperation,
  MachineClock,
  type MachineWorld,
  type NetworkFaults,
  type ScheduledEvent,
  Scheduler,
  type SimulatedDisk,
  type SimulatedDiskOptions,
  SimulatedMachine,
  SimulatedNetwork,
  SimulatedProcess,
  type StrayKind,
  type Survival,
} from './environment/index.ts'
export { ChangeOperators, LogCollector, RequestDrawer, wholeSpan } from './loads/index.ts'
export { type Mark, marksNotReached } from './marks.ts'
export { startQuorate } from './quorate/index.ts'
export { reduceRun } from './reduce.ts'
export { describeRun, type RunHistory, type SimulationResult } from './run-result.ts'
export { repeats, simulate, simulateTwice } from './simulation.ts'
export { tellStory } from './story.ts'
