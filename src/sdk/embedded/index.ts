/**
 * embedded: the API for Node programs. It starts the same server as the executable and calls its group and state machine
 * directly, without a network protocol.
 *
 * Invariants:
 * 1. sdk/arguments checks and copies every argument at run time, and rejects unknown names. So a caller may reuse its bytes as
 *    soon as a call has returned.
 * 2. `copies` copies every result that contains bytes. So a caller can change a result without changing the state.
 * 3. Every call ends: with a result, by timeout, by its signal, or when the node stops. A stopped node rejects calls at once.
 * 4. A watch starts in the call that creates it. It can be ended at any time, even while its reader waits. Events that the reader
 *    has not read stay in the history of the store and use no memory here.
 * 5. The holder of a lease considers it lost no later than the leader does.
 * 6. A node does not keep the program alive, but a pending call or watch does. After `close` nothing is left in the event loop.
 *
 * Files in reading order:
 * - `contract`: the types that programs use. `node`: the implementation of each call.
 * - `operations`, `store-arguments`, `records`, `settings`: check the arguments. `copies`: copies the results.
 * - `requests`: runs reads and writes. `calls`: tracks pending calls. `watch`, `leases`: watches and held leases.
 *   `holdings`: ends all of these at `close`. `versions`: the keys of Redis clients, through a session in this process.
 * - `environment`: the I/O of the server. `messaging`: loads the calls for topics.
 *
 * Locks, elections and everything else that is built on keys comes from `coordination`.
 */
export type { TopicRecord } from '../../kafka/broker/index.ts'
export type { KeyVersions, PutVersionOptions, Version, VersionOptions, Versions } from '../api/index.ts'
export {
  callFields,
  describe,
  invalid,
  leaseId,
  optional,
  readFields,
  wholeNumber,
} from '../arguments/index.ts'
export { Calls, cancelled, stopped } from './calls.ts'
export type { Quorate, QuorateOptions } from './contract.ts'
export { createEmbeddedEnvironment, createQuietTime } from './environment.ts'
export { Holdings } from './holdings.ts'
export { HeldLease } from './leases.ts'
export { lazyMessaging } from './messaging.ts'
export { openQuorate } from './node.ts'
export {
  isReadOnly,
  transactionOperation,
} from './operations.ts'
export type { WaitOptions } from './requests.ts'
export { settingsOf } from './settings.ts'
export {
  type Reading,
  readCount,
  readDelete,
  readGet,
  readLeaseSeconds,
  readList,
  readPut,
  readWatch,
} from './store-arguments.ts'
export { createVersions } from './versions.ts'
export { startWatch } from './watch.ts'
