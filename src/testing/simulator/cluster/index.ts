/**
 * simulator/cluster: the nodes of a run, and what a seed draws for it. A node is known only through `StartServer`.
 *
 * Files in reading order:
 * - `options` with `redis-extras` and `maybe-chances`, `server-interface`, `cluster` with `cluster-node`, `journal` (what has
 *   happened).
 * - The way of a request for keys: `client-paths`, `messages`, `refusals`. `authenticator` has the users.
 * - What the servers store: `topic-servers`, `placed-servers`, `more-groups` with `tally-machine` and `catalog-writers`.
 * - Checks that look into the nodes: `check-cluster`, `check-hash`, `check-gossip`, `check-placement`.
 */
export { plainAuthenticator, rootPassword, rootToken } from './authenticator.ts'
export { gossipProblem, gossipPromise } from './check-gossip.ts'
export { checkHashes } from './check-hash.ts'
export { PlacementChecker, placementPromises } from './check-placement.ts'
export { type CallResult, ClientPaths, type Recorder } from './client-paths.ts'
export { SimulatedCluster } from './cluster.ts'
export { type ClusterNode, isInCore, peerPort, runsOtherCluster, type ServerLife } from './cluster-node.ts'
export { type Happening, Journal, type Told } from './journal.ts'
export {
  deleteMessage,
  deleteResult,
  listed,
  putMessage,
  putResult,
  rangeMessage,
  rangeResult,
  transactionMessage,
  transactionResult,
  urlOf,
  watchCreateMessage,
  watchMessageOf,
} from './messages.ts'
export { MoreGroups } from './more-groups.ts'
export {
  drawOptions,
  drawPlacedOptions,
  type FaultKind,
  hasClockFaults,
  optionNames,
  type SimulationOptions,
  withDegradedNodes,
  withImpatientClients,
} from './options.ts'
export { PlacedServers } from './placed-servers.ts'
export { isCalm, type RedisExtra } from './redis-extras.ts'
export { refusalOf } from './refusals.ts'
export {
  type CallTerms,
  type GossipView,
  type HashAnswer,
  type KeepAliveListener,
  type LeaseAnswer,
  type ListedMember,
  type MachineResources,
  type MembersRequest,
  type NodeStatus,
  type RequestStamp,
  type ServerAnswer,
  type ServerKeepAliveStream,
  type ServerMember,
  ServerRefusal,
  type ServerRequest,
  type ServerSetup,
  type ServerTuning,
  type ServerWatchMessage,
  type ServerWatchRequest,
  type ServerWatchStream,
  type SimulatedServer,
  type StartServer,
  type UnaryCall,
  type WatchListener,
  watchAlone,
} from './server-interface.ts'
export { partitionOf, TopicServers } from './topic-servers.ts'
