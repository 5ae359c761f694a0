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
 * Reading order: simulation.ts (one run), options.ts (what a seed draws), cluster.ts, nemesis.ts, client.ts, then
 * run-result.ts and the checkers that it calls (check-*.ts).
 *
 * The simulated environment is in scheduler.ts, disk.ts, network.ts and time.ts. Groups beside group 0
 * have their own load and checker in more-groups.ts. Runs with a topic: topic-load.ts (its clients and the last checks),
 * topic-producer.ts, transactional-producer.ts, topic-consumer.ts, topic-client.ts with kafka-connection.ts (the Kafka protocol
 * on the simulated network), topic-servers.ts (the servers, and what each one stores), check-topics.ts and
 * check-topic-transactions.ts. Transactions on keys and records: linked-writer.ts and check-linked-records.ts. Deleted records:
 * topic-deleter.ts. Members of a consumer group: topic-group-member.ts and check-group-members.ts.
 *
 * Runs with Redis clients: redis-load.ts (the clients, and what all members have in the end), redis-client.ts with
 * redis-connection.ts, redis-servers.ts, and the checkers of check-redis.ts, which read a redis-history.ts. A client that reads
 * its own writes, also with sharding: own-writer.ts.
 *
 * Runs with a consistent database: consistent-load.ts, consistent-client.ts with consistent-session.ts, and check-consistent.ts,
 * which compares a consistent-history.ts with consistent-model.ts. Some runs add the loads of redis-extras.ts: blocking commands
 * (blocked-workers.ts), eviction (cache-user.ts), functions (function-user.ts), or the conversion of a database with its data.
 *
 * Locks and elections: lock-load.ts and check-owners.ts. The bounds of leases and TTLs: expiry-load.ts and check-expiry.ts.
 *
 * Clients that give up while nodes hang: impatient-load.ts with impatient-writers.ts, and check-impatient.ts.
 *
 * Access control: administrator.ts with authenticator.ts, guest-clients.ts (logins in all three protocols), dismissals.ts
 * (permissions that are taken away), and check-access.ts.
 *
 * The cluster layer: data-members.ts (nodes that join and leave), catalog-writers.ts and check-gossip.ts. The real node is
 * started by quorate-server.ts, with quorate-setup.ts and machine-store.ts.
 *
 * Runs with data nodes: placement-operator.ts (moves, drains, and kills during them), placed-servers.ts, check-placement.ts.
 * Changes under load: change-operators.ts with operator-calls.ts and the fault of catalog-delays.ts. It runs topic-operator.ts
 * with changed-topic-client.ts, group-operator.ts, database-operator.ts and user-operator.ts. Checkers: check-topic-changes.ts,
 * check-group-changes.ts, check-database-changes.ts.
 *
 * Two simulations live elsewhere. test/simulation/sdk runs the SDK's producer, consumer and job worker behind broker-relay.ts,
 * which delays responses and repeats stale ones. server/budget/simulation.test.ts moves the gauges of memory and disk.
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

export { type EarlierResponses, type RelayFaults, throughRelay } from './broker-relay.ts'
export { ChangeOperators } from './change-operators.ts'
export { checkKv, type KvHistory } from './check-kv.ts'
export { checkLeases, type LeasePeace, type LeaseRecord, recordLease } from './check-lease.ts'
export {
  isLinearizable,
  partitionCalls,
  type RegisterInput,
  type RegisterOutput,
  registerModel,
  type SequentialModel,
  searchLinearization,
  type TimedCall,
} from './check-linearizable.ts'
export type { NumberedRequest } from './check-session.ts'
export type {
  BatchOutcome,
  Committer,
  Deletion,
  LinkedRecord,
  MemberGeneration,
  OffsetCall,
  Poll,
  SeenRecord,
  SentBatch,
  SentTransaction,
  StoredRecord,
  TopicHistory,
} from './check-topics.ts'
export { checkTransactions } from './check-transactions.ts'
export {
  checkWatches,
  type RecordedWatch,
  type ToldEvent,
  type WatchMessage,
  type WatchRequest,
} from './check-watch.ts'
export type {
  AtomicCall,
  AtomicCommand,
  AtomicOutcome,
  AtomicValue,
  ConsistentHistory,
} from './consistent-history.ts'
export {
  createSimulatedDisk,
  type DiskCopy,
  type DiskFailure,
  type DiskFaults,
  type DiskLatency,
  type DiskOperation,
  type SimulatedDisk,
  type SimulatedDiskOptions,
  type StrayKind,
} from './disk.ts'
export type { Survival } from './disk-nodes.ts'
export type { CallOutcome, RecordedCall, Sighting, Violation } from './history.ts'
export { type Happening, Journal, type Told } from './journal.ts'
export {
  type CompareTarget,
  isInSpan,
  isReadOnly,
  type KeySpan,
  KvModel,
  type ModelCompare,
  type ModelEvent,
  type ModelPair,
  type ModelPut,
  type ModelRequest,
  type ModelResult,
  type ModelTransaction,
  plainRange,
  type RangeVariant,
  type RevisionRecord,
  type SimpleRequest,
  type SimpleResult,
} from './kv-model.ts'
export { type MachineWorld, SimulatedMachine } from './machine.ts'
export { type Mark, marksNotReached } from './marks.ts'
export { SimulatedNetwork } from './network.ts'
export type { NetworkFaults } from './network-connection.ts'
export {
  drawOptions,
  drawPlacedOptions,
  type FaultKind,
  type SimulationOptions,
  withImpatientClients,
} from './options.ts'
export { SimulatedProcess } from './process.ts'
export { startQuorate } from './quorate-server.ts'
export { RedisConnection } from './redis-connection.ts'
export type { RedisExtra } from './redis-extras.ts'
export type {
  AgreedCall,
  AmountCall,
  FinalData,
  ItemCall,
  SessionCall,
  SharedCall,
  SharedHistory,
  TextCall,
} from './redis-history.ts'
export { RedisServers, redisPort } from './redis-servers.ts'
export { reduceRun } from './reduce.ts'
export { RequestDrawer } from './request-drawer.ts'
export { describeRun, type RunHistory, type SimulationResult } from './run-result.ts'
export { type ScheduledEvent, Scheduler } from './scheduler.ts'
export type {
  CallTerms,
  GossipView,
  HashAnswer,
  KeepAliveListener,
  LeaseAnswer,
  ListedMember,
  MembersRequest,
  NodeStatus,
  RequestStamp,
  ServerAnswer,
  ServerKeepAliveStream,
  ServerMember,
  ServerRequest,
  ServerSetup,
  ServerTuning,
  ServerWatchMessage,
  ServerWatchRequest,
  ServerWatchStream,
  SimulatedServer,
  StartServer,
  UnaryCall,
  WatchListener,
} from './server-interface.ts'
export { repeats, simulate, simulateTwice } from './simulation.ts'
export { tellStory } from './story.ts'
export { createSimulatedTime, MachineClock } from './time.ts'
export { LogCollector, wholeSpan } from './watcher.ts'
