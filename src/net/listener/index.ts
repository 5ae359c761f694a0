/**
 * net/listener: the client connections of one protocol, on any number of ports. The etcd, Kafka and Redis servers each have one.
 *
 * The listener owns the mechanisms: admission, the account of buffered bytes, and the graceful stop. The protocol supplies a
 * `ListenerPolicy` with its numbers and with everything that a client can observe, such as the form of a refusal.
 *
 * Invariants
 * 1. All ports together have at most `connectionCountMax` connections. A further one replaces another, or is refused.
 * 2. After `enforceBudget`, the buffers of all connections fit into the share that the node's memory budget grants at that
 *    moment. The largest holders are evicted first, so a client that reads its responses is the last to go.
 * 3. `stop` takes at most `stopGraceMs`, whatever the clients do.
 *
 * The listener never touches a socket, so it serves both `Connection` of base/io and the Node sockets of grpc-server.
 */
export { ClientListener, type ListenerPolicy } from './client-listener.ts'
