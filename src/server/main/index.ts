/**
 * server: one complete Quorate server. It reads flags into a configuration, opens the node with its state machine, listens for
 * clients, and serves metrics and health checks. The executable and embedded nodes run the same code.
 *
 * Files in reading order:
 * - `server`: starts and stops everything. `client-server` wires the etcd services to the node.
 * - `flags`, `config`: from flags and environment variables to a checked `ServerConfig`. `settings` and `go-values` parse like
 *   Go's `flag` package; `config-file` reads etcd's file; `etcd-flags` and `foreign-settings` handle flags that Quorate does not
 *   have.
 * - `cluster-members`, `data-members`, `core-members`: who has the data of Redis clients. `cluster-copy` tells it to data
 *   members, which refuse etcd clients with `refused-services`. `reserved-ports` holds the ports of one that joins.
 * - `environment`: the I/O of a server, and the counters of its use.
 * - `tls-config`, `tls`: certificates for clients and members. `tls-networks` uses them for connections, `tls-addresses` checks
 *   where members come from.
 * - `monitor`: the data behind /status and /metrics. `metrics` renders them, in the format of `metric-text`.
 * - `member-health`, `condition`, `probes`, `status-http`: alarms, health checks and the HTTP routes that report them.
 * - `store-quota`, `auto-compaction`, `snapshot-download`: limits of the store, scheduled compaction, `etcdctl snapshot save`.
 */
export { describeEntry } from '../../etcd/server/index.ts'
export { urlOf } from '../../replication/groups/index.ts'
export { etcdVersion, quorateVersion } from '../wiring/index.ts'
export { configFromFlags, type ServerConfig } from './config.ts'
export { readConfigFile } from './config-file.ts'
export { createEnvironment, type ServerEnvironment } from './environment.ts'
export { type FlagName, type FlagValues, flagHelp, parseFlags } from './flags.ts'
export { clientCommands } from './foreign-settings.ts'
export { nearest } from './nearest.ts'
export { recordCompression } from './record-compression.ts'
export { type Server, type ServerEvents, startServer } from './server.ts'
export type { ServerStatus } from './status.ts'
