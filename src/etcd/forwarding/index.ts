/**
 * forwarding: a data node has no keys, and passes the calls of etcd clients to a voter. They travel as RPCs on the peer
 * connections, so they need no second certificate or address, and the simulator runs them. The voter runs its own services
 * with the caller's token, certificate name and address.
 *
 * Invariants
 * 1. A step is sent once. If one is lost, the call ends with Unavailable, as if the client had lost its own connection.
 * 2. A call goes to another voter only if it has not run, or only reads.
 * 3. A slow client slows the service down, and a slow service the client: each side has one step under way in each direction.
 *
 * Files in reading order: `messages`, `forwarder` (data node), `call-host` with `hosted-call` (voter).
 */
export { CallHost } from './call-host.ts'
export { forwardedServices } from './forwarder.ts'
