/**
 * outages: when a node was out of touch, and the rule for the writes that this has delayed. All protocols share it.
 *
 * Invariant: a write is executed, proposed or forwarded only in a turn in which the `WriteGuard` of its client says `start`.
 * docs/guarantees.md has what follows for clients.
 *
 * Files in reading order: `write-guard`, `outages`, `pending-input`.
 */
export { delayMsMin, type Outages, outagesOf, stallMsMin } from './outages.ts'
export { readPendingInput } from './pending-input.ts'
export { abandonedError, type Caller, type CallHistory, WriteGuard } from './write-guard.ts'
