/**
 * groups/calls: the calls that add nothing to a log. Writes are in `groups/log`.
 *
 * Files in reading order: `readers` (linearizable reads, and calls that wait for the applied state), `rpc-endpoint` with
 * `waiting-list` (calls to other nodes), `group-rpc` (calls to the leader of a group).
 */
export { asLeader, callLeader } from './group-rpc.ts'
export { AppliedWaiters, ReaderQueue } from './readers.ts'
export { RpcEndpoint } from './rpc-endpoint.ts'
