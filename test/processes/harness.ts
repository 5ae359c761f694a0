// The one way for tests and benchmarks to run real processes: a `Program` is one process, a `ProcessNode` keeps its ports and its
// directory across restarts, and a `ProcessCluster` is a set of members. A node runs the build under test, a released build
// (released.ts), or another server such as etcd. test/clusters adds network namespaces and faults on top.
// Every wait is for a line of output, an exit or a condition, and has a deadline. Nothing sleeps for a fixed time.
export {
  type NodePlace,
  ProcessCluster,
  placesAt,
  planCluster,
  planServers,
  splitCommand,
  startCluster,
  temporaryDirectory,
} from './harness/cluster.ts'
export { eventually } from './harness/eventually.ts'
export {
  growLog,
  nodeOfCommand,
  ProcessNode,
  smallFiles,
  waitReady,
} from './harness/node.ts'
export { compileCache, exitOnSignals, Program, runToEnd, startProgram } from './harness/program.ts'
export { SupervisedCluster } from './harness/supervised-cluster.ts'
