/**
 * test-cluster: clusters inside the process of a test, with faults on demand. The nodes are those of the executable. Only their
 * disks, clocks, ports and the network between them are made here, and each fault is a fault of these.
 *
 * Invariants:
 * 1. A node that has crashed is dead for everybody else from that turn of the event loop on. Its remaining code runs to its end
 *    on a disk that nobody reads any more.
 * 2. A saved state is what a power cut of all nodes at one moment would leave. So it has every acknowledged write, and it is
 *    restored by the same code that recovers after a real power cut.
 * 3. Time stands still for the nodes while the process does. So neither a breakpoint nor a busy machine causes an election.
 * 4. A cluster never keeps the program alive, except while it starts, advances, is restored, or closes.
 * 5. `advance` moves only the wall clock. Elections, sessions and the leases that holders renew follow the monotonic one.
 *
 * Files in reading order:
 * - `contract`: what programs see. `cluster` implements it, `settings` reads its options, `state` is what `save` returns.
 * - `member`: one node and its runs. `life`: one run, which can be paused and ended.
 * - `wall-clock`: what `advance` moves.
 * - `clock`, `peer-network`, `client-port`, `disk`, `storage`: the world of a node. `client-view`: a client that outlives
 *   restores.
 *
 * For seeded random faults in virtual time, and for disks that fail, there is `simulator`.
 */
export { startTestCluster } from './cluster.ts'
export type {
  AdvanceOptions,
  NodeChoice,
  SavedState,
  TestCluster,
  TestClusterOptions,
  TestNode,
} from './contract.ts'
