/**
 * groups/peers: the connections to the other nodes, which all groups share. A node sends on the connections that it has dialled,
 * and receives on those that it has accepted. Reasons: docs/internals/design/network.md.
 *
 * Files in reading order: `peers`, `peer-channel` (sends) with `commit-notices`, `peer-listener` (receives) with `transit-watch`,
 * `outdated-peers`, `known-directories` (detects a member that has lost its data), `join` (the first request of a new member).
 */
export { askOne, askWhoIAm, listenAsNotFounded } from './join.ts'
export { redialMsMax } from './peer-channel.ts'
export { Peers } from './peers.ts'
