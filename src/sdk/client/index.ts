/**
 * sdk/client: the API of an embedded node (`KeyStore`) for a cluster that runs elsewhere, of Quorate or etcd.
 *
 * Terms
 * - A *member* is a server of the cluster. The client talks to one at a time.
 * - A *call* has one request. An *endless* call goes on until the client ends it; each watch has one.
 * - A *lane* is a connection that is replaced when it fails.
 *
 * Invariants
 * 1. A call ends with a response, at its deadline, by its signal, or when the client is closed.
 * 2. A write is retried only if it has certainly not happened. Otherwise its error is `outcome-unknown`.
 * 3. A watch sees every change that the program makes after `watch` was called, and every change once and in order, over any
 *    number of connections. If the history that it needs was compacted, it ends with `revision-compacted`.
 * 4. The holder of a lease considers it lost no later than the cluster does, also after a pause of the program.
 * 5. An unresponsive server is detected within seconds, although its connection is open.
 * 6. Sockets and timers do not keep the program alive, but a pending call or watch does. After `close` nothing is left.
 *
 * Files in reading order: `connect`, `remote-store` (the calls of `KeyStore`), `long-list`, `messages`, `methods`;
 * `unary-call`, `refusals` (the retry policy), `watch`; `credentials`, `token-source`, `members` (failover), `endpoints`,
 * `brokers`, `dial`; `connection` (HTTP/2 and gRPC), `call-end`, `liveness`. `member-client` gives the command line raw calls on
 * the same connection. `discovery` finds the Kafka and Redis addresses, and `redis` sends the requests of `versions`.
 * `test-clocks` lets a client follow the clock of a test cluster.
 *
 * Sources: grpc/doc/PROTOCOL-HTTP2.md, RFC 9113, and the documentation of the etcd v3 API.
 */
export { type Addresses, type BrokerClient, type ClientOptions, connect, jobPortOf } from './connect.ts'
export { type ClientTlsOptions, dial } from './dial.ts'
export {
  findAddresses,
  isLoopback,
  isOnThisMachine,
  type NodeAddresses,
  nodeAddressesOf,
  type ServedAddress,
} from './discovery.ts'
export { type Endpoint, readEndpoints } from './endpoints.ts'
export { MemberClient } from './member-client.ts'
export { announceTestClock } from './test-clocks.ts'
