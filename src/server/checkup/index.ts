/**
 * checkup: the rules of `quorate doctor`. They turn facts about a running cluster into findings, each with its remedy.
 *
 * One voter collects the facts of all nodes over the peer connections, so a node is checked even if clients cannot reach it. The
 * command line tries the advertised addresses itself, because only a client can tell whether they work for clients. The
 * addresses for peers are tried by the nodes that need them.
 *
 * Invariants
 * 1. A cluster that follows the checklist for production has no error and no warning, so the exit code can gate a deployment.
 * 2. A risk that is normal on a developer's machine is only a note while all nodes listen on loopback addresses.
 * 3. Only advertised addresses are tried, and the loopback address of another machine never: it would lead to this one.
 *
 * Files in reading order: `contract`, `process-facts`, `findings`, `node-rules` with `service-rules`,
 * `cluster-rules`, `stop-rules`, `address-rules`.
 */
export { type AddressCheck, planAddresses, unreachableFinding } from './address-rules.ts'
export type {
  Advertised,
  CheckedNode,
  CheckedReplica,
  Checkup,
  Finding,
  Listener,
  NodeFacts,
  OpenTransaction,
  ProcessRestarts,
} from './contract.ts'
export { findingsOf } from './findings.ts'
export { isBackupOverdue, sizeText, syncCountMin } from './node-rules.ts'
export { factsOfProcesses } from './process-facts.ts'
export { obstaclesToStop, verdictOnStop } from './stop-rules.ts'
