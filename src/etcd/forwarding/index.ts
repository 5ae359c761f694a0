/**
 * forwarding: a data node has no keys, and passes the calls of etcd clients to a voter. They travel as RPCs on the peer
 * connections, so they need no second certificate or address, and the simulator runs them. The voter runs its own services
 * with the caller's token, certificate name and address.
 *
 * A call is a series of *steps*, each one RPC to the voter: `open`, `send` (requests), `read` (responses) and `cancel`.
 *
 * Invariants
 * 1. A step is sent once. If one is lost, the call ends with Unavailable, as if the client had lost its own connection.
 * 2. A call goes to another voter only if it has not run, or only reads.
 * 3. A slow client slows the service down, and a slow service the client: each side has one step under way in each direction.
 * 4. A call that waits for changes ends with Unavailable if its voter falls behind the others. It is never moved: only the client
 *    knows what it has received and whether it still waits.
 *
 * Files in reading order: `messages`, `forwarder` with `remote-call` (data node), `call-host` with `hosted-call` (voter).
 */
export { CallHost } from './call-host.ts'
export { forwardedServices } from './forwarder.ts'
