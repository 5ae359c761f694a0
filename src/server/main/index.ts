/**
 * main: a Quorate server in a Node process. It gives the node of `wiring` its platform, locks the data directory, and listens for
 * HTTP and gRPC. The executable, embedded nodes and test clusters run the same code.
 *
 * Files in reading order:
 * - `server`: the start and the stop. `reserved-ports` holds the ports of a data member while it joins.
 * - `check-files`: reads certificates and keys without a start.
 * - `environment`: the I/O that callers may replace. `platform` adds TLS, cryptography and measurements.
 * - `client-server`: gRPC, the JSON gateway and the web console on one port, with `console-topics`, `http-topics` and
 *   `snapshot-download`.
 * - `schema-registry`: the ways into the schema registry.
 * - `backup-process`, `own-source`: what the process of a continuous backup reads from this node.
 * - `process-directories`: the data of role processes. `ballast`: space that the node gives up when its disk is full.
 * - `own-build`: the version and commit of this program, which `read-build` finds.
 * - `endpoint-client`: HTTP requests of webhooks. `record-*`: the codecs for Kafka records that need Node's zlib.
 */
export { describeEntry } from '../../etcd/server/index.ts'
export { urlOf } from '../../replication/groups/index.ts'
export type { ProcessRestarts } from '../checkup/index.ts'
export {
  clientCommands,
  configFromFlags,
  type DirectoryConfig,
  describeListener,
  directoryConfigFromFlags,
  type FlagName,
  type FlagValues,
  flagHelp,
  givesRedisPort,
  mainConfigOf,
  mainProcessName,
  mayShareMachine,
  type NodeProcesses,
  type PlannedProcess,
  type ProcessListener,
  parseFlags,
  placementFlags,
  placementSettingsOf,
  planProcesses,
  processDirectory,
  processListenersOf,
  readConfigFile,
  restrictsClients,
  roleConfigOf,
  type ServerConfig,
} from '../config/index.ts'
export { processMemoryBytes } from '../gauges/index.ts'
export type { ServerStatus } from '../monitor/index.ts'
export { type RedisReply, ReplyReader, RequestLimit, requestText } from '../redis/index.ts'
export { etcdVersion, type StopStep, stopSteps } from '../wiring/index.ts'
export { checkFiles } from './check-files.ts'
export { createEnvironment, type ServerEnvironment } from './environment.ts'
export { ownBuild } from './own-build.ts'
export {
  deleteLeftOvers,
  deleteProcessDirectory,
  isRedisKnownConsistent,
  refuseStoredProcesses,
  storedIdOf,
  storedProcesses,
} from './process-directories.ts'
export { recordCompression } from './record-compression.ts'
export { schemaRegistryPath } from './schema-registry.ts'
export { type Server, startServer } from './server.ts'
